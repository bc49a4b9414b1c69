package system

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/schema/schemaindex"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// The first database and the first role, and the OIDs of objects that are the same in every cluster.
const (
	Database = catalog.FirstName
	Owner    = "phantom"

	databaseOID = 5
	ownerOID    = 10
	heapOID     = 2
	firstOID    = catalog.FirstOID      // the first OID of a user's object
	tableOIDs   = catalog.OIDsPerObject // OIDs reserved for each table: the table, its primary key and its indexes
)

// Offsets that give other objects than relations OIDs of their own. Tools join pg_description and pg_depend by the OID alone.
const (
	constraintOffset = (iota + 1) * schemaindex.OIDStride
	defaultOffset
	triggerOffset
	ruleOffset
	databaseOffset // roles have the OIDs from firstOID
	rowTypeOffset
)

// A pgCatalog finds the objects of a [catalog.Schema] by the OIDs that PostgreSQL's system catalog would give them. To make one
// visits no table. It is immutable.
type pgCatalog struct {
	schema     *catalog.Schema // with the search path by which names are found
	namespaces map[string]uint32
	// otherOwners returns the types, functions and namespaces, which the schema's index lacks.
	otherOwners func() map[schemaindex.Term][]owner

	procedures *procedures
	view       *atomic.Pointer[decodedView] // the last one

	scope // empty except in the copy that a fill function gets
}

// A table is a user's table with its indexes, the primary key first.
type table struct {
	*catalog.Table
	object
	indexes []*index
}

// An index is a secondary index or a primary key.
type index struct {
	object
	of         *table
	number     uint16 // catalog.Index.ID, 0 for the primary key
	columns    []int
	primary    bool
	unique     bool
	constraint bool
	filling    bool           // its backfill has not finished
	stored     *catalog.Index // nil for a primary key
}

// An object is a relation with its OID: a table, a view, an index or a sequence.
type object struct {
	oid      uint32
	schema   string
	name     string
	table    *table            // the relation itself, or that of an index; nil for others
	index    *index            // nil for others
	sequence *catalog.Sequence // nil for others
}

// pgCatalogOf returns the pgCatalog of a schema. The schema caches it.
func pgCatalogOf(s *catalog.Schema) *pgCatalog {
	return s.DeriveByPath("system", func() any {
		w := *s.Derive("system of all paths", func() any { return newPGCatalog(s) }).(*pgCatalog)
		w.schema = s
		return &w
	}).(*pgCatalog)
}

// newPGCatalog assigns OIDs to the namespaces of a schema.
func newPGCatalog(s *catalog.Schema) *pgCatalog {
	w := &pgCatalog{schema: s, namespaces: map[string]uint32{}, procedures: allProcedures(), view: new(atomic.Pointer[decodedView])}
	for name, oid := range namespaces {
		if Exists(s, name) {
			w.namespaces[name] = oid
		}
	}
	for _, n := range s.AllNamespaces() {
		if n.Number > 0 {
			w.namespaces[n.Name] = firstOID + n.Number*tableOIDs
		}
	}
	w.otherOwners = sync.OnceValue(w.indexOtherOwners)
	return w
}

// tableOf assigns OIDs to a table and its indexes. The definition caches the result for all versions of the schema.
//
//go:noinline
func tableOf(t *catalog.Table) *table {
	return t.Derive("system", func() any {
		of := &table{Table: t, object: object{oid: tableOID(t), schema: t.SchemaName(), name: t.Name}}
		of.table = of
		add := func(x index, number uint32, name string) {
			x.of, x.object = of, object{oid: of.oid + number, schema: of.schema, name: name, table: of}
			x.object.index = &x
			of.indexes = append(of.indexes, &x)
		}
		if t.HasPrimaryKey() {
			add(index{columns: t.Key, primary: true, unique: true, constraint: true}, 1, t.KeyName())
		}
		for _, x := range t.Indexes {
			add(index{number: x.ID, columns: x.Columns, unique: x.Unique || (x.Exclusion() != nil && x.Exclusion().IsUnique), constraint: x.Constraint, filling: x.Filling, stored: &x}, 1+uint32(x.ID), x.Name)
		}
		return of
	}).(*table)
}

func sequenceObject(q *catalog.Sequence) *object {
	return &object{oid: SequenceOID(q), schema: q.SchemaName(), name: q.Name, sequence: q}
}

// tableOID returns the OID of a table.
func tableOID(t *catalog.Table) uint32 { return firstOID + cmp.Or(t.Number, t.ID)*tableOIDs }

// systemObjects has the system relations by their OIDs.
var systemObjects = func() map[uint32]*object {
	all := map[uint32]*object{}
	for _, r := range sortedRelations {
		all[r.oid] = &object{oid: r.oid, schema: r.Schema, name: r.Name}
	}
	return all
}()

