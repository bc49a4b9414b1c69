package gorunner

import (
	"bytes"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// A testFile is a parsed test file of a package.
type testFile struct {
	name       string
	text       []byte
	syntax     *ast.File
	isExternal bool // its package is x_test
}

// A symbol is a name as a reference means it, without types: a selected name can be any method.
type symbol struct {
	name                 string
	isExternal, isMethod bool
}

// pruneTests returns the test files of a directory without the declarations that some benchmarks cannot reach, by file name. A file that
// is not needed has nil. The remaining code keeps its lines. If no internal test file remains, the package is not compiled again.
//
// It follows names, so it keeps more than it must. It drops the side effects of variables and of named imports that only tests use.
func pruneTests(dir string, benchmarks []string) (map[string][]byte, error) {
	files, err := parseTests(dir)
	if err != nil {
		return nil, err
	}
	isDeclared, isUsed := map[symbol]bool{}, map[symbol]bool{}
	for _, f := range files {
		for _, d := range f.syntax.Decls {
			for _, s := range f.declares(d) {
				isDeclared[s] = true
			}
		}
		for _, name := range append([]string{"TestMain", "init", "_"}, benchmarks...) {
			isUsed[f.symbol(name)] = true
		}
	}
	isKept := map[ast.Decl]bool{}
	for hasGrown := true; hasGrown; {
		hasGrown = false
		for _, f := range files {
			for _, d := range f.syntax.Decls {
				if !isKept[d] && f.isNeeded(d, isDeclared, isUsed) {
					isKept[d], hasGrown = true, true
					f.addUses(d, isUsed)
				}
			}
		}
	}
	pruned := map[string][]byte{}
	for _, f := range files {
		pruned[f.name] = f.keepOnly(isKept)
	}
	return pruned, nil
}

// parseTests parses the test files of all systems and build tags.
func parseTests(dir string) (files []*testFile, _ error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		if !strings.HasSuffix(e.Name(), "_test.go") {
			continue
		}
		f := &testFile{name: filepath.Join(dir, e.Name())}
		if f.text, err = os.ReadFile(f.name); err != nil {
			return nil, err
		}
		if f.syntax, err = parser.ParseFile(token.NewFileSet(), f.name, f.text, parser.ParseComments|parser.SkipObjectResolution); err != nil {
			return nil, err
		}
		f.isExternal = strings.HasSuffix(f.syntax.Name.Name, "_test")
		files = append(files, f)
	}
	return files, nil
}

func (f *testFile) symbol(name string) symbol { return symbol{name: name, isExternal: f.isExternal} }

// declares returns the symbols of a declaration. A group counts as one, because its constants depend on their places.
func (f *testFile) declares(d ast.Decl) (symbols []symbol) {
	switch d := d.(type) {
	case *ast.FuncDecl:
		if d.Recv != nil {
			return []symbol{{name: d.Name.Name, isMethod: true}}
		}
		return []symbol{f.symbol(d.Name.Name)}
	case *ast.GenDecl:
		for _, spec := range d.Specs {
			switch spec := spec.(type) {
			case *ast.TypeSpec:
				symbols = append(symbols, f.symbol(spec.Name.Name))
			case *ast.ValueSpec:
				for _, name := range spec.Names {
					symbols = append(symbols, f.symbol(name.Name))
				}
			}
		}
	}
	return symbols
}

// isNeeded reports whether the code that uses some symbols needs a declaration.
func (f *testFile) isNeeded(d ast.Decl, isDeclared, isUsed map[symbol]bool) bool {
	if method, ok := d.(*ast.FuncDecl); ok && method.Recv != nil {
		if receiver := f.symbol(firstName(method.Recv.List[0].Type)); isDeclared[receiver] {
			// Other code can call it through an interface, such as fmt.Stringer.
			isVisible := method.Name.IsExported() || !f.isExternal
			if !isUsed[receiver] || isVisible {
				return isUsed[receiver]
			}
		}
	}
	for _, s := range f.declares(d) {
		if isUsed[s] {
			return true
		}
	}
	return false
}

