package system

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/parse"
)

// A ViewSource is the only relation that a simple view reads: see catalog.View.
type ViewSource struct {
	Table *catalog.Table // a table, a view or a materialized view
	Query *pgquery.SelectStmt
	// Places has for each column of the view the column of Table that it shows, or -1 if the view computes it.
	Places []int
}

// SourceOf returns the source of a simple view, and nil for other relations. The caller may change the syntax tree.
func SourceOf(schema *catalog.Schema, v *catalog.Table) *ViewSource {
	if !v.IsView() || !v.View.Simple {
		return nil
	}
	list, err := parse.Parse(v.View.Query)
	if err != nil {
		return nil
	}
	q := list[0].Stmt.GetSelectStmt()
	from := q.FromClause[0].GetRangeVar()
	t := schema.Table(schema.Lookup(from.Schemaname, from.Relname))
	if t == nil {
		return nil
	}
	names, aliases := make([]string, len(t.Columns)), from.GetAlias().GetColnames()
	for i, c := range t.Columns {
		switch {
		case c.Hidden:
		case len(aliases) > 0:
			names[i], aliases = aliases[0].GetString_().GetSval(), aliases[1:]
		default:
			names[i] = c.Name
		}
	}
	source := &ViewSource{Table: t, Query: q}
	for _, n := range q.TargetList {
		place := -1
		if fields := n.GetResTarget().Val.GetColumnRef().GetFields(); len(fields) > 0 && fields[len(fields)-1].GetString_() != nil {
			place = slices.Index(names, fields[len(fields)-1].GetString_().Sval)
		}
		source.Places = append(source.Places, place)
	}
	return source
}

// assignableColumns reports for each column of a relation whether INSERT and UPDATE can assign it. It returns nil if no rows can
// be changed through the relation.
func assignableColumns(schema *catalog.Schema, t *catalog.Table) []bool {
	var sources []*ViewSource
	for t.View != nil {
		source := SourceOf(schema, t)
		if source == nil || slices.ContainsFunc(sources, func(o *ViewSource) bool { return o.Table == source.Table }) { // views can read each other
			return nil
		}
		sources, t = append(sources, source), source.Table
	}
	columns := slices.Repeat([]bool{true}, len(t.Columns))
	for _, source := range slices.Backward(sources) {
		below := columns
		columns = make([]bool, len(source.Places))
		for i, place := range source.Places {
			columns[i] = place >= 0 && below[place]
		}
	}
	return columns
}

// isWritable reports whether INSERT, UPDATE and DELETE can all change rows through a view.
func (w *pgCatalog) isWritable(v *catalog.Table) bool {
	return slices.Contains(assignableColumns(w.schema, v), true)
}
