package system

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/parse"
)

// fillColumnUsage adds the rows of information_schema.column_column_usage: the columns that each generated column reads.
func fillColumnUsage(w *pgCatalog, add func(row)) {
	for _, t := range w.tables {
		for _, c := range t.Columns {
			if c.Hidden || c.Generated == "" {
				continue
			}
			for name := range columnNames(c.Generated) {
				add(row{"table_catalog": Database, "table_schema": t.schema, "table_name": t.Name, "column_name": name, "dependent_column": c.Name, seenBy: ownerOf(t.Access)})
			}
		}
	}
}

// columnNames returns the names of the columns in a stored expression.
func columnNames(expr string) map[string]bool {
	names := map[string]bool{}
	list, err := parse.Parse("select " + expr)
	if err != nil {
		return nil
	}
	parse.Walk(list[0].Stmt.ProtoReflect(), func(n any) bool {
		if r, ok := n.(*pgquery.ColumnRef); ok {
			names[r.Fields[len(r.Fields)-1].GetString_().GetSval()] = true
		}
		return true
	})
	return names
}
