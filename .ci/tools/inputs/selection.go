package main

import (
	"path"
	"slices"
	"strings"
)

// A selection is a set of files. It consists of rules, so that it also has the files that were deleted.
type selection struct {
	tree          *tree
	built, tested map[string]bool // directories of packages
	prefixes      []string
}

func (t *tree) newSelection() *selection {
	return &selection{tree: t, built: map[string]bool{}, tested: map[string]bool{}}
}

// buildInputs returns go.mod and go.sum, and for a package and all that it imports: the files of its directory other than tests and
// Markdown, and the files below it if it embeds any.
func (t *tree) buildInputs(dir string) *selection {
	s := t.newSelection()
	s.build(dir)
	return s
}

// testInputs returns:
//
//   - The build inputs of a package, of what its tests import, and of the programs in its testdata.
//   - All files below the package that belong to no other one. The root package has all files: its tests name programs and data without "..".
//   - The files that its tests name by a path with "..", and the test inputs of a package that they name so.
//   - All files, if its tests name a script of .ci or .github, which can build anything.
func (t *tree) testInputs(dir string) *selection {
	s := t.newSelection()
	s.test(dir)
	return s
}

func (s *selection) build(dir string) {
	if s.built[dir] {
		return
	}
	s.built[dir] = true
	if p := s.tree.packages[dir]; p != nil { // it may have been deleted
		s.follow(p.code)
	}
}

func (s *selection) test(dir string) {
	if s.tested[dir] {
		return
	}
	s.tested[dir] = true
	if dir == "." {
		s.prefixes = append(s.prefixes, "")
	}
	for other, p := range s.tree.packages {
		if other == dir || (inTestdata(other) && s.tree.owner(other) == dir) {
			s.build(other)
			s.follow(p.tests)
		}
	}
}

func (s *selection) follow(refs references) {
	for _, dir := range refs.imports {
		s.build(dir)
	}
	for _, named := range refs.paths {
		s.prefixes = append(s.prefixes, named.prefix)
		if strings.HasPrefix(named.prefix, ".ci") || strings.HasPrefix(named.prefix, ".github") {
			s.prefixes = append(s.prefixes, "")
		}
		if s.tree.packages[named.prefix] != nil && !named.isAncestor {
			s.test(named.prefix)
		}
	}
}

func (s *selection) has(file string) bool {
	owner := s.tree.owner(file)
	if file == "go.mod" || file == "go.sum" || s.tested[owner] {
		return true
	}
	if slices.ContainsFunc(s.prefixes, func(prefix string) bool { return strings.HasPrefix(file, prefix) }) {
		return true
	}
	if isTest(file) {
		return false
	}
	if s.built[path.Dir(file)] && !strings.HasSuffix(file, ".md") {
		return true
	}
	for dir := path.Dir(file); ; dir = path.Dir(dir) {
		// What is embedded may lie in the directory of another package, but is hardly its code.
		if p := s.tree.packages[dir]; s.built[dir] && p != nil && p.embeds && (dir == owner || !strings.HasSuffix(file, ".go")) {
			return true
		}
		if dir == "." {
			return false
		}
	}
}
