package parse

import (
	"bytes"

	pgquery "github.com/pganalyze/pg_query_go/v6"
)

// CrossDatabaseReference returns a table reference that names another database than name, nil if there is none.
// text is the statement without constants, from Scanner.Text.
func CrossDatabaseReference(text []byte, n *pgquery.Node, name string) *pgquery.RangeVar {
	if !mayHaveThreePartName(text) {
		return nil
	}
	var found *pgquery.RangeVar
	Walk(n.ProtoReflect(), func(n any) bool {
		if r, ok := n.(*pgquery.RangeVar); ok && found == nil && r.Catalogname != "" && r.Catalogname != name {
			found = r
		}
		return found == nil
	})
	return found
}

// mayHaveThreePartName reports whether a normalized text may contain a name such as a.b.c.
func mayHaveThreePartName(text []byte) bool {
	point := []byte(" . ")
	for {
		_, behind, found := bytes.Cut(text, point)
		if !found {
			return false
		}
		name, rest, _ := bytes.Cut(behind, []byte(" "))
		if bytes.HasPrefix(rest, point[1:]) || bytes.HasPrefix(name, []byte(`"`)) { // a quoted name may have spaces
			return true
		}
		text = behind
	}
}
