package system

// fillColumnUsage adds the rows of information_schema.column_column_usage: the columns that each generated column reads.
func fillColumnUsage(w *pgCatalog, add func(row)) {
	for _, t := range w.tables {
		for _, c := range t.Columns {
			if c.Hidden || c.Generated == "" {
				continue
			}
			for _, i := range t.columnsIn(c.Generated) {
				add(row{"table_catalog": Database, "table_schema": t.schema, "table_name": t.Name, "column_name": t.Columns[i].Name, "dependent_column": c.Name, seenBy: ownerOf(t.Access)})
			}
		}
	}
}
