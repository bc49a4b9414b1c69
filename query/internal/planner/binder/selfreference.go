package binder

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/phantomdb/phantomdb/query/internal/base/syntaxtree"
)

// The rules for where a recursive query may refer to itself are syntactic, so they are checked on the syntax tree before
// binding, like PostgreSQL's checkWellFormedRecursion.

// A selfReference is a reference of a CTE to itself. place names the construct around it, if that does not allow it.
type selfReference struct {
	place string
	at    int32
}

// selfReferences returns the references of a CTE to itself.
func selfReferences(e *pgquery.CommonTableExpr) []selfReference {
	f, q := selfReferenceFinder{name: e.Ctename}, e.Ctequery.GetSelectStmt()
	if q.WithClause != nil {
		f.search(q.WithClause.ProtoReflect(), "a subquery")
	}
	if q.Op != pgquery.SetOperation_SETOP_UNION {
		f.search(q.ProtoReflect(), "")
		return f.found
	}
	f.search(q.Larg.ProtoReflect(), "its non-recursive term")
	f.search(q.Rarg.ProtoReflect(), "")
	for _, n := range append(q.SortClause, q.LimitCount, q.LimitOffset) {
		if n != nil {
			f.search(n.ProtoReflect(), "a subquery")
		}
	}
	return f.found
}

// A selfReferenceFinder searches a syntax tree for references to a CTE.
type selfReferenceFinder struct {
	name  string
	found []selfReference
}

// search collects the references in a subtree. place names the enclosing construct if that forbids a reference.
func (f *selfReferenceFinder) search(m protoreflect.Message, place string) {
	searchIn := func(n *pgquery.Node, name string) {
		if place != "" {
			name = place
		}
		if n != nil {
			f.search(n.ProtoReflect(), name)
		}
	}
	switch n := m.Interface().(type) {
	case *pgquery.RangeVar:
		if n.Schemaname == "" && n.Relname == f.name {
			f.found = append(f.found, selfReference{place, n.Location})
		}
		return
	case *pgquery.SubLink:
		searchIn(n.Testexpr, "")
		searchIn(n.Subselect, "a subquery")
		return
	case *pgquery.JoinExpr:
		left, right := "", ""
		if n.Jointype == pgquery.JoinType_JOIN_LEFT || n.Jointype == pgquery.JoinType_JOIN_FULL {
			right = "an outer join"
		}
		if n.Jointype == pgquery.JoinType_JOIN_RIGHT || n.Jointype == pgquery.JoinType_JOIN_FULL {
			left = "an outer join"
		}
		searchIn(n.Larg, left)
		searchIn(n.Rarg, right)
		searchIn(n.Quals, "")
		return
	case *pgquery.SelectStmt:
		if definesCTE(n.WithClause, f.name) {
			f.searchUntilHidden(n.WithClause, place)
			return
		}
		left, right := place, place
		switch {
		case place != "":
		case n.Op == pgquery.SetOperation_SETOP_EXCEPT:
			if right = "EXCEPT"; n.All {
				left = right
			}
		case n.Op == pgquery.SetOperation_SETOP_INTERSECT && n.All:
			left, right = "INTERSECT", "INTERSECT"
		}
		if n.Op != pgquery.SetOperation_SETOP_NONE {
			f.search(n.Larg.ProtoReflect(), left)
			f.search(n.Rarg.ProtoReflect(), right)
		}
		f.searchFields(m, place, func(name protoreflect.Name) bool { return name != "larg" && name != "rarg" })
		return
	}
	f.searchFields(m, place, func(protoreflect.Name) bool { return true })
}

// searchUntilHidden searches the queries of a WITH clause that defines the name anew. Without RECURSIVE, the new meaning begins
// after that definition.
func (f *selfReferenceFinder) searchUntilHidden(w *pgquery.WithClause, place string) {
	for i := 0; !w.Recursive && i < len(w.Ctes); i++ {
		e := w.Ctes[i].GetCommonTableExpr()
		if f.search(e.Ctequery.ProtoReflect(), place); e.Ctename == f.name {
			return
		}
	}
}

// searchFields searches the fields of a message for which want returns true.
func (f *selfReferenceFinder) searchFields(m protoreflect.Message, place string, want func(name protoreflect.Name) bool) {
	for field, child := range syntaxtree.Children(m) {
		if want(field) {
			f.search(child, place)
		}
	}
}

// definesCTE reports whether a WITH clause has a query of this name, which then hides others.
func definesCTE(w *pgquery.WithClause, name string) bool {
	for _, n := range w.GetCtes() {
		if n.GetCommonTableExpr().GetCtename() == name {
			return true
		}
	}
	return false
}
