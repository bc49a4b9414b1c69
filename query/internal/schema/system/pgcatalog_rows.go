package system

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/schema/inheritance"
	"github.com/phantomdb/phantomdb/query/internal/schema/opclass"
	"github.com/phantomdb/phantomdb/query/internal/schema/schemaindex"
	"github.com/phantomdb/phantomdb/query/value"
)

// eachRelation calls visit for all user tables and their indexes. x is nil for a table.
func (w *pgCatalog) eachRelation(visit func(t *table, x *index, o *object)) {
	for _, t := range w.tables {
		visit(t, nil, &t.object)
		for _, x := range t.indexes {
			visit(t, x, &x.object)
		}
	}
}

// fillClass adds the rows of pg_class.
func fillClass(w *pgCatalog, add func(row)) {
	for _, r := range w.systemRelations() {
		kind := "r"
		if r.view {
			kind = "v"
		}
		add(row{
			"oid": r.oid, "relname": r.Name, "relnamespace": namespaces[r.Schema], "relowner": ownerOID, "relkind": kind, "relnatts": len(r.Columns),
			"relpersistence": "p", "relispopulated": true, "relreplident": "n",
		})
	}
	w.eachRelation(func(t *table, x *index, o *object) {
		r := row{
			"oid": o.oid, "relname": o.name, "relnamespace": w.namespaces[o.schema], "relowner": t.Access.OwnerID(), "relfilenode": o.oid,
			"relpersistence": persistence(o), "relispopulated": true,
		}
		if x == nil && t.Number != 0 && t.Number != t.ID { // tools tell a rewrite by a new value, and a rewrite gives the table a new ID
			r["relfilenode"] = t.ID
		}
		if x == nil {
			r["relacl"], r["reltype"] = encodeAccess(t.Access), rowTypeOffset+t.oid
			r["relkind"], r["relam"], r["relnatts"], r["relhasindex"], r["relreplident"] = "r", heapOID, t.lastColumnNumber(), len(t.indexes) > 0, "d"
			r["relchecks"], r["relhastriggers"] = len(t.Checks), w.hasTriggers(t)
			if s := t.Security; s != nil {
				r["relrowsecurity"], r["relforcerowsecurity"] = s.Enabled, s.Forced
			}
			if t.View != nil {
				r["relkind"], r["relhasrules"], r["relispopulated"] = "m", true, !t.View.Unfilled
			}
			if t.IsView() {
				r["relkind"], r["relam"], r["relfilenode"], r["relreplident"] = "v", 0, 0, "n"
				r["reloptions"] = viewOptions(t.View)
			}
		} else {
			r["relkind"], r["relam"], r["relnatts"], r["relreplident"] = "i", opclass.FindMethod(x.stored.Method()).OID, len(x.allColumns()), "n"
			if with := x.form().With; with != "" {
				r["reloptions"] = "{" + strings.NewReplacer("'", "", ", ", ",").Replace(with) + "}"
			}
		}
		if t.Clauses != nil || t.ManualStatistics {
			describeClauses(r, t, x)
		}
		if t.Inheritance != nil {
			w.describeInheritance(r, t, x)
		}
		add(r)
	})
	fillCompositeClasses(w, add)
	for _, o := range w.sequences {
		add(row{
			"oid": o.oid, "relname": o.name, "relnamespace": w.namespaces[o.schema], "relowner": o.sequence.Access.OwnerID(), "relfilenode": o.oid, "relpages": 1,
			"relacl":         encodeAccess(o.sequence.Access),
			"relpersistence": persistence(o), "relispopulated": true, "relkind": "S", "relnatts": 3, "relreplident": "n",
		})
	}
}

// lastColumnNumber returns the greatest attnum of a table. A hidden key has no row in pg_attribute.
func (t *table) lastColumnNumber() int {
	for i := range slices.Backward(t.Columns) {
		if n := t.ColumnNumber(i); n > 0 {
			return n
		}
	}
	return 0
}

