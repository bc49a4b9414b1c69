package parse

import pgquery "github.com/pganalyze/pg_query_go/v6"

// MarkVariables marks the column references of a query that may be variables of a procedure. It appends a parameter to
// the fields of each, which the grammar never does. number returns the number of the parameter for a name, 0 if no
// variable has it.
func MarkVariables(n *pgquery.Node, number func(names []string) int) {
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
			p := &pgquery.ParamRef{Number: int32(i), Location: r.Location}
			r.Fields = append(r.Fields, &pgquery.Node{Node: &pgquery.Node_ParamRef{ParamRef: p}})
		}
		return false
	})
}
