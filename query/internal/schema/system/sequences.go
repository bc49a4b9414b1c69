package system

import (
	"strconv"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/value"
)

// lastValue is the column of pg_sequences whose rows here have the OID of the sequence instead. See LastValue.
const lastValue = "last_value"

// LastValue reports whether a column is pg_sequences.last_value. Rows has the sequence's OID there, which the plan
// replaces by its last number.
func (r *Relation) LastValue(column int) bool {
	return r.Name == "pg_sequences" && r.Columns[column].Name == lastValue
}

// eachSequence calls visit for all sequences, with their OID and the table and column that own them. t is nil if there is
// none.
func (w *pgCatalog) eachSequence(visit func(q *catalog.Sequence, oid uint32, t *table, column int)) {
	for _, o := range w.sequences {
		if t, column := w.schema.OwnerOf(o.sequence); t != nil {
			visit(o.sequence, o.oid, tableOf(t), column)
		} else {
			visit(o.sequence, o.oid, nil, 0)
		}
	}
}

// cacheSize returns the CACHE of a sequence as the catalog shows it, at least 1.
func cacheSize(q *catalog.Sequence) int64 { return max(q.Cache, 1) }

// fillSequence adds the rows of pg_sequence.
func fillSequence(w *pgCatalog, add func(row)) {
	w.eachSequence(func(q *catalog.Sequence, oid uint32, _ *table, _ int) {
		add(row{
			"seqrelid": oid, "seqtypid": q.Type.Info().OID, "seqstart": q.Start, "seqincrement": q.Increment, "seqmax": q.Max, "seqmin": q.Min,
			"seqcache": cacheSize(q), "seqcycle": q.Cycle,
		})
	})
}

// fillSequences adds the rows of pg_sequences.
func fillSequences(w *pgCatalog, add func(row)) {
	w.eachSequence(func(q *catalog.Sequence, oid uint32, _ *table, _ int) {
		add(row{
			"schemaname": q.SchemaName(), "sequencename": q.Name, "sequenceowner": encodeOwner(q.Access), "data_type": q.Type.Info().OID, "start_value": q.Start,
			"min_value": q.Min, "max_value": q.Max, "increment_by": q.Increment, "cycle": q.Cycle, "cache_size": cacheSize(q), lastValue: oid,
		})
	})
}

// fillInfoSequences adds the rows of information_schema.sequences. It omits those of identity columns.
func fillInfoSequences(w *pgCatalog, add func(row)) {
	text := func(n int64) string { return strconv.FormatInt(n, 10) }
	w.eachSequence(func(q *catalog.Sequence, _ uint32, t *table, column int) {
		if t != nil && t.Columns[column].Identity != "" {
			return
		}
		add(row{
			"sequence_catalog": Database, "sequence_schema": q.SchemaName(), "sequence_name": q.Name, "data_type": types[q.Type.Info().OID].sqlName,
			"numeric_precision": map[value.Kind]int{value.Int2: 16, value.Int4: 32, value.Int8: 64}[q.Type], "numeric_precision_radix": 2, "numeric_scale": 0,
			"start_value": text(q.Start), "minimum_value": text(q.Min), "maximum_value": text(q.Max), "increment": text(q.Increment), "cycle_option": yesOrNo(q.Cycle),
			seenBy: granteesOf(catalog.SequenceObject, q.Access, catalog.SequenceObject.All()).in(q.SchemaName()),
		})
	})
}

// fillSequenceDepend adds the rows of pg_depend for sequences that columns own, and for the defaults that use them.
func fillSequenceDepend(w *pgCatalog, add func(row)) {
	w.eachSequence(func(_ *catalog.Sequence, oid uint32, t *table, column int) {
		if t == nil {
			return
		}
		c, self := &t.Columns[column], address{"pg_class", oid, 0}
		if c.Identity != "" {
			add(dependency(self, t.columnAddress(column), dependsInternally))
			return
		}
		add(dependency(self, t.columnAddress(column), dependsAutomatically))
	})
	for _, t := range w.tables { // which own the rows of their defaults
		for _, o := range t.Sequences {
			if c, q := &t.Columns[o.Column], w.schema.SequenceByID(o.Sequence); q != nil && c.Identity == "" && c.Default != "" {
				add(dependency(address{"pg_attrdef", t.defaultOID(o.Column), 0}, address{"pg_class", SequenceOID(q), 0}, dependsNormally))
			}
		}
	}
}

// serialSequence implements pg_get_serial_sequence.
func serialSequence(w *pgCatalog, a values) (value.Value, error) {
	t, column, err := w.findColumn(a[0].Text(), a[1].Text())
	if err != nil || len(t.OwnedBy(column)) == 0 {
		return value.Value{}, err
	}
	if q := w.schema.SequenceByID(t.OwnedBy(column)[0]); q != nil {
		return value.NewText(sequenceObject(q).qualifiedName()), nil
	}
	return value.Value{}, nil
}

// identityOf returns the columns of information_schema.columns that describe an identity column, nil for others.
func (w *pgCatalog) identityOf(t *table, column int) row {
	c := &t.Columns[column]
	if c.Identity == "" {
		return nil
	}
	r := row{"is_identity": "YES", "identity_generation": map[catalog.Identity]string{catalog.Always: "ALWAYS", catalog.ByDefault: "BY DEFAULT"}[c.Identity]}
	for _, id := range t.OwnedBy(column) {
		if q := w.schema.SequenceByID(id); q != nil {
			text := func(n int64) string { return strconv.FormatInt(n, 10) }
			r["identity_start"], r["identity_increment"], r["identity_minimum"], r["identity_maximum"] = text(q.Start), text(q.Increment), text(q.Min), text(q.Max)
			r["identity_cycle"] = yesOrNo(q.Cycle)
		}
	}
	return r
}
