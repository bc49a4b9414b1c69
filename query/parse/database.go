package parse

import (
	"bytes"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"
)

// CrossDatabaseReference returns a name of a table or another object that is qualified with another database than name, nil if there is none.
// text is the statement without constants, from Scanner.Text.
func CrossDatabaseReference(text []byte, n *pgquery.Node, name string) *pgquery.RangeVar {
	if !mayHaveThreePartName(text) {
		return nil
	}
	var found *pgquery.RangeVar
	Walk(n.ProtoReflect(), func(n any) bool {
		for _, r := range objectNames(n) {
			if found == nil && r.Catalogname != "" && r.Catalogname != name {
				found = r
			}
		}
		return found == nil
	})
	return found
}

// objectNames returns the names of objects in a node itself.
func objectNames(n any) []*pgquery.RangeVar {
	switch n := n.(type) {
	case *pgquery.RangeVar:
		return []*pgquery.RangeVar{n}
	case *pgquery.TypeName:
		return threePartName(n.Names, n.PctType)
	case *pgquery.DefElem:
		if n.Defname == "owned_by" || n.Defname == "sequence_name" {
			return threePartName(n.Arg.GetList().GetItems(), n.Defname == "owned_by")
		}
	case *pgquery.DropStmt:
		return namesOfKind(n.RemoveType, n.Objects...)
	case *pgquery.GrantStmt:
		return namesOfKind(n.Objtype, n.Objects...)
	case *pgquery.CommentStmt:
		return namesOfKind(n.Objtype, n.Object)
	case interface{ GetObject() *pgquery.Node }: // RENAME, SET SCHEMA and OWNER TO, which have a relation apart
		return threePartName(n.GetObject().GetList().GetItems(), false)
	case interface{ GetFuncname() []*pgquery.Node }:
		return threePartName(n.GetFuncname(), false)
	case interface{ GetTypeName() []*pgquery.Node }:
		return threePartName(n.GetTypeName(), false)
	case interface{ GetDefnames() []*pgquery.Node }:
		return threePartName(n.GetDefnames(), false)
	case *pgquery.ObjectWithArgs:
		return threePartName(n.Objname, false)
	case *pgquery.CreateDomainStmt:
		return threePartName(n.Domainname, false)
	case *pgquery.CollateClause:
		return threePartName(n.Collname, false)
	case *pgquery.A_Expr:
		return threePartName(n.Name, false)
	}
	return nil
}

// namesOfKind is objectNames for the objects of DROP, GRANT and COMMENT.
func namesOfKind(kind pgquery.ObjectType, objects ...*pgquery.Node) (names []*pgquery.RangeVar) {
	isMember := slices.Contains([]pgquery.ObjectType{
		pgquery.ObjectType_OBJECT_COLUMN, pgquery.ObjectType_OBJECT_TABCONSTRAINT, pgquery.ObjectType_OBJECT_TRIGGER, pgquery.ObjectType_OBJECT_POLICY,
	}, kind)
	for _, n := range objects {
		names = append(names, threePartName(n.GetList().GetItems(), isMember)...)
	}
	return names
}

// threePartName returns a dotted name if it has a database. With isMember, its last part is a member of a table, such as a column.
func threePartName(parts []*pgquery.Node, isMember bool) []*pgquery.RangeVar {
	if isMember && len(parts) > 0 {
		parts = parts[:len(parts)-1]
	}
	if len(parts) < 3 {
		return nil
	}
	r := &pgquery.RangeVar{Catalogname: parts[0].GetString_().GetSval(), Location: -1}
	r.Schemaname, r.Relname = QualifiedName(parts)
	return []*pgquery.RangeVar{r}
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
