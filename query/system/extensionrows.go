package system

// The languages of functions, with their OIDs in PostgreSQL. Clients expect PL/pgSQL to be installed.
var languages = []struct {
	oid     int
	name    string
	trusted bool
	own     bool // it is not part of the server
}{{12, "internal", false, false}, {13, "c", false, false}, {14, "sql", true, false}, {13563, "plpgsql", true, true}}

// fillLanguage adds the rows of pg_language.
func fillLanguage(_ *pgCatalog, add func(row)) {
	for _, l := range languages {
		add(row{"oid": l.oid, "lanname": l.name, "lanowner": ownerOID, "lanispl": l.own, "lanpltrusted": l.trusted})
	}
}

// fillExtension adds the rows of pg_extension.
func fillExtension(_ *pgCatalog, add func(row)) {
	add(row{"oid": 13559, "extname": "plpgsql", "extowner": ownerOID, "extnamespace": namespaces[Catalog], "extversion": "1.0"})
}

// fillUserTables adds the rows of pg_statio_user_tables and pg_statio_all_tables. Their counters are null, because I/O
// is not counted.
func fillUserTables(w *pgCatalog, add func(row)) {
	for _, t := range w.tables {
		if t.IsView() {
			continue
		}
		add(row{"relid": t.oid, "schemaname": t.schema, "relname": t.Name})
	}
}

// fillZeros adds the only row of a relation such as pg_stat_wal, whose counters are all 0: see zeroRows.
func fillZeros(_ *pgCatalog, add func(row)) { add(row{}) }

// fillUserIndexes adds the rows of pg_stat_user_indexes and pg_stat_all_indexes. Their counters are null.
func fillUserIndexes(w *pgCatalog, add func(row)) {
	for _, t := range w.tables {
		for _, x := range t.indexes {
			add(row{"relid": t.oid, "indexrelid": x.oid, "schemaname": t.schema, "relname": t.Name, "indexrelname": x.name})
		}
	}
}

// fillAvailableExtensions adds the rows of pg_available_extensions.
func fillAvailableExtensions(_ *pgCatalog, add func(row)) {
	add(row{"name": "plpgsql", "default_version": "1.0", "installed_version": "1.0", "comment": "PL/pgSQL procedural language"})
	add(row{
		"name": "pg_stat_statements", "default_version": "1.10", "installed_version": "1.10",
		"comment": "track planning and execution statistics of all SQL statements executed",
	})
}