// relationByOID returns a user's or a system relation, nil if there is none.
func (w *pgCatalog) relationByOID(oid uint32) (found *object) {
	if !IsCreatedOID(oid) {
		return systemObjects[oid]
	}
	for definition := range w.schema.TablesWith(schemaindex.OfOID(oid)) {
		t := tableOf(definition)
		if t.oid == oid {
			return &t.object
		}
		if i := slices.IndexFunc(t.indexes, func(x *index) bool { return x.oid == oid }); i >= 0 {
			found = &t.indexes[i].object // unless it lies beyond the block of its table, where another relation has the OID
		}
	}
	for q := range w.schema.SequencesWith(schemaindex.OfOID(oid)) {
		if SequenceOID(q) == oid {
			return sequenceObject(q)
		}
	}
	if found != nil {
		return found
	}
	if t := w.createdType(oid - partsOffset); t != nil && t.Composite != nil && compositeRelation(t) == oid {
		return &object{oid: oid, schema: t.SchemaName(), name: t.Name}
	}
	return nil
}

// tableByOID returns a user's table or view, nil if there is none.
func (w *pgCatalog) tableByOID(oid uint32) *table {
	if o := w.relationByOID(oid); o != nil {
		return o.asTable()
	}
	return nil
}

// relationOID returns the OID of a user's relation by its catalog.QualifiedName, 0 if there is none.
func (w *pgCatalog) relationOID(qualified string) uint32 {
	if t := w.schema.Table(qualified); t != nil {
		return tableOID(t)
	}
	if q := w.schema.Sequence(qualified); q != nil {
		return SequenceOID(q)
	}
	if t := w.schema.Types[qualified]; t != nil && t.Composite != nil {
		return compositeRelation(t)
	}
	if t := w.schema.IndexedTable(qualified); t != nil {
		_, name := catalog.SplitName(qualified)
		for _, x := range tableOf(t).indexes {
			if x.name == name {
				return x.oid
			}
		}
	}
	return 0
}

// findRelation returns the OID of a user's or a system relation. The name may be qualified and quoted, as in SQL.
func (w *pgCatalog) findRelation(name string) (uint32, bool) {
	schema, name := catalog.SplitRelationLiteral(name)
	if r := Lookup(w.schema, schema, name); r != nil {
		return r.oid, true
	}
	oid := w.relationOID(w.schema.Lookup(schema, name))
	return oid, oid != 0
}

// findColumn returns a user's table and the position of its column. relation may be qualified and quoted, as in SQL;
// column is taken literally.
func (w *pgCatalog) findColumn(relation, column string) (*table, int, error) {
	oid, ok := w.findRelation(relation)
	if !ok {
		return nil, 0, sqlstate.New(sqlstate.UndefinedTable, "relation %q does not exist", relation)
	}
	if t := w.tableByOID(oid); t != nil {
		if i := t.Column(column); i >= 0 {
			return t, i, nil
		}
	}
	return nil, 0, sqlstate.New(sqlstate.UndefinedColumn, "column %q of relation %q does not exist", column, relation)
}

// defaultOID returns the OID of a column's default.
func (t *table) defaultOID(column int) uint32 { return defaultOffset + t.oid + uint32(column) }

// columnList returns the names of columns as a comma-separated SQL list.
func (t *table) columnList(columns []int) string {
	list := make([]string, len(columns))
	for i, c := range columns {
		list[i] = function.QuoteName(t.Columns[c].Name)
	}
	return strings.Join(list, ", ")
}

// nullsClause returns " NULLS NOT DISTINCT" if the index has that clause.
func (x *index) nullsClause() string {
	if x.stored != nil && x.stored.NullsNotDistinct {
		return " NULLS NOT DISTINCT"
	}
	return ""
}

// stringLiteral matches a string, with the function of which it is the first argument, and with its cast. It skips quoted names.
var stringLiteral = regexp.MustCompile(`(?:(\w+)\()?'((?:[^']|'')*)'(::\w+)?|"[^"]*"`)

// showRelations returns SQL in which the strings that name relations have a schema only if the search path does not find them.
func (w *pgCatalog) showRelations(sql string) string {
	return stringLiteral.ReplaceAllStringFunc(sql, func(text string) string {
		m := stringLiteral.FindStringSubmatch(text)
		if m[3] != "::regclass" && (m[3] != "" || !function.TakesClass(m[1])) {
			return text
		}
		namespace, name := catalog.SplitRelationLiteral(strings.ReplaceAll(m[2], "''", "'"))
		o := w.relationByOID(w.relationOID(catalog.QualifiedName(namespace, name)))
		if o == nil {
			return text
		}
		return text[:strings.IndexByte(text, '\'')] + "'" + strings.ReplaceAll(w.quotedName(o), "'", "''") + "'::regclass"
	})
}
