package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"strings"
)

// A mutant is a file with one small change.
type mutant struct {
	pkg      *pkg
	file     string // its path from the module's folder
	line     int
	from, to int // the bytes of the file that text replaces
	text     string
	what     string // description of the change
	source   string // the line as it was
}

func (m *mutant) String() string { return fmt.Sprintf("%s:%d: %s", m.file, m.line, m.what) }

// apply returns the mutated file. No line moves.
func (m *mutant) apply(source []byte) []byte {
	return append(append(append([]byte(nil), source[:m.from]...), m.text...), source[m.to:]...)
}

// Comparisons are negated, or their boundary is shifted.
var (
	opposite = map[token.Token]token.Token{
		token.EQL: token.NEQ, token.NEQ: token.EQL,
		token.LSS: token.GEQ, token.GEQ: token.LSS,
		token.GTR: token.LEQ, token.LEQ: token.GTR,
		token.LAND: token.LOR, token.LOR: token.LAND,
	}
	boundary = map[token.Token]token.Token{
		token.LSS: token.LEQ, token.LEQ: token.LSS,
		token.GTR: token.GEQ, token.GEQ: token.GTR,
	}
)

// mutants returns all mutants of a file. name is its path from the module's folder.
func mutants(path, name string) ([]mutant, error) {
	source, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	fset := token.NewFileSet()
	file, err := parser.ParseFile(fset, path, source, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	if ast.IsGenerated(file) {
		return nil, nil
	}
	lines := strings.Split(string(source), "\n")
	var list []mutant
	add := func(pos, end token.Pos, text, what string) {
		at := fset.Position(pos)
		list = append(list, mutant{
			file: name, line: at.Line, from: at.Offset, to: fset.Position(end).Offset,
			text: text, what: what, source: strings.TrimSpace(lines[at.Line-1]),
		})
	}
	swap := func(e *ast.BinaryExpr, by map[token.Token]token.Token) {
		if op, ok := by[e.Op]; ok {
			add(e.OpPos, e.OpPos+token.Pos(len(e.Op.String())), op.String(), fmt.Sprintf("%s became %s", e.Op, op))
		}
	}
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.IfStmt:
			if guards(n) {
				// The condition stays, so that what it uses is used.
				add(n.Cond.Pos(), n.Cond.End(), "false && ("+string(source[fset.Position(n.Cond.Pos()).Offset:fset.Position(n.Cond.End()).Offset])+")",
					"the guard was removed")
			}
		case *ast.UnaryExpr:
			if n.Op == token.NOT {
				add(n.OpPos, n.X.Pos(), "", "! was removed")
			}
		case *ast.BinaryExpr:
			if !checksError(n) { // every test would notice
				swap(n, opposite)
			}
			swap(n, boundary)
			if one, ok := n.Y.(*ast.BasicLit); ok && one.Value == "1" && (n.Op == token.ADD || n.Op == token.SUB) {
				add(one.Pos(), one.End(), "0", n.Op.String()+"1 was removed")
			}
		}
		return true
	})
	return list, nil
}

// guards reports whether an if statement is a guard clause: it has no else, and its body is one return or branch.
func guards(s *ast.IfStmt) bool {
	if s.Else != nil || len(s.Body.List) != 1 {
		return false
	}
	switch s.Body.List[0].(type) {
	case *ast.ReturnStmt, *ast.BranchStmt:
		return true
	}
	return false
}

// checksError reports whether an expression compares an error with nil.
func checksError(e *ast.BinaryExpr) bool {
	x, ok := e.X.(*ast.Ident)
	y, isNil := e.Y.(*ast.Ident)
	return ok && isNil && y.Name == "nil" && strings.HasSuffix(strings.ToLower(x.Name), "err")
}
