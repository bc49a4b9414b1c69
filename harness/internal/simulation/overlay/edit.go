package overlay

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"slices"
	"strings"
)

// An edit changes one place of a declaration.
type edit struct {
	in     string // the name of a function or a type, or of a method as in T.m
	action action
	// node is a statement or an expression, without comments; white space does not count. If it ends with "{" it is the
	// beginning of one. It must occur once: among the top-level statements of the function if it is one of them.
	node string
	text string
}

type action int

const (
	atStart action = iota // of a function; node is empty
	atEnd                 // of a struct; node is empty
	before
	after
	instead
)

// apply returns the source of a file with edits.
func apply(source []byte, list []edit) ([]byte, error) {
	set := token.NewFileSet()
	file, err := parser.ParseFile(set, "", source, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	type splice struct {
		from, to int
		text     string
	}
	var splices []splice
	offset := set.File(file.Pos()).Offset
	for _, e := range list {
		n, err := e.find(file, func(n ast.Node) string { return string(source[offset(n.Pos()):offset(n.End())]) })
		if err != nil {
			return nil, err
		}
		from, to := offset(n.Pos()), offset(n.End())
		splices = append(splices, map[action]splice{ // on the same line, so that stack traces match the installed sources
			atStart: {from + 1, from + 1, e.text + ";"},
			atEnd:   {to - 1, to - 1, e.text},
			before:  {from, from, e.text},
			after:   {to, to, ";" + e.text},
			instead: {from, to, e.text},
		}[e.action])
	}
	slices.SortFunc(splices, func(a, b splice) int { return cmp.Compare(b.from, a.from) })
	for _, s := range splices {
		source = slices.Concat(source[:s.from], []byte(s.text), source[s.to:])
	}
	return source, nil
}

// find returns the node that the edit changes. textOf returns the source of a node.
func (e *edit) find(file *ast.File, textOf func(ast.Node) string) (ast.Node, error) {
	body := declaration(file, e.in)
	if body == nil {
		return nil, fmt.Errorf("%s is not declared", e.in)
	}
	if e.node == "" {
		return body, nil
	}
	want := withoutSpace(e.node)
	matches := func(n ast.Node) bool {
		text := withoutSpace(textOf(n))
		return text == want || strings.HasSuffix(want, "{") && strings.HasPrefix(text, want)
	}
	var found []ast.Node
	if block, ok := body.(*ast.BlockStmt); ok {
		for _, s := range block.List {
			if matches(s) {
				found = append(found, s)
			}
		}
	}
	if len(found) == 0 {
		ast.Inspect(body, func(n ast.Node) bool {
			if n != nil && matches(n) {
				found = append(found, n)
				return false
			}
			return true
		})
	}
	if len(found) != 1 {
		return nil, fmt.Errorf("%s has %q %d times, expected once", e.in, e.node, len(found))
	}
	return found[0], nil
}

// declaration returns the body of a function or the definition of a type, or nil.
func declaration(file *ast.File, name string) ast.Node {
	for _, d := range file.Decls {
		switch d := d.(type) {
		case *ast.FuncDecl:
			own := d.Name.Name
			if d.Recv != nil {
				own = strings.TrimPrefix(types.ExprString(d.Recv.List[0].Type), "*") + "." + own
			}
			if own == name && d.Body != nil {
				return d.Body
			}
		case *ast.GenDecl:
			for _, s := range d.Specs {
				if t, ok := s.(*ast.TypeSpec); ok && t.Name.Name == name {
					return t.Type
				}
			}
		}
	}
	return nil
}

func withoutSpace(s string) string { return strings.Join(strings.Fields(s), "") }
