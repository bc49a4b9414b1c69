// Package sources type-checks packages from their sources. That takes a fraction of the time of compiling them.
package sources

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/tools/go/packages"
)

// Options select what Load checks.
type Options struct {
	Dir string // of the module
	// Bodies also checks the function bodies and the tests below Dir. All other bodies are always left out.
	Bodies bool
}

// Load returns at least one package with its types, or an error if one is broken. It does not use cgo.
func Load(o Options, patterns ...string) ([]*packages.Package, error) {
	root, err := filepath.Abs(o.Dir)
	if err != nil {
		return nil, err
	}
	whole := func(file string) bool { return o.Bodies && strings.HasPrefix(file, root+string(filepath.Separator)) }
	found, err := packages.Load(&packages.Config{
		Mode: packages.NeedName | packages.NeedModule | packages.NeedImports | packages.NeedDeps | packages.NeedTypes,
		Dir:  root, Tests: o.Bodies, BuildFlags: []string{"-buildvcs=false"}, Env: append(os.Environ(), "CGO_ENABLED=0"),
		ParseFile: func(set *token.FileSet, name string, text []byte) (*ast.File, error) {
			file, err := parser.ParseFile(set, name, text, parser.SkipObjectResolution)
			if err == nil && !whole(name) {
				dropBodies(file)
			}
			return file, err
		},
	}, patterns...)
	if err != nil {
		return nil, err
	}
	if len(found) == 0 {
		return nil, fmt.Errorf("%s: no packages match %q", o.Dir, patterns)
	}
	var errs []error
	for p := range packages.Postorder(found) {
		for _, e := range p.Errors {
			if e.Kind != packages.TypeError {
				errs = append(errs, e)
			}
		}
		for _, e := range p.TypeErrors {
			if !e.Soft || whole(e.Fset.Position(e.Pos).Filename) { // without bodies, imports are unused
				errs = append(errs, e)
			}
		}
	}
	return found, errors.Join(errs...)
}

// dropBodies replaces the body of each function by an endless loop, which suits any results.
func dropBodies(file *ast.File) {
	for _, d := range file.Decls {
		if f, ok := d.(*ast.FuncDecl); ok && f.Body != nil {
			f.Body.List = []ast.Stmt{&ast.ForStmt{For: f.Body.Lbrace, Body: &ast.BlockStmt{Lbrace: f.Body.Lbrace, Rbrace: f.Body.Rbrace}}}
		}
	}
}