// firstName returns the name of a receiver's type.
func firstName(receiver ast.Expr) string {
	for n := range ast.Preorder(receiver) {
		if name, ok := n.(*ast.Ident); ok {
			return name.Name
		}
	}
	return ""
}

// testName finds the tests that a benchmark starts in a process of their own, by -test.run.
var testName = regexp.MustCompile(`\bTest\w+`)

// addUses adds the symbols to which a node may refer.
func (f *testFile) addUses(node ast.Node, isUsed map[symbol]bool) {
	ast.Inspect(node, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.SelectorExpr:
			switch x, _ := n.X.(*ast.Ident); {
			case x == nil || !slices.ContainsFunc(f.syntax.Imports, func(spec *ast.ImportSpec) bool { return importName(spec) == x.Name }):
				isUsed[symbol{name: n.Sel.Name, isMethod: true}] = true
			case x.Name+"_test" == f.syntax.Name.Name:
				isUsed[symbol{name: n.Sel.Name}] = true
			}
			f.addUses(n.X, isUsed)
			return false
		case *ast.InterfaceType:
			for _, method := range n.Methods.List {
				for _, name := range method.Names {
					isUsed[symbol{name: name.Name, isMethod: true}] = true
				}
			}
		case *ast.Ident:
			isUsed[f.symbol(n.Name)] = true
		case *ast.BasicLit:
			for _, name := range testName.FindAllString(n.Value, -1) {
				isUsed[f.symbol(name)] = true
			}
		}
		return true
	})
}

// majorVersion is the end of an import path that is no part of the package's name.
var majorVersion = regexp.MustCompile(`/v\d+$`)

// importName returns the name of an import in its file, if the package is named after its path.
func importName(spec *ast.ImportSpec) string {
	if spec.Name != nil {
		return spec.Name.Name
	}
	return path.Base(majorVersion.ReplaceAllString(strings.Trim(spec.Path.Value, "\"`"), ""))
}

// keepOnly returns the text of the file with some of its declarations, and the imports that these need. It returns nil if there is none.
func (f *testFile) keepOnly(isKept map[ast.Decl]bool) []byte {
	isNeeded, isQualifier := false, map[string]bool{} // true in kept code, false only in dropped code
	for _, d := range f.syntax.Decls {
		isNeeded = isNeeded || isKept[d]
		for n := range ast.Preorder(d) {
			if selector, ok := n.(*ast.SelectorExpr); ok {
				if x, ok := selector.X.(*ast.Ident); ok {
					isQualifier[x.Name] = isQualifier[x.Name] || isKept[d]
				}
			}
		}
	}
	var out []byte
	done := f.syntax.FileStart
	replace := func(from, to token.Pos, with string) {
		text := f.text[done-f.syntax.FileStart:]
		out = append(append(out, text[:from-done]...), with...)
		out = append(out, bytes.Repeat([]byte("\n"), bytes.Count(text[from-done:to-done], []byte("\n")))...)
		done = to
	}
	for _, spec := range f.syntax.Imports {
		name := importName(spec)
		if isUsed, isKnown := isQualifier[name]; isKnown && !isUsed {
			replace(spec.Pos(), spec.End(), `_ "unsafe"`) // an import that costs nothing, with or without parentheses
		}
		isNeeded = isNeeded || name == "_"
	}
	if !isNeeded {
		return nil
	}
	for _, d := range f.syntax.Decls {
		var doc *ast.CommentGroup // can have a directive
		switch d := d.(type) {
		case *ast.FuncDecl:
			doc = d.Doc
		case *ast.GenDecl:
			if d.Tok == token.IMPORT {
				continue
			}
			doc = d.Doc
		}
		switch {
		case isKept[d]:
		case doc != nil:
			replace(doc.Pos(), d.End(), "")
		default:
			replace(d.Pos(), d.End(), "")
		}
	}
	return append(out, f.text[done-f.syntax.FileStart:]...)
}
