package parse

import (
	"fmt"
	"strings"
	"sync"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"github.com/phantomdb/phantomdb/query/internal/base/syntaxtree"
)

// The deparser of libpg_query omits parentheses and quotes that the grammar needs: it writes (a OR b) IS NULL as a OR b IS NULL. So no
// text of it is returned before it has been parsed again.

// Expression returns an expression as SQL that parses to the same tree.
func Expression(n *pgquery.Node) (string, error) {
	query := &pgquery.SelectStmt{TargetList: []*pgquery.Node{pgquery.MakeResTargetNodeWithVal(n, -1)}}
	text, err := Statement(&pgquery.Node{Node: &pgquery.Node_SelectStmt{SelectStmt: query}})
	return strings.TrimPrefix(text, "SELECT "), err
}

// Statement returns a statement as SQL that parses to the same tree.
func Statement(n *pgquery.Node) (string, error) {
	n = withFirstSources(n)
	text, err := deparseAs(n, n)
	if err != nil {
		text, err = deparseAs(unambiguous(n), n)
	}
	if err != nil {
		return "", fmt.Errorf("parse: write a statement: %w", err)
	}
	return text, nil
}

// withFirstSources returns a tree in which all items of SET (a, b) = ... have the right side of the first. The grammar gives each a copy, but
// only the first is bound and written.
func withFirstSources(tree *pgquery.Node) *pgquery.Node {
	assignments := func(tree *pgquery.Node) (list []*pgquery.MultiAssignRef) {
		Walk(tree.ProtoReflect(), func(n any) bool {
			m, ok := n.(*pgquery.MultiAssignRef)
			if ok {
				list = append(list, m)
			}
			return !ok // a right side changes no rows
		})
		return list
	}
	if assignments(tree) == nil {
		return tree
	}
	tree = proto.CloneOf(tree)
	list := assignments(tree)
	for i, m := range list {
		if m.Colno > 1 {
			m.Source = list[i-1].Source
		}
	}
	return tree
}

// emptyTree has the version number that the deparser requires.
var emptyTree = sync.OnceValues(func() (*pgquery.ParseResult, error) { return grammar("select") })

// deparseAs returns the SQL of a statement. It fails unless that parses to want.
func deparseAs(statement, want *pgquery.Node) (string, error) {
	empty, err := emptyTree()
	if err != nil {
		return "", err
	}
	text, err := deparse(&pgquery.ParseResult{Version: empty.Version, Stmts: []*pgquery.RawStmt{{Stmt: statement}}})
	if err != nil {
		return "", err
	}
	list, err := Parse(text)
	if err != nil {
		return "", err
	}
	if len(list) != 1 || !syntaxtree.Equivalent(want, list[0].Stmt) {
		return "", fmt.Errorf("the text has another meaning: %s", text)
	}
	return text, nil
}

