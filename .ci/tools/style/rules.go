package main

import (
	"bytes"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"slices"
)

// A finding is a line that breaks a rule.
type finding struct {
	file        string
	line        int
	advice      string
	code        fingerprint // of the line
	declaration fingerprint // of the top-level declaration around the line
}

// inspect returns the findings on all lines of a file, unless the file is generated.
func inspect(name string, source []byte) ([]finding, error) {
	set := token.NewFileSet()
	file, err := parser.ParseFile(set, name, source, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil || ast.IsGenerated(file) {
		return nil, err
	}
	var findings []finding
	for _, decl := range file.Decls {
		applyRules(decl, func(pos token.Pos, advice string) {
			at := set.PositionFor(pos, false)
			line, _, _ := bytes.Cut(source[at.Offset-at.Column+1:], []byte("\n"))
			findings = append(findings, finding{
				file: name, line: at.Line, advice: advice, code: newFingerprint(line),
				declaration: newFingerprint(source[decl.Pos()-file.FileStart : decl.End()-file.FileStart]),
			})
		})
	}
	slices.SortStableFunc(findings, func(a, b finding) int { return a.line - b.line })
	return findings, nil
}

func applyRules(decl ast.Decl, report func(pos token.Pos, advice string)) {
	checkInit := func(keyword string, init ast.Stmt, conditions ...ast.Node) {
		if init != nil && !bindsResult(init, conditions) {
			report(init.Pos(), fmt.Sprintf("effect in the header of this %s: write the statement before the semicolon on a line of its own", keyword))
		}
	}
	for node := range ast.Preorder(decl) {
		switch node := node.(type) {
		case *ast.IfStmt:
			checkInit("if", node.Init, node.Cond)
		case *ast.SwitchStmt:
			checkInit("switch", node.Init, switchConditions(node)...)
		case *ast.TypeSwitchStmt:
			checkInit("switch", node.Init, node.Assign)
		case *ast.BinaryExpr:
			for _, operand := range []ast.Expr{node.X, node.Y} {
				if and, ok := operand.(*ast.BinaryExpr); ok && node.Op == token.LOR && and.Op == token.LAND {
					report(and.OpPos, fmt.Sprintf("&& within || without parentheses: write (%s)", types.ExprString(and)))
				}
			}
		}
	}
}

func switchConditions(s *ast.SwitchStmt) (conditions []ast.Node) {
	if s.Tag != nil {
		return []ast.Node{s.Tag}
	}
	for _, clause := range s.Body.List {
		for _, condition := range clause.(*ast.CaseClause).List {
			conditions = append(conditions, condition)
		}
	}
	return conditions
}

// bindsResult reports whether an init statement is a declaration, or assigns the result of one expression for a condition to test,
// as in if err = f(); err != nil.
func bindsResult(init ast.Stmt, conditions []ast.Node) bool {
	assign, ok := init.(*ast.AssignStmt)
	switch {
	case !ok:
		return false
	case assign.Tok == token.DEFINE:
		return true // the compiler refuses a variable that the statement does not use
	case assign.Tok != token.ASSIGN || len(assign.Rhs) != 1:
		return false
	}
	return slices.ContainsFunc(assign.Lhs, func(target ast.Expr) bool {
		return slices.ContainsFunc(conditions, func(condition ast.Node) bool { return reads(condition, types.ExprString(target)) })
	})
}

// reads reports whether a node contains an operand. The field in x.err is not the variable err.
func reads(node ast.Node, operand string) (found bool) {
	ast.Inspect(node, func(child ast.Node) bool {
		if expr, ok := child.(ast.Expr); ok && types.ExprString(expr) == operand {
			found = true
		}
		if selector, ok := child.(*ast.SelectorExpr); ok {
			found = found || reads(selector.X, operand)
			return false
		}
		return !found
	})
	return found
}
