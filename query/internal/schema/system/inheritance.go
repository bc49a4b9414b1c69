package system

import (
	"fmt"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/schema/inheritance"
	"github.com/phantomdb/phantomdb/query/internal/schema/partition"
	"github.com/phantomdb/phantomdb/query/value"
)

// indexOID returns the OID of an index of a table, or for 0 of its primary key.
func indexOID(t *catalog.Table, id uint16) uint32 { return tableOID(t) + 1 + uint32(id) }

// originalOf returns the OID of the parent's index for which an index of a partition stands, 0 if there is none.
func (w *pgCatalog) originalOf(t *table, id uint16) uint32 {
	if parent, original := inheritance.Original(w.schema, t.Table, id); parent != nil {
		return indexOID(parent, original)
	}
	return 0
}

// parentsOf returns the OIDs of the relations from which a table, or its index x, inherits.
func (w *pgCatalog) parentsOf(t *table, x *index) (list []uint32) {
	if x == nil {
		for _, parent := range w.schema.Parents(t.Table) {
			list = append(list, tableOID(parent))
		}
	} else if oid := w.originalOf(t, x.number); oid != 0 {
		list = append(list, oid)
	}
	return list
}

// fillInherits adds the rows of pg_inherits.
func fillInherits(w *pgCatalog, add func(row)) {
	w.eachRelation(func(t *table, x *index, o *object) {
		for i, parent := range w.parentsOf(t, x) {
			add(row{"inhrelid": o.oid, "inhparent": parent, "inhseqno": i + 1})
		}
	})
}

// fillInheritanceDepend adds the dependencies of children on their parents.
func fillInheritanceDepend(w *pgCatalog, add func(row)) {
	for _, t := range w.tables {
		for _, parent := range w.parentsOf(t, nil) {
			kind := dependsNormally
			if t.IsPartition() {
				kind = dependsAutomatically
			}
			add(dependency(t.columnAddress(-1), address{"pg_class", parent, 0}, kind))
		}
	}
}

// describeInheritance completes the row of pg_class for a parent or a child, or for its index x.
func (w *pgCatalog) describeInheritance(r row, t *table, x *index) {
	r["relispartition"] = t.IsPartition() && w.parentsOf(t, x) != nil
	r["relhassubclass"] = t.Inheritance.HasChildren && (x == nil || t.IsPartitioned())
	if t.IsPartition() && x == nil {
		r["relpartbound"] = t.Inheritance.Bound.String()
	}
	if t.IsPartitioned() && x == nil {
		r["relkind"], r["relam"], r["relfilenode"] = "p", 0, 0
	} else if t.IsPartitioned() {
		r["relkind"], r["relfilenode"] = "I", 0
	}
}

// describeInheritedConstraint completes the row of pg_constraint for a constraint of a parent or a child.
func (w *pgCatalog) describeInheritedConstraint(r row, c *constraint) {
	if c.check != nil {
		r["conislocal"], r["coninhcount"] = !c.check.Inherited, inheritance.Count(w.schema, c.of.Table, inheritance.Check, c.name)
		return
	}
	parent, original := inheritance.Original(w.schema, c.of.Table, uint16(c.oid-c.of.constraintOID(0)))
	if parent == nil {
		return
	}
	if x := parent.IndexByID(original); x == nil || x.Constraint { // a key stays local below a plain index
		r["conislocal"], r["coninhcount"], r["conparentid"], r["connoinherit"] = false, 1, constraintOffset+indexOID(parent, original), false
	}
}

// originalTrigger returns pg_trigger.tgparentid.
func (w *pgCatalog) originalTrigger(t *table, name string) uint32 {
	if inheritance.InheritsTrigger(w.schema, t.Table, name) {
		parent := w.schema.PartitionParent(t.Table)
		return tableOf(parent).triggerOID(parent.Trigger(name))
	}
	return 0
}

// partitionKey returns the key of a partitioned table.
func (t *table) partitionKey() *index {
	return &index{of: t, columns: t.Inheritance.Key.Columns, stored: t.Inheritance.Key}
}

// fillPartitioned adds the rows of pg_partitioned_table.
func fillPartitioned(w *pgCatalog, add func(row)) {
	for _, t := range w.tables {
		if !t.IsPartitioned() {
			continue
		}
		key := t.partitionKey()
		expressions, _ := w.expressionsAndPredicate(key)
		r := row{
			"partrelid": t.oid, "partstrat": strings.ToLower(string(t.Inheritance.Strategy[:1])), "partnatts": len(key.columns), "partattrs": key.columnNumbers(),
			"partclass": w.classOIDs(key), "partcollation": key.collations(), "partexprs": expressions,
		}
		for _, child := range w.schema.Children(t.Table) {
			if child.Inheritance.Bound.IsDefault() {
				r["partdefid"] = tableOID(child)
			}
		}
		add(r)
	}
}

// describeTable returns a catalog function with f's text for a table. It returns null for an empty text, and for other OIDs.
func describeTable(f func(w *pgCatalog, t *table) string) []catalogFunction {
	return []catalogFunction{{kindList{value.Int8}, text, func(w *pgCatalog, a values) (value.Value, error) {
		if o := w.relationByOID(uint32(a[0].Int())); o != nil && o.table != nil && o.index == nil {
			return toValue(orNull(f(w, o.table)), value.Text), nil
		}
		return value.Value{}, nil
	}}}
}