// fillAttribute adds the rows of pg_attribute.
func fillAttribute(w *pgCatalog, add func(row)) {
	attribute := func(of uint32, place int, name string, typ uint32, more row) {
		d := w.typeByOID(typ)
		r := row{
			"attrelid": of, "attname": name, "atttypid": typ, "attstattarget": -1, "attlen": int(d.size), "attnum": place, "attcacheoff": -1, "atttypmod": -1,
			"attbyval": d.fields[3] == "t", "attalign": d.fields[17], "attstorage": d.fields[18], "attislocal": true, "attcollation": parseOID(d.fields[19]),
		}
		if d.isArray() {
			r["attndims"] = 1
		}
		for name, v := range more {
			r[name] = v
		}
		add(r)
	}
	for _, of := range w.systemRelations() {
		for i, c := range of.Columns {
			attribute(of.oid, i+1, c.Name, TypeOID(c.Type), row{"attnotnull": c.NotNull})
		}
	}
	for _, o := range w.sequences {
		for i, c := range []struct {
			name string
			kind value.Kind
		}{{lastValue, value.Int8}, {"log_cnt", value.Int8}, {"is_called", value.Bool}} {
			attribute(o.oid, i+1, c.name, c.kind.Info().OID, row{"attnotnull": true})
		}
	}
	w.eachComposite(func(t *catalog.Type) {
		for i, f := range t.Composite.Fields {
			r := row{}
			if f.Domain == "" {
				r["atttypmod"] = int(TypeModifier(f.Type))
			}
			if f.Type.Collation != 0 {
				r["attcollation"] = collationC
			}
			attribute(compositeRelation(t), i+1, f.Name, w.columnTypeOID(&catalog.Column{Type: f.Type, Domain: f.Domain}), r)
		}
	})
	w.eachRelation(func(t *table, x *index, o *object) {
		if x != nil {
			names := x.partNames()
			for i, c := range x.allColumns() {
				typ := x.typeOf(c)
				attribute(o.oid, i+1, names[i], TypeOID(typ), row{"atttypmod": int(TypeModifier(typ))})
			}
			return
		}
		for i, c := range t.Columns {
			switch number := t.ColumnNumber(i); {
			case number == 0:
			case c.Dropped():
				attribute(o.oid, number, fmt.Sprintf("........pg.dropped.%d........", number), TypeOID(value.Type{Kind: c.Type.Kind}), row{"atttypid": 0, "attisdropped": true})
			default:
				r := row{"attnotnull": c.NotNull, "atthasdef": hasDefault(&c), "attidentity": string(c.Identity), "attacl": encodeColumnAccess(t.Access, i)}
				if c.Domain == "" {
					r["atttypmod"] = int(TypeModifier(c.Type))
				}
				if c.ASCIICase {
					r["attcollation"] = collationC
				}
				if t.Inheritance != nil {
					r["attislocal"], r["attinhcount"] = !c.Inherited, inheritance.Count(w.schema, t.Table, inheritance.Column, c.Name)
				}
				if c.Generated != "" {
					r["attgenerated"] = "s"
				}
				describeColumnClauses(r, t, i)
				attribute(o.oid, number, c.Name, w.columnTypeOID(&c), r)
			}
		}
	})
}

// hasDefault reports whether a column has a row in pg_attrdef.
func hasDefault(c *catalog.Column) bool {
	return c.Default != "" && c.Identity == "" || c.Generated != ""
}

// fillDefault adds the rows of pg_attrdef.
func fillDefault(w *pgCatalog, add func(row)) {
	for _, t := range w.tables {
		for i := range t.Columns {
			if c := &t.Columns[i]; hasDefault(c) && !c.Dropped() {
				add(row{"oid": t.defaultOID(i), "adrelid": t.oid, "adnum": t.ColumnNumber(i), "adbin": string(w.columnTree(t, c))})
			}
		}
	}
}

