package system

// The languages of functions, with their OIDs in PostgreSQL. Clients expect PL/pgSQL to be installed.
var languages = []struct {
	oid     int
	name    string
	trusted bool
	own     bool // it is not part of the server
}{{12, "internal", false, false}, {13, "c", false, false}, {14, "sql", true, false}, {13563, "plpgsql", true, true}}

// fillLanguage adds the rows of pg_language.
func fillLanguage(w *pgCatalog, add func(row)) {
	for _, l := range languages {
		r := row{"oid": l.oid, "lanname": l.name, "lanowner": ownerOID, "lanispl": l.own, "lanpltrusted": l.trusted}
		if l.own {
			r["lanplcallfoid"], r["laninline"], r["lanvalidator"] = w.procedures.internal[callHandler], w.procedures.internal[inlineHandler], w.procedures.internal[validator]
		}
		add(r)
	}
}

// The functions that stand for PL/pgSQL in pg_language. psql lists only languages that have them.
const (
	callHandler   = "plpgsql_call_handler"
	inlineHandler = "plpgsql_inline_handler"
	validator     = "plpgsql_validator"
)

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