// partitionKeyText implements pg_get_partkeydef.
func partitionKeyText(w *pgCatalog, t *table) string {
	if !t.IsPartitioned() {
		return ""
	}
	key := t.partitionKey()
	var parts []string
	for i, c := range key.columns {
		parts = append(parts, w.columnSQL(key, c, false)+w.partSuffix(key, i))
	}
	return string(t.Inheritance.Strategy) + " (" + strings.Join(parts, ", ") + ")"
}

// partitionCondition implements pg_get_partition_constraintdef.
func partitionCondition(w *pgCatalog, t *table) string {
	var terms []string
	for child := t.Table; child.IsPartition(); child = w.schema.PartitionParent(child) {
		parent := tableOf(w.schema.PartitionParent(child))
		var key, others []string
		for _, c := range parent.Inheritance.Key.Columns {
			key = append(key, w.columnSQL(parent.partitionKey(), c, false))
		}
		own := boundTerms(parent, key, child.Inheritance.Bound)
		for _, sibling := range w.schema.Children(parent.Table) {
			if own == nil && sibling != child {
				others = append(others, joinTerms(boundTerms(parent, key, sibling.Inheritance.Bound), "AND"))
			}
		}
		if others != nil {
			own = []string{"(NOT " + joinTerms(others, "OR") + ")"}
		}
		terms = append(own, terms...)
	}
	return joinTerms(terms, "AND")
}

func joinTerms(terms []string, operator string) string {
	if len(terms) < 2 {
		return strings.Join(terms, "")
	}
	return "(" + strings.Join(terms, " "+operator+" ") + ")"
}

// boundTerms returns the conjuncts that a bound means for the SQL of a key, none for a default partition.
func boundTerms(parent *table, key []string, b *partition.Bound) (terms []string) {
	literals := func(datums []partition.Datum) (list []string) {
		for i, d := range datums {
			t := b.Types[i%len(key)]
			if sql := d.SQL(t); sql[0] == '\'' {
				list = append(list, sql+"::"+TypeText(t))
			} else if !d.Null && d.Infinity == 0 {
				list = append(list, sql)
			}
		}
		return list
	}
	switch {
	case b.IsDefault():
		return nil
	case b.Modulus > 0:
		return []string{fmt.Sprintf("satisfies_hash_partition('%d'::oid, %d, %d, %s)", parent.oid, b.Modulus, b.Remainder, strings.Join(key, ", "))}
	}
	if listed := literals(b.In); len(listed) == 1 {
		terms = append(terms, "("+key[0]+" = "+listed[0]+")")
	} else if listed != nil {
		terms = append(terms, "("+key[0]+" = ANY (ARRAY["+strings.Join(listed, ", ")+"]))")
	}
	if slices.ContainsFunc(b.In, func(d partition.Datum) bool { return d.Null }) {
		return []string{joinTerms(slices.Insert(terms, 0, "("+key[0]+" IS NULL)"), "OR")}
	}
	for i, part := range key {
		terms = slices.Insert(terms, i, "("+part+" IS NOT NULL)")
	}
	limit := func(datums []partition.Datum, operator, beforeMaxValue string) {
		list := literals(datums)
		if len(list) < len(datums) && datums[len(list)].Infinity > 0 {
			operator = beforeMaxValue
		}
		if len(list) == 1 {
			terms = append(terms, "("+key[0]+operator+list[0]+")")
		} else if list != nil {
			terms = append(terms, "(ROW("+strings.Join(key[:len(list)], ", ")+")"+operator+"ROW("+strings.Join(list, ", ")+"))")
		}
	}
	limit(b.From, " >= ", " > ")
	limit(b.To, " < ", " <= ")
	return terms
}

// partitionAncestors returns the OID of a partition or a partitioned relation, and those above it. It is empty for other relations.
func (w *pgCatalog) partitionAncestors(oid value.Value) values {
	o := w.relationByOID(uint32(oid.Int()))
	if o == nil || o.table == nil {
		return nil
	}
	if parents := w.parentsOf(o.table, o.index); o.table.IsPartition() && parents != nil {
		return append(values{oid}, w.partitionAncestors(toValue(parents[0], value.Int8))...)
	} else if o.table.IsPartitioned() {
		return values{oid}
	}
	return nil
}

// partitionRoot implements pg_partition_root.
func partitionRoot(w *pgCatalog, a values) (root value.Value, _ error) {
	o, err := w.relation(a[0])
	if o == nil {
		return root, err
	}
	if list := w.partitionAncestors(value.NewInt(value.Int8, int64(o.oid))); list != nil {
		root = list[len(list)-1]
	}
	return root, nil
}

// partitionTree returns the rows of pg_partition_tree as an array.
func partitionTree(w *pgCatalog, a values) (value.Value, error) {
	var rows values
	var below pgCatalog
	if w.partitionAncestors(a[0]) != nil {
		for _, t := range inheritance.Tree(w.schema, w.relationByOID(uint32(a[0].Int())).table.Table) {
			below.tables = append(below.tables, tableOf(t))
		}
	}
	below.eachRelation(func(t *table, _ *index, o *object) {
		path := append(w.partitionAncestors(toValue(o.oid, value.Int8)), value.Value{})
		if level := slices.Index(path, a[0]); level >= 0 {
			rows = append(rows, value.NewRecord(values{path[0], path[1], value.NewBool(!t.IsPartitioned()), toValue(level, value.Int4)}))
		}
	})
	return value.NewArray(rows), nil
}
