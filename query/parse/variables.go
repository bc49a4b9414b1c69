package parse

import pgquery "github.com/pganalyze/pg_query_go/v6"

// A Conflict says what a name means that is both a variable of a procedure and a column.
type Conflict int32

// The rules, as #variable_conflict of PL/pgSQL has them. Functions in SQL use the column.
const (
	RefuseConflict Conflict = iota
	UseVariable
	UseColumn
)

// MarkVariables marks the column references of a query that may be variables of a procedure. It appends a parameter to
// the fields of each, which the grammar never does, with the rule in place of its location. number returns the number of the
// parameter for a name, 0 if no variable has it.
func MarkVariables(n *pgquery.Node, rule Conflict, number func(names []string) int) {
	Walk(n.ProtoReflect(), func(m any) bool {
		r, ok := m.(*pgquery.ColumnRef)
		if !ok {
			return true
		}
		names := make([]string, len(r.Fields))
		for i, f := range r.Fields {
			if names[i] = f.GetString_().GetSval(); f.GetString_() == nil {
				return false // a star
			}
		}
		if i := number(names); i > 0 {
			r.Fields = append(r.Fields, pgquery.MakeParamRefNode(int32(i), int32(rule)))
		}
		return false
	})
}

// Unmarked returns the fields of a column reference without the mark of MarkVariables.
func Unmarked(r *pgquery.ColumnRef) []*pgquery.Node {
	fields := r.GetFields()
	if n := len(fields); n > 0 && fields[n-1].GetParamRef() != nil {
		return fields[:n-1]
	}
	return fields
}
