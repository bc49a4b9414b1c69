package parse

import (
	"bytes"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// CrossDatabaseReference returns a table reference that names another database than name, nil if there is none.
// text is the statement without constants, from Scanner.Text.
func CrossDatabaseReference(text []byte, n *pgquery.Node, name string) *pgquery.RangeVar {
	if !mayHaveThreePartName(text) {
		return nil
	}
	var found *pgquery.RangeVar
	var look func(m protoreflect.Message)
	look = func(m protoreflect.Message) {
		if r, ok := m.Interface().(*pgquery.RangeVar); ok && r.Catalogname != "" && r.Catalogname != name {
			found = r
		}
		m.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
			switch {
			case f.Message() == nil || f.IsMap():
			case f.IsList():
				for i := range v.List().Len() {
					look(v.List().Get(i).Message())
				}
			default:
				look(v.Message())
			}
			return found == nil
		})
	}
	look(n.ProtoReflect())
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
