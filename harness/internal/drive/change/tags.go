package change

import (
	"go/build/constraint"
	"path"
	"slices"
	"strings"
)

// The tags that the go command sets for a system, and others that no benchmark is built with.
var (
	systems       = strings.Fields("aix android darwin dragonfly freebsd hurd illumos ios js linux nacl netbsd openbsd plan9 solaris wasip1 windows zos")
	architectures = strings.Fields("386 amd64 arm arm64 loong64 mips mipsle mips64 mips64le ppc64 ppc64le riscv64 s390x sparc64 wasm")
	unsetTags     = strings.Fields("ignore tools generate gofuzz gccgo tinygo appengine race msan asan boringcrypto")
)

// A Target is what a build is for.
type Target struct {
	OS, Architecture string
	Tags             []string
}

// MissingTags returns the build tags with which the target would have a file. It returns none if it has the file, or if no tags help.
func (t Target) MissingTags(name string, source []byte) []string {
	suffixes := strings.Split(strings.TrimSuffix(strings.TrimSuffix(path.Base(name), ".go"), "_test"), "_")[1:]
	if len(suffixes) > 0 && t.isForeign(suffixes[len(suffixes)-1]) {
		return nil
	}
	header, _, _ := strings.Cut(string(source), "\npackage ")
	for line := range strings.Lines(strings.TrimPrefix(header, "\uFEFF")) {
		condition, err := constraint.Parse(strings.TrimSpace(line))
		if err != nil {
			continue
		}
		var custom []string
		isMet := func(added ...string) bool {
			return condition.Eval(func(tag string) bool {
				isSet, isKnown := t.sets(tag)
				if !isKnown && !slices.Contains(custom, tag) {
					custom = append(custom, tag)
				}
				return isSet || slices.Contains(added, tag)
			})
		}
		if isMet() { // Eval visits every tag
			return nil
		}
		for _, tag := range custom {
			if isMet(tag) {
				return []string{tag}
			}
		}
		if isMet(custom...) {
			return custom
		}
		return nil
	}
	return nil
}

func (t Target) isForeign(tag string) bool {
	return tag != t.OS && tag != t.Architecture && (slices.Contains(systems, tag) || slices.Contains(architectures, tag))
}

// sets reports whether the target has a tag. isKnown is false for one that the user could add.
func (t Target) sets(tag string) (isSet, isKnown bool) {
	switch {
	case tag == t.OS, tag == t.Architecture, tag == "gc", tag == "cgo", strings.HasPrefix(tag, "go1."), slices.Contains(t.Tags, tag):
		return true, true
	case tag == "unix":
		return t.OS != "windows", true
	}
	return false, t.isForeign(tag) || slices.Contains(unsetTags, tag) || strings.Contains(tag, ".")
}
