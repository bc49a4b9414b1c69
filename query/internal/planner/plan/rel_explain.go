package plan

import (
	"fmt"
	"strings"
)

// formatIDs formats columns for EXPLAIN.
func formatIDs(list []ID) string {
	text := make([]string, len(list))
	for i, id := range list {
		text[i] = fmt.Sprintf("@%d", id)
		if id == 0 {
			text[i] = "-"
		}
	}
	return "(" + strings.Join(text, " ") + ")"
}

// formatKeys formats sort keys for EXPLAIN.
func formatKeys(list []Key) string {
	text := make([]string, len(list))
	for i, k := range list {
		text[i] = k.Expr.String()
		if k.Desc {
			text[i] += " desc"
		}
		if k.First != k.Desc {
			text[i] += map[bool]string{true: " nulls first", false: " nulls last"}[k.First]
		}
	}
	return strings.Join(text, ", ")
}

// Tree describes an operator tree, one operator a line. Subqueries are below the operator that contains them.
func Tree(r Rel) string { return Explain(r, func(Rel) string { return "" }) }

// Line describes an operator without its inputs.
func Line(r Rel) string { return r.explainLine() }

// Explain is like Tree with a note after each operator.
func Explain(r Rel, note func(Rel) string) string {
	var b strings.Builder
	writeTree(&b, r, "", note)
	return b.String()
}

// writeTree writes an operator and its inputs as indented lines, including the plans of subqueries.
func writeTree(b *strings.Builder, r Rel, indent string, note func(Rel) string) {
	b.WriteString(indent + r.explainLine() + note(r) + "\n")
	for _, in := range r.Inputs() {
		writeTree(b, in, indent+"  ", note)
	}
	eachSubquery(r, func(e *Expr) {
		b.WriteString(indent + "  subquery of " + e.String() + "\n")
		writeTree(b, e.Sub, indent+"    ", note)
	})
}

// eachSubquery visits the expressions of an operator that have the plan of a subquery.
func eachSubquery(r Rel, visit func(*Expr)) {
	EachExpr(r, func(e *Expr) {
		e.Walk(func(e *Expr) bool {
			if e.Sub != nil {
				visit(e)
			}
			return true
		})
	})
}