// unambiguous returns a copy of a tree for the deparser, which forces it to write what it would omit.
func unambiguous(tree *pgquery.Node) *pgquery.Node {
	tree = proto.CloneOf(tree)
	Walk(tree.ProtoReflect(), func(n any) bool {
		switch n := n.(type) {
		case *pgquery.A_Expr:
			encloseOperations(n.Lexpr, n.Rexpr)
			encloseOperations(n.Rexpr.GetList().GetItems()...)
			if n.Kind == pgquery.A_Expr_Kind_AEXPR_SIMILAR {
				encloseOperations(n.Rexpr.GetFuncCall().GetArgs()...)
			}
		case *pgquery.NullTest:
			encloseOperations(n.Arg)
		case *pgquery.BooleanTest:
			encloseOperations(n.Arg)
		case *pgquery.CollateClause:
			encloseOperations(n.Arg)
		case *pgquery.SubLink:
			encloseOperations(n.Testexpr)
		case *pgquery.FuncCall:
			if n.Funcformat == pgquery.CoercionForm_COERCE_SQL_SYNTAX {
				encloseOperations(n.Args...)
			}
		case *pgquery.TypeCast:
			if text := n.Arg.GetAConst().GetSval().GetSval(); text == "t" || text == "f" || isOperation(n.Arg) { // 't'::boolean would become true
				enclose(n.Arg)
			}
		case *pgquery.TypeName:
			if _, name := QualifiedName(n.Names); name == "bpchar" && len(n.Typmods) == 0 { // it would become char, of length 1
				n.Names = syntaxtree.WithoutCatalog(n.Names)
			}
		case *pgquery.A_Indirection:
			if n.Arg.GetColumnRef() == nil {
				enclose(n.Arg)
			}
		case *pgquery.CTECycleClause:
			prefixType(n.CycleMarkValue)
			prefixType(n.CycleMarkDefault)
		case *pgquery.GroupingSet:
			encloseOperations(n.Content...)
		case *pgquery.SelectStmt:
			encloseOperations(n.GroupClause...)
			if n.LimitOption == pgquery.LimitOption_LIMIT_OPTION_WITH_TIES {
				enclose(n.LimitCount)
			}
		case *pgquery.WindowDef:
			encloseOperations(n.StartOffset, n.EndOffset)
			n.Name = quoted(n.Name)
		case *pgquery.JoinExpr:
			if alias := n.JoinUsingAlias; alias != nil {
				alias.Aliasname = quoted(alias.Aliasname)
			}
		case *pgquery.NamedArgExpr:
			n.Name = quoted(n.Name)
		}
		return true
	})
	return tree
}

// isOperation reports whether an expression has an operator outside of all parentheses, or looks like a grouping set.
func isOperation(n *pgquery.Node) bool {
	switch n := n.GetNode().(type) {
	case *pgquery.Node_AExpr, *pgquery.Node_BoolExpr, *pgquery.Node_NullTest, *pgquery.Node_BooleanTest, *pgquery.Node_CollateClause:
		return true
	case *pgquery.Node_SubLink:
		return n.SubLink.Testexpr != nil
	case *pgquery.Node_FuncCall:
		_, name := QualifiedName(n.FuncCall.Funcname)
		return name == "timezone" || name == "overlaps" || name == "is_normalized" || name == "cube" || name == "rollup"
	case *pgquery.Node_AConst:
		return n.AConst.GetIval().GetIval() < 0 || strings.HasPrefix(n.AConst.GetFval().GetFval(), "-")
	}
	return false
}

func encloseOperations(list ...*pgquery.Node) {
	for _, n := range list {
		if isOperation(n) {
			enclose(n)
		}
	}
}

// enclose puts an expression in parentheses. Trees have no node for them, but a row of one field without the keyword ROW is written so.
func enclose(n *pgquery.Node) {
	row := &pgquery.RowExpr{Args: []*pgquery.Node{{Node: n.Node}}, RowFormat: pgquery.CoercionForm_COERCE_IMPLICIT_CAST}
	n.Node = &pgquery.Node_RowExpr{RowExpr: row}
}

// prefixType has the cast of a string written as date '2020-01-01', for a place that allows only constants. The deparser copies the
// text of a number as it is. An error leaves a text that deparseAs refuses.
func prefixType(n *pgquery.Node) {
	cast := n.GetTypeCast()
	if cast == nil {
		return
	}
	literal, _ := Expression(cast.Arg)
	cast.Arg = pgquery.MakeAConstIntNode(0, -1)
	typeName, _ := Expression(n)
	number := &pgquery.Float{Fval: strings.TrimPrefix(typeName, "0::") + " " + literal}
	n.Node = &pgquery.Node_AConst{AConst: &pgquery.A_Const{Val: &pgquery.A_Const_Fval{Fval: number}}}
}

// quoted returns a name in quotes, for a place where the deparser adds none. An empty name stays empty.
func quoted(name string) string {
	if name == "" {
		return ""
	}
	return `"` + strings.ReplaceAll(name, `"`, `""`) + `"`
}
