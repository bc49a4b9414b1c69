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

// fillExtensionDepend adds the rows of pg_depend for the members of the extension plpgsql.
func fillExtensionDepend(w *pgCatalog, add func(row)) {
	if !w.builtIn {
		return
	}
	extension := address{"pg_extension", plpgsqlExtension, 0}
	add(dependency(address{"pg_language", languagePLpgSQL, 0}, extension, dependsAsMember))
	for _, name := range []string{callHandler, inlineHandler, validator} {
		add(dependency(address{"pg_proc", w.procedures.internal[name], 0}, extension, dependsAsMember))
	}
}

const plpgsqlExtension = 13559

// fillExtension adds the rows of pg_extension.
func fillExtension(_ *pgCatalog, add func(row)) {
	add(row{"oid": plpgsqlExtension, "extname": "plpgsql", "extowner": ownerOID, "extnamespace": namespaces[Catalog], "extversion": "1.0"})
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

// extensions are those that are built in, and so always installed.
var extensions = []struct{ name, version, comment string }{
	{"plpgsql", "1.0", "PL/pgSQL procedural language"},
	{"pg_stat_statements", "1.10", "track planning and execution statistics of all SQL statements executed"},
	{"pgcrypto", "1.3", "cryptographic functions"},
	{"uuid-ossp", "1.1", "generate universally unique identifiers (UUIDs)"},
}

// fillAvailableExtensions adds the rows of pg_available_extensions.
func fillAvailableExtensions(_ *pgCatalog, add func(row)) {
	for _, e := range extensions {
		add(row{"name": e.name, "default_version": e.version, "installed_version": e.version, "comment": e.comment})
	}
}

// fillExtensionFiles adds the rows of pg_available_extensions().
func fillExtensionFiles(_ *pgCatalog, add func(row)) {
	for _, e := range extensions {
		add(row{"name": e.name, "default_version": e.version, "comment": e.comment})
	}
}

// fillExtensionVersions adds the rows of pg_available_extension_versions.
func fillExtensionVersions(_ *pgCatalog, add func(row)) {
	for _, e := range extensions {
		add(row{"name": e.name, "version": e.version, "installed": true, "superuser": false, "trusted": true, "relocatable": false, "schema": Catalog, "comment": e.comment})
	}
}