// joinInts writes n numbers as PostgreSQL writes an int2vector.
func joinInts(n int, at func(i int) int) string {
	list := make([]string, n)
	for i := range list {
		list[i] = strconv.Itoa(at(i))
	}
	return strings.Join(list, " ")
}

// columnNumbers returns the index's column numbers, from 1, as an int2vector.
func (x *index) columnNumbers() string {
	all := x.allColumns()
	return joinInts(len(all), func(i int) int {
		if all[i] < 0 {
			return 0 // an expression
		}
		return x.of.ColumnNumber(all[i])
	})
}

// fillIndex adds the rows of pg_index.
func fillIndex(w *pgCatalog, add func(row)) {
	for _, t := range w.tables {
		for _, x := range t.indexes {
			expressions, condition := w.expressionsAndPredicate(x)
			add(row{
				"indexrelid": x.oid, "indrelid": t.oid, "indnatts": len(x.allColumns()), "indnkeyatts": len(x.columns), "indisunique": x.unique,
				"indnullsnotdistinct": x.nullsClause() != "",
				"indisprimary":        x.primary, "indimmediate": x.stored.Exclusion() == nil || !x.stored.Exclusion().Deferrable,
				"indisexclusion": x.constraint && !x.unique, "indisvalid": !x.filling && inheritance.IsComplete(w.schema, t.Table, x.number), "indisready": true, "indislive": true, "indkey": x.columnNumbers(),
				"indcollation": x.collations(), "indoption": joinInts(len(x.columns), x.option), "indexprs": expressions, "indpred": condition,
				"indclass": w.classOIDs(x), "indisclustered": t.ShownClauses().ClusterIndex == x.number+1, "indisreplident": t.ShownClauses().IdentityIndex == x.number+1,
			})
		}
	}
}

func (x *index) collations() string {
	return joinInts(len(x.columns), func(i int) int { return int(parseOID(typeInfoOf(x.typeOf(x.columns[i])).fields[19])) })
}

func (w *pgCatalog) classOIDs(x *index) string {
	return joinInts(len(x.columns), func(i int) int { return int(w.classOID(x.class(i))) })
}

// fillType adds the rows of pg_type.
func fillType(w *pgCatalog, add func(row)) {
	if w.builtIn {
		for line := range strings.Lines(typesText) {
			oid, _, _ := strings.Cut(line, " ")
			add(w.typeRow(types[parseOID(oid)]))
		}
	}
	fillCreatedTypes(w, add)
	fillRowTypes(w, add)
}

// typeRow returns the row of pg_type for a built-in type.
func (w *pgCatalog) typeRow(d *typeInfo) row {
	proc, f := func(name string) int { return int(w.procedures.internal[name]) }, d.fields
	return row{
		"oid": d.oid, "typname": d.name, "typnamespace": namespaces[Catalog], "typowner": ownerOID, "typlen": int(d.size), "typbyval": f[3] == "t", "typtype": f[4],
		"typcategory": f[5], "typispreferred": f[6] == "t", "typisdefined": true, "typdelim": d.delimiter(), "typsubscript": proc(f[9]), "typelem": d.element, "typarray": d.list,
		"typinput": proc(f[10]), "typoutput": proc(f[11]), "typreceive": proc(f[12]), "typsend": proc(f[13]), "typmodin": proc(f[14]), "typmodout": proc(f[15]), "typanalyze": proc(f[16]),
		"typalign": f[17], "typstorage": f[18], "typtypmod": -1, "typcollation": parseOID(f[19]),
	}
}

// persistence returns pg_class.relpersistence: t for a temporary relation, otherwise p.
func persistence(o *object) string {
	if catalog.IsTemporary(o.schema) {
		return "t"
	}
	return "p"
}

