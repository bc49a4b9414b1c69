package blame_test

import (
	"path/filepath"
	"testing"

	"github.com/google/pprof/profile"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/drive/benchtest"
	"github.com/phantomdb/phantomdb/harness/internal/explain/blame"
	"github.com/phantomdb/phantomdb/harness/internal/judge/regression"
	"github.com/phantomdb/phantomdb/harness/internal/present/flamegraph"
)

func TestBlameOnlyChangedCodeThatRunsIsNamed(t *testing.T) {
	sources := [2]string{
		"package p\nfunc helper() { work() }\nfunc (t *T[K]) Put() {\nhelper()\nlog()\n}\nfunc unused() {}\n",
		"\ufeffpackage p\r\nfunc (t *T[K]) Put() {\r\nhelper()\r\ncheck(helper)\r\nlog()\r\n}\r\nfunc helper() {\r\nwork() // moved\r\n}\r\nfunc unused() { more() }\r\n",
	}
	stacks := [2][][]int64{{{2, 4}, {5}}, {{8, 3}, {8, 3}, {8, 4}, {5}}}
	require.Equal(t, []regression.Culprit{{Function: "store.(*T).Put", File: "store/a.go", Line: 4, Changed: true}}, culpritsOf(t, sources, stacks))
}

// culpritsOf compares two versions of a file. A stack has the lines of a sample, the innermost first.
func culpritsOf(t *testing.T, sources [2]string, stacks [2][][]int64) []regression.Culprit {
	var versions [2]*blame.Version
	var profiles [2]flamegraph.Profile
	for side, source := range sources {
		versions[side] = &blame.Version{Dir: t.TempDir(), Checksums: map[string]string{"store/a.go": source}}
		versions[side].Packages = map[string]string{"example.com/m/store": filepath.Join(versions[side].Dir, "store")}
		benchtest.Write(t, filepath.Join(versions[side].Dir, "store", "a.go"), source)
		p := new(profile.Profile)
		for _, stack := range stacks[side] {
			at := &profile.Location{Line: []profile.Line{{Function: &profile.Function{Filename: "runtime/a.go"}, Line: 3}}}
			for _, line := range stack {
				at.Line = append(at.Line, profile.Line{Function: &profile.Function{Filename: "example.com/m/store/a.go"}, Line: line})
			}
			p.Sample = append(p.Sample, &profile.Sample{Location: []*profile.Location{at}, Value: []int64{1}})
		}
		profiles[side].Runs = []*profile.Profile{p}
	}
	return blame.ByProfiles(versions, profiles)
}

func TestBlameUserOfChangedConstantIsNamed(t *testing.T) {
	const functions = "\nfunc fill() { work(size) }\nfunc other() { work(sizes) }\n"
	got := culpritsOf(t, [2]string{"package p\nconst size = 1" + functions, "package p\nconst size = 2" + functions}, [2][][]int64{{{3}, {4}}, {{3}, {4}}})
	require.Equal(t, []regression.Culprit{{Function: "store.fill", File: "store/a.go", Line: 3}}, got)
}
