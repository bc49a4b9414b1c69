package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// variable is how environment variables of users are named.
var variable = regexp.MustCompile(`^PHANTOM(DB)?_[A-Z0-9_]+$`)

// surface lists the public names that are not Go identifiers: flags, environment variables, routes, benchmarks.
func surface(dir string) ([]string, error) {
	var list []string
	var flags flagDefiners
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		name := d.Name()
		if d.IsDir() && path != dir && (strings.HasPrefix(name, ".") || strings.HasPrefix(name, "_") || name == "testdata") {
			return filepath.SkipDir
		}
		if d.IsDir() || !strings.HasSuffix(name, ".go") {
			return nil
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		in, err := filepath.Rel(dir, filepath.Dir(path))
		if err != nil {
			return err
		}
		list = append(list, fileSurface(filepath.ToSlash(in), name, file)...)
		if !strings.HasSuffix(name, "_test.go") {
			flags.add(in, file)
		}
		return nil
	})
	list = append(list, flags.names()...)
	slices.Sort(list)
	return slices.Compact(list), err
}

// fileSurface lists the environment variables, routes and benchmarks that a Go file defines. in is the directory
// of its package, and name its base name.
func fileSurface(in, name string, file *ast.File) (list []string) {
	test := strings.HasSuffix(name, "_test.go")
	for _, d := range file.Decls {
		f, ok := d.(*ast.FuncDecl)
		if ok && test && f.Recv == nil && strings.HasPrefix(f.Name.Name, "Benchmark") {
			list = append(list, "benchmark "+in+" "+f.Name.Name)
		}
		ast.Inspect(d, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.CallExpr:
				if kind, text := call(n); kind == "route" && !test {
					list = append(list, "route "+text)
				}
			case *ast.CompositeLit:
				if !test {
					list = append(list, routesOfTable(n)...)
				}
			case *ast.BasicLit:
				if text := literal(n); variable.MatchString(text) && !strings.HasPrefix(text, "PHANTOMDB_TEST_") {
					list = append(list, "variable "+text)
				}
			}
			return true
		})
	}
	return list
}

// routesOfTable returns the keys of a literal of type map[string]http.Handler.
func routesOfTable(table *ast.CompositeLit) (list []string) {
	if table.Type == nil || types.ExprString(table.Type) != "map[string]http.Handler" {
		return nil
	}
	for _, e := range table.Elts {
		if pair, ok := e.(*ast.KeyValueExpr); ok {
			list = append(list, "route "+literal(pair.Key))
		}
	}
	return list
}

// call returns the kind ("flag", "command" or "route") and the name of what a call defines, judging by the
// function's name and its first string. Both are empty for other calls.
func call(c *ast.CallExpr) (kind, text string) {
	f, ok := c.Fun.(*ast.SelectorExpr)
	if !ok {
		return "", ""
	}
	for _, a := range c.Args[:min(2, len(c.Args))] {
		if text = literal(a); text != "" {
			break
		}
	}
	switch name := strings.TrimSuffix(f.Sel.Name, "Var"); {
	case text == "":
		return "", ""
	case f.Sel.Name == "Var" && len(c.Args) == 3: // a flag with a type of its own
		return "flag", text
	case (name == "Define" || name == "defineFile") && len(c.Args) >= 4: // a format of package cli, and an output of load
		return "flag", text
	case name == "NewFlagSet":
		return "command", text
	case name == "Handle" || name == "HandleFunc":
		return "route", text
	case len(c.Args) >= 3 && slices.Contains([]string{"Bool", "BoolFunc", "Duration", "Float64", "Func", "Int", "Int64", "String", "Text", "Uint", "Uint64"}, name):
		return "flag", text
	}
	return "", ""
}

// literal returns the value of a string literal, "" for any other expression.
func literal(e ast.Expr) string {
	l, ok := e.(*ast.BasicLit)
	if !ok || l.Kind != token.STRING {
		return ""
	}
	text, err := strconv.Unquote(l.Value)
	if err != nil {
		return ""
	}
	return text
}