// namespaceName returns the name of the schema with an OID, empty if there is none.
func (w *pgCatalog) namespaceName(oid uint32) string {
	for _, o := range w.otherOwners()[schemaindex.OfOID(oid)] {
		if o.definition == nil && o.oid == oid {
			return o.schema
		}
	}
	return ""
}

// fillNamespace adds the rows of pg_namespace.
func fillNamespace(w *pgCatalog, add func(row)) {
	for _, name := range w.schemas {
		r := row{"oid": w.namespaces[name], "nspname": name, "nspowner": ownerOID}
		if n := w.schema.Namespace(name); n != nil {
			r["nspowner"], r["nspacl"] = n.EffectiveAccess().OwnerID(), encodeAccess(n.EffectiveAccess())
		}
		add(r)
	}
}

const utf8 = 6 // PostgreSQL's number of the encoding UTF8

// DatabaseOID returns the OID of a database.
func DatabaseOID(d *catalog.Database) uint32 {
	if d.ID == 0 {
		return databaseOID
	}
	return databaseOffset + d.Ordinal()
}

// DatabaseRows returns the rows of pg_database.
func (v *View) DatabaseRows(list []*catalog.Database) [][]value.Value {
	return Find(Catalog, "pg_database").rows(func(add func(row)) {
		for _, d := range list {
			var access any
			if d.Access.Granted() {
				access = v.accessText(d.Access.Grants)
			}
			add(row{
				"oid": DatabaseOID(d), "datname": d.Name, "datdba": d.Access.OwnerID(), "datacl": access, "encoding": utf8, "datlocprovider": "c", "datallowconn": true, "datconnlimit": -1,
				"dattablespace": defaultSpace, "datcollate": "C", "datctype": CharacterLocale,
			})
		}
	})
}

// fillCollation adds the rows of pg_collation.
func fillCollation(_ *pgCatalog, add func(row)) {
	add(row{"oid": defaultCollation, "collname": "default", "collnamespace": namespaces[Catalog], "collowner": ownerOID, "collprovider": "d", "collisdeterministic": true, "collencoding": -1})
	for i, name := range []string{"C", "POSIX"} {
		add(row{
			"oid": collationC + i, "collname": name, "collnamespace": namespaces[Catalog], "collowner": ownerOID, "collprovider": "c", "collisdeterministic": true,
			"collencoding": -1, "collcollate": name, "collctype": name,
		})
	}
}

const defaultSpace = 1663

// fillTablespace adds the rows of pg_tablespace.
func fillTablespace(_ *pgCatalog, add func(row)) {
	add(row{"oid": defaultSpace, "spcname": "pg_default", "spcowner": ownerOID})
	add(row{"oid": defaultSpace + 1, "spcname": "pg_global", "spcowner": ownerOID})
}

// fillTables adds the rows of pg_tables.
func fillTables(w *pgCatalog, add func(row)) {
	for _, r := range w.systemRelations() {
		if !r.view {
			add(row{"schemaname": r.Schema, "tablename": r.Name, "tableowner": encodeOwner(nil), "hasindexes": false, "hasrules": false, "hastriggers": false, "rowsecurity": false})
		}
	}
	for _, t := range w.tables {
		if t.View != nil {
			continue
		}
		add(row{"schemaname": t.schema, "tablename": t.Name, "tableowner": encodeOwner(t.Access), "hasindexes": len(t.indexes) > 0, "hasrules": false, "hastriggers": w.hasTriggers(t), "rowsecurity": t.HasRowSecurity()})
	}
}

// fillIndexes adds the rows of pg_indexes.
func fillIndexes(w *pgCatalog, add func(row)) {
	for _, t := range w.tables {
		for _, x := range t.indexes {
			add(row{"schemaname": t.schema, "tablename": t.Name, "indexname": x.name, "indexdef": w.indexDefinition(x, false)})
		}
	}
}

// CharacterLocale is lc_ctype of all databases: the locale in which PostgreSQL too gives all letters of Unicode a case and a class.
const CharacterLocale = "C.UTF-8"
