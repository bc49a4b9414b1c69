package change

import (
	"fmt"
	"path"
	"slices"
	"strings"
)

// maxSites is the number of counters. The hooks in package testing declare as many, under the same name for the linker.
const maxSites = 1 << 16

// counterFile gives a package the counters without an import, which could be a cycle.
const counterFile = "package %s\n\nimport _ \"unsafe\"\n\n//go:linkname phantomCalls phantom.calls\nvar phantomCalls [%d]uint32\n"

// WithCounters returns the head's files that have sites, with a counter at each, and the files that declare the counters. All lines keep
// their numbers.
func (c *Change) WithCounters() map[string][]byte {
	byFile := map[string][]int{}
	for i, s := range c.Sites {
		byFile[s.File] = append(byFile[s.File], i)
	}
	files := map[string][]byte{}
	for name, sites := range byFile {
		f, done := c.files[name], 0
		slices.SortFunc(sites, func(i, j int) int { return c.Sites[i].offset - c.Sites[j].offset })
		var inits []byte
		for _, i := range sites {
			if c.Sites[i].offset == atStart {
				inits = fmt.Appendf(inits, "\nfunc init() { phantomCalls[%d]++ }", i)
				continue
			}
			files[name] = fmt.Appendf(files[name], "%s phantomCalls[%d]++;", f.source[done:c.Sites[i].offset], i)
			done = c.Sites[i].offset
		}
		files[name] = slices.Concat(files[name], f.source[done:], inits)
		declaring := "phantom_calls.go"
		if strings.HasSuffix(f.Package, "_test") {
			declaring = "phantom_calls_test.go"
		}
		files[path.Join(path.Dir(name), declaring)] = fmt.Appendf(nil, counterFile, f.Package, maxSites)
	}
	return files
}
