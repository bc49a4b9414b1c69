package rowwriter

import (
	"context"
	"iter"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/executor/exec"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/state/sqlerror"
	"github.com/phantomdb/phantomdb/query/internal/statement/plexec"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// Expression indexes and partial indexes need values that are not stored with the row. They are computed for many rows at a time
// before the index entries are built. The functions below return rows with these values after their columns, for
// catalog.Table.Computed. Tables without such indexes skip all this.

// A compiledIndexes computes the expressions and predicates of a table's indexes.
type compiledIndexes struct {
	program *exec.RowExpressions
	calls   exec.Caller
	count   int // the number of computed values
	err     error
}

// compileIndexes compiles the expressions and predicates of a table's indexes. An error is part of the result.
func compileIndexes(t *catalog.Table) *compiledIndexes {
	c := &compiledIndexes{calls: plexec.CallsOf(t)}
	bound, err := binder.BindIndexExpressions(t)
	if c.err = err; err == nil {
		c.count = len(bound.List)
		c.program, c.err = exec.CompileRowExpressions(bound.Guarded(t), bound.Columns, bound.Types)
	}
	return c
}

// WithComputed returns new rows of a table with the computed columns of its indexes, for t.Computed(). If that fails for a
// row, it returns the rows before it, and the error.
func WithComputed(ctx context.Context, tx *txn.Tx, t *catalog.Table, rows [][]value.Value) ([][]value.Value, error) {
	if !t.Computes() || len(rows) == 0 {
		return rows, nil
	}
	c := t.Derive("indexes", func() any { return compileIndexes(t) }).(*compiledIndexes) //nolint:forcetypeassert // see the function
	if c.err != nil {
		return nil, c.err
	}
	in := exec.Input{Now: value.NewTimestamp(tx.Time().UnixMicro()), Bucket: -1, Calls: c.calls}
	list := RowsWithCapacity(t, rows, c.count)
	err := c.program.Eval(ctx, &in, rows, list)
	if err == nil {
		return list, nil
	}
	list = RowsWithCapacity(t, rows, c.count)
	for i := range rows { // finds the row that causes the error
		if err := c.program.Eval(ctx, &in, rows[i:i+1], list[i:i+1]); err != nil {
			return list[:i], err
		}
	}
	return nil, err
}

// RowsWithCapacity returns copies of rows to which values can be appended.
func RowsWithCapacity(t *catalog.Table, rows [][]value.Value, spare int) [][]value.Value {
	n := len(t.Columns)
	buffer := make([]value.Value, 0, len(rows)*(n+spare))
	list := make([][]value.Value, len(rows))
	for i, values := range rows {
		start := i * (n + spare)
		list[i] = append(buffer[start:start:start+n+spare], values[:n]...)
	}
	return list
}

// WithComputedOrNone returns rows with the computed columns of their indexes, like WithComputed, but an index that
// cannot be computed for a row gets no entry and causes no error. Such a row is older than the index, whose backfill
// is going to fail, or is refused when it is written. Nil rows stay nil.
func WithComputedOrNone(ctx context.Context, tx *txn.Tx, t *catalog.Table, rows [][]value.Value) ([][]value.Value, error) {
	if !t.Computes() {
		return rows, nil
	}
	present := slices.DeleteFunc(slices.Clone(rows), func(values []value.Value) bool { return values == nil })
	list, err := WithComputed(ctx, tx, t, present)
	if err != nil {
		list = make([][]value.Value, len(present))
		for i := range present {
			if list[i], err = withComputableIndexes(ctx, tx, t, present[i]); err != nil {
				return nil, err
			}
		}
	}
	if len(present) == len(rows) {
		return list, nil
	}
	out := make([][]value.Value, len(rows))
	for i, values := range rows {
		if values != nil {
			out[i], list = list[0], list[1:]
		}
	}
	return out, nil
}

// withComputableIndexes computes each index of a row by itself, and leaves out those that fail.
func withComputableIndexes(ctx context.Context, tx *txn.Tx, t *catalog.Table, values []value.Value) ([]value.Value, error) {
	out := slices.Clone(values[:len(t.Columns)])
	for _, x := range t.Indexes {
		if !x.Computes() {
			continue
		}
		narrowed := t.Copy()
		narrowed.Indexes = []catalog.Index{x}
		list, err := WithComputed(ctx, tx, narrowed, [][]value.Value{values})
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		if err != nil {
			out = append(out, make([]value.Value, len(x.Expressions)+1)...) // a null condition: no entry
			continue
		}
		out = append(out, list[0][len(t.Columns):]...)
	}
	return out, nil
}

// An IndexedRow is a row of a table with its entry in one index.
type IndexedRow struct {
	catalog.Entry // its key is empty if the row has no entry, or if the index is inverted
	table         *catalog.Table
	index         *catalog.Index
	values        []value.Value
}

// TokenEntries returns the entries of the row if the index is inverted, and none otherwise.
func (r *IndexedRow) TokenEntries() iter.Seq2[string, []byte] {
	return r.table.TokenEntries(r.index, r.values, nil)
}

// Describe returns the key of the entry for an error's detail.
func (r *IndexedRow) Describe() string { return r.table.Text(r.Columns, r.values) }

// IndexEntriesOf returns the entries of stored rows in one index.
func IndexEntriesOf(ctx context.Context, tx *txn.Tx, t *catalog.Table, x catalog.Index, rows []txn.Row) ([]IndexedRow, error) {
	values, inputs := make([][]value.Value, len(rows)), x.Inputs()
	n := len(t.Columns)
	all := make([]value.Value, len(rows)*n)
	for i, r := range rows {
		var err error
		if values[i], err = decodeRowInto(ctx, tx, t, r.Key, string(r.Value), all[i*n:][:n:n], inputs); err != nil {
			return nil, err
		}
	}
	return indexRows(ctx, tx, t, x, values)
}

// indexRows is IndexEntriesOf for decoded rows.
func indexRows(ctx context.Context, tx *txn.Tx, t *catalog.Table, x catalog.Index, rows [][]value.Value) ([]IndexedRow, error) {
	if t.Computes() { // the other indexes cost time, and can fail
		t = t.Copy()
		t.Indexes = []catalog.Index{x}
	}
	values, err := WithComputed(ctx, tx, t, rows)
	if err != nil {
		return nil, err
	}
	computed, list := t.Computed(), make([]IndexedRow, len(rows))
	index := computed.IndexByID(x.ID)
	for i := range rows {
		list[i] = IndexedRow{computed.IndexEntry(index, values[i]), computed, index, values[i]}
	}
	return list, nil
}

// EachIndexEntry calls visit for the key-value pairs of stored rows in one index.
func EachIndexEntry(ctx context.Context, tx *txn.Tx, t *catalog.Table, x catalog.Index, rows []txn.Row, visit func(key string, data []byte)) error {
	if !x.Computes() { // needs no batch, and so only the memory of one row
		values, inputs := make([]value.Value, len(t.Columns)), x.Inputs()
		for _, r := range rows {
			if _, err := decodeRowInto(ctx, tx, t, r.Key, string(r.Value), values, inputs); err != nil {
				return err
			}
			e := t.IndexEntry(&x, values)
			visit(e.Key, e.Value)
		}
		return nil
	}
	list, err := IndexEntriesOf(ctx, tx, t, x, rows)
	visitEntries(list, visit)
	return err
}

// EntryColumns returns the columns from which the entries of an index are computed.
func EntryColumns(t *catalog.Table, x catalog.Index) []int {
	return slices.Concat(x.Inputs(), t.Key, t.Shard)
}

// EachEntryOfValues is EachIndexEntry for decoded rows, which need only have the EntryColumns.
func EachEntryOfValues(ctx context.Context, tx *txn.Tx, t *catalog.Table, x catalog.Index, rows [][]value.Value, visit func(key string, data []byte)) error {
	if x.Computes() {
		list, err := indexRows(ctx, tx, t, x, rows)
		visitEntries(list, visit)
		return err
	}
	for _, values := range rows {
		e := t.IndexEntry(&x, values)
		visit(e.Key, e.Value)
	}
	return nil
}

// visitEntries calls visit for the key-value pairs of rows.
func visitEntries(list []IndexedRow, visit func(key string, data []byte)) {
	for i := range list {
		if e := &list[i]; e.Key != "" {
			visit(e.Key, e.Value)
			continue
		}
		for token, data := range list[i].TokenEntries() {
			visit(token, data)
		}
	}
}

// AddEntries writes those entries of stored rows in index x whose keys are in onlyKeys: a writer has added any other. It fails at a
// duplicate in a unique index, and with ErrEntryLocked.
func AddEntries(ctx context.Context, tx *txn.Tx, t *catalog.Table, x catalog.Index, rows []txn.Row, onlyKeys map[string]bool) error {
	list, err := IndexEntriesOf(ctx, tx, t, x, rows)
	if err != nil {
		return err
	}
	if x.Inverted() {
		return addTokens(ctx, tx, list, onlyKeys)
	}
	list = slices.DeleteFunc(list, func(r IndexedRow) bool { return !onlyKeys[r.Key] })
	var keys, unique []string
	for _, e := range list {
		keys = append(keys, e.Key)
		if e.Unique {
			unique = append(unique, e.Key)
		}
	}
	if err := lockUnlessHeld(ctx, tx, keys); err != nil {
		return err
	}
	if err := tx.PrefetchAbsent(ctx, unique); err != nil {
		return err
	}
	for _, e := range list {
		if e.Unique {
			b, found, err := tx.Get(ctx, e.Key)
			if err != nil {
				return err
			}
			if found && string(b) != string(e.Value) {
				return sqlerror.DuplicatedKey(t, x.Name, e.Describe())
			}
		}
		if err := tx.Put(e.Key, e.Entry.Value); err != nil {
			return err
		}
	}
	return nil
}
