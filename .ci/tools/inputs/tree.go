package main

import (
	"bytes"
	"fmt"
	"go/parser"
	"go/scanner"
	"go/token"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// A tree has the files and the packages of a repository's main module. All paths are relative to its root, with slashes.
type tree struct {
	files    []string
	packages map[string]*goPackage // by directory, including those below testdata
}

// A goPackage describes the Go files of a directory, whatever their build constraints are.
type goPackage struct {
	code, tests references
	embeds      bool // its code has a go:embed
}

// references lead from Go files to other files of the repository.
type references struct {
	imports []string // directories
	paths   []namedPath
}

// A namedPath is a relative path that leaves its package, such as "../testdata/*.sql" or filepath.Join("..", "testdata").
type namedPath struct {
	prefix     string // up to the first *; "" for the root
	isAncestor bool   // it only goes up
}

var moduleLine = regexp.MustCompile(`(?m)^module\s+(\S+)`)

func readTree(root string) (*tree, error) {
	files, err := listFiles(root)
	if err != nil {
		return nil, err
	}
	goMod, err := os.ReadFile(filepath.Join(root, "go.mod"))
	if err != nil {
		return nil, err
	}
	module := moduleLine.FindSubmatch(goMod)
	if module == nil {
		return nil, fmt.Errorf("%s: go.mod names no module", root)
	}
	var otherModules []string
	for _, name := range files {
		if dir, found := strings.CutSuffix(name, "/go.mod"); found && !inTestdata(dir) {
			otherModules = append(otherModules, dir+"/")
		}
	}
	t := &tree{files: files, packages: map[string]*goPackage{}}
	for _, name := range files {
		if !strings.HasSuffix(name, ".go") || slices.ContainsFunc(otherModules, func(dir string) bool { return strings.HasPrefix(name, dir) }) {
			continue
		}
		text, err := os.ReadFile(filepath.Join(root, name))
		if err != nil {
			return nil, err
		}
		t.addGoFile(string(module[1]), name, text)
	}
	return t, nil
}

func (t *tree) addGoFile(module, name string, text []byte) {
	dir := path.Dir(name)
	if t.packages[dir] == nil {
		t.packages[dir] = new(goPackage)
	}
	p := t.packages[dir]
	refs := &p.code
	if isTest(name) {
		refs = &p.tests
	} else if bytes.Contains(text, []byte("//go:embed ")) {
		p.embeds = true
	}
	// A file with a syntax error fails its checks, so its missing imports do no harm.
	file, _ := parser.ParseFile(token.NewFileSet(), name, text, parser.ImportsOnly)
	for _, spec := range file.Imports {
		imported, _ := strconv.Unquote(spec.Path.Value)
		if below, found := strings.CutPrefix(imported+"/", module+"/"); found {
			refs.imports = append(refs.imports, path.Clean(below))
		}
	}
	// A test runs in its package's directory. Other code only knows that directory from runtime.Caller.
	if isTest(name) || bytes.Contains(text, []byte("runtime.Caller(")) {
		refs.paths = append(refs.paths, namedPaths(dir, text)...)
	}
}

// namedPaths finds the strings that begin with "..", and joins each with the strings that follow it in a list.
func namedPaths(dir string, text []byte) (paths []namedPath) {
	if !bytes.Contains(text, []byte("..")) {
		return nil
	}
	var s scanner.Scanner
	s.Init(token.NewFileSet().AddFile("", -1, len(text)), text, nil, 0)
	var parts []string
	for {
		_, kind, literal := s.Scan()
		switch {
		case kind == token.STRING:
			part, _ := strconv.Unquote(literal)
			if len(parts) > 0 || part == ".." || strings.HasPrefix(part, "../") {
				parts = append(parts, part)
			}
			if strings.HasPrefix(part, "../") {
				paths = appendPath(paths, dir, part) // it may be an element of a list of paths
			}
		case kind != token.COMMA && len(parts) > 0:
			paths = appendPath(paths, dir, path.Join(parts...))
			parts = nil
		}
		if kind == token.EOF {
			return paths
		}
	}
}

func appendPath(paths []namedPath, dir, relative string) []namedPath {
	prefix, _, _ := strings.Cut(path.Join(dir, relative), "*")
	if prefix == "." {
		prefix = ""
	}
	return append(paths, namedPath{prefix: prefix, isAncestor: strings.Trim(relative, "./") == ""})
}

// owner returns the nearest package above a file, other than those below testdata.
func (t *tree) owner(file string) string {
	dir := path.Dir(file)
	for dir != "." && (t.packages[dir] == nil || inTestdata(dir)) {
		dir = path.Dir(dir)
	}
	return dir
}

func isTest(file string) bool { return strings.HasSuffix(file, "_test.go") }

func inTestdata(name string) bool { return strings.Contains("/"+name+"/", "/testdata/") }
