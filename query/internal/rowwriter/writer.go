package rowwriter

import (
	"cmp"
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/binder"
	"github.com/phantomdb/phantomdb/query/internal/runner"
	"github.com/phantomdb/phantomdb/query/internal/sqlerror"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// ApplyChange writes the rows of an INSERT, UPDATE or DELETE with their index entries, and passes them to written.
func (w Writer) ApplyChange(ctx context.Context, tx *txn.Tx, c *binder.Change, rows *ChangedRows, written writtenFunc) error {
	if rows.More == nil && len(rows.Rows) == 1 && !c.Table.Computes() {
		MarkReferences(c, rows.Rows)
		if err := w.changeRow(ctx, tx, c, rows.Rows[0]); err != nil {
			return err
		}
		return written(c, rows.Rows)
	}
	if rows.More == nil {
		if err := tx.CheckWriteLimit(countWrites(c, rows.Rows)); err != nil { // fails early, before the rows are read again
			return err
		}
	}
	if !c.Old {
		return rows.EachChunk(func(chunk [][]value.Value) error { return w.insertRows(ctx, tx, c, chunk, written) })
	}
	if !c.New || c.KeepsKeys {
		return rows.EachDistinctChunk(c, func(chunk [][]value.Value) error {
			MarkReferences(c, chunk)
			kept, err := w.deleteOldRows(ctx, tx, c, chunk, true)
			if err != nil {
				return err
			}
			return w.putNewRows(ctx, tx, c, chunk, kept, written)
		})
	}
	// All deletions come before all writes, so that rows can swap keys.
	kept, n := map[int]LargeValues{}, 0 // by number of the row: most have no large values
	if err := rows.EachDistinctChunk(c, func(chunk [][]value.Value) error {
		list, err := w.deleteOldRows(ctx, tx, c, chunk, len(kept) < maxKeepingRows)
		for _, large := range list {
			n++
			if len(large) > 0 {
				kept[n] = large
			}
		}
		return err
	}); err != nil {
		return err
	}
	n = 0
	return rows.EachDistinctChunk(c, func(chunk [][]value.Value) error {
		list := make([]LargeValues, len(chunk))
		for i := range list {
			n++
			list[i] = kept[n]
		}
		return w.putNewRows(ctx, tx, c, chunk, list, written)
	})
}

// maxKeepingRows bounds the rows whose large values a statement remembers between its deletions and its writes. It writes those of later
// rows again.
const maxKeepingRows = 4096

// fewEntries is how many key-value pairs of a row need no allocation.
const fewEntries = 6

// changeRow is ApplyChange for one row of a table whose indexes compute nothing. It takes the same steps without the lists that
// many rows need.
func (w Writer) changeRow(ctx context.Context, tx *txn.Tx, c *binder.Change, changed []value.Value) (err error) {
	t, n := c.Table, len(c.Table.Columns)
	var old replacedRow
	var next []value.Value
	if c.Old {
		old.values, changed = changed[:n:n], changed[n:]
	}
	if c.New {
		next = changed[:n:n]
	}
	if c.Old {
		var kept [1]LargeValues
		if err := releaseLargeValues(ctx, tx, t, [][]value.Value{old.values}, [][]value.Value{next}, kept[:]); err != nil {
			return err
		}
		old.large = kept[0]
		if err = deleteOldRow(ctx, tx, t, old.values, next); err != nil || !c.New {
			return err
		}
	}
	var violation error
	if len(t.Checks) > 0 {
		_, violation = enforceChecks(ctx, tx, t, [][]value.Value{next})
	}
	if err := cmp.Or(CompleteRow(t, next, !c.Old, w.NewRowIDs(ctx, c, 1)), violation); err != nil {
		return describeCarried(ctx, tx, t, next, old.large, err)
	}
	var few [fewEntries]catalog.Entry
	list, err := w.appendEntries(few[:0], tx, t, next, old.large)
	if err != nil {
		return err
	}
	list = changedEntries(t, list, old.values, next)
	target, err := checkNewKeys(ctx, tx, t, appendUniqueKeys(nil, list))
	if err == nil {
		err = putEntries(ctx, target, t, list, next, old.values)
	}
	if err != nil {
		return err
	}
	return tx.Stream(ctx)
}

// appendUniqueKeys appends the keys of the entries that no other row may have.
func appendUniqueKeys(keys []string, list []catalog.Entry) []string {
	for i := range list {
		if list[i].Unique {
			keys = append(keys, list[i].Key)
		}
	}
	return keys
}

// deleteOldRows deletes the old versions of changed rows and their index entries, except for the keys that the new versions
// have too. For each row it returns the large values that the new version keeps, which are none without mayKeep.
func (w Writer) deleteOldRows(ctx context.Context, tx *txn.Tx, c *binder.Change, rows [][]value.Value, mayKeep bool) ([]LargeValues, error) {
	t, kept := c.Table, make([]LargeValues, len(rows))
	old, next := SplitVersions(c, rows)
	before, err := WithComputedOrNone(ctx, tx, t, old)
	if err != nil {
		return nil, err
	}
	after, err := WithComputedOrNone(ctx, tx, t, next)
	if err != nil {
		return nil, err
	}
	if !mayKeep {
		next = make([][]value.Value, len(rows))
	}
	if err := releaseLargeValues(ctx, tx, t, old, next, kept); err != nil {
		return nil, err
	}
	for i := range rows {
		if err = deleteOldRow(ctx, tx, t, before[i], after[i]); err != nil {
			return nil, err
		}
	}
	return kept, nil
}

// deleteOldRow deletes the keys of one row, apart from its large values. Its versions include the values that indexes compute; next is nil
// if it is deleted.
func deleteOldRow(ctx context.Context, tx *txn.Tx, t *catalog.Table, old, next []value.Value) (err error) {
	if err = removeRow(ctx, tx, t.Computed(), old, next); err == nil {
		err = deleteTokens(tx, t.Computed(), old, next)
	}
	if err != nil {
		return err
	}
	return tx.Stream(ctx)
}

// SplitVersions returns the old and the new versions of changed rows. Those that do not exist are nil.
func SplitVersions(c *binder.Change, rows [][]value.Value) (before, after [][]value.Value) {
	n := len(c.Table.Columns)
	before, after = make([][]value.Value, len(rows)), make([][]value.Value, len(rows))
	for i, row := range rows {
		if c.Old {
			before[i], row = row[:n:n], row[n:]
		}
		if c.New {
			after[i] = row[:n:n]
		}
	}
	return before, after
}

// insertRows writes new rows, and passes them to written.
func (w Writer) insertRows(ctx context.Context, tx *txn.Tx, c *binder.Change, rows [][]value.Value, written writtenFunc) error {
	next := rows
	if c.Returned > 0 {
		_, next = SplitVersions(c, rows)
	}
	if err := w.PutRows(ctx, tx, c.Table, next, true, w.NewRowIDs(ctx, c, len(next)), nil); err != nil {
		return err
	}
	return written(c, rows)
}

// putNewRows writes the new versions of changed rows, if they have any, and passes the rows to written.
func (w Writer) putNewRows(ctx context.Context, tx *txn.Tx, c *binder.Change, rows [][]value.Value, kept []LargeValues, written writtenFunc) error {
	if c.New {
		before, next := SplitVersions(c, rows)
		oldRow := func(i int) replacedRow { return replacedRow{before[i], kept[i]} }
		if err := w.PutRows(ctx, tx, c.Table, next, false, 0, oldRow); err != nil {
			return err
		}
	}
	return written(c, rows)
}

// A replacedRow is the row that an UPDATE replaces. values is nil if the row is new. large holds, by column, the large values that the
// new version keeps.
type replacedRow struct {
	values []value.Value
	large  LargeValues
}

// changedEntries filters list, the key-value pairs of the row values, in place. It keeps the row itself, and the
// index entries that other, the row's other version, does not have. other may be nil. If the primary key is
// unchanged, the row's own pair loses its Unique flag.
func changedEntries(t *catalog.Table, list []catalog.Entry, other, values []value.Value) []catalog.Entry {
	if other == nil || !SameColumns(t.Key, other, values) {
		return slices.DeleteFunc(list, func(e catalog.Entry) bool { return e.Key == "" })
	}
	list[0].Unique = false // the row keeps its own key
	left := list[:1]
	for i, e := range list[1:] {
		if e.Key != "" && !isEntryUnchanged(&t.Indexes[i], other, values) {
			left = append(left, e)
		}
	}
	return left
}

// isEntryUnchanged reports whether two versions of a row with the same primary key have the same entry in an index. It
// returns false while the index is being filled.
func isEntryUnchanged(x *catalog.Index, a, b []value.Value) bool {
	hasEntry := x.HasEntry(a)
	return !x.Filling && hasEntry == x.HasEntry(b) && (!hasEntry || SameColumns(x.Columns, a, b))
}

// SameColumns reports whether two rows have identical values in the given columns. It compares representations, not by SQL equality.
func SameColumns(columns []int, a, b []value.Value) bool {
	return !slices.ContainsFunc(columns, func(c int) bool { return a[c] != b[c] })
}

// countWrites estimates how many keys of rows and index entries a change writes or deletes.
func countWrites(c *binder.Change, rows [][]value.Value) (total int) {
	t, n := c.Table, len(c.Table.Columns)
	if !c.Old || !c.New {
		return len(rows) * (1 + len(t.Indexes))
	}
	for _, row := range rows {
		old, next := row[:n], row[n:2*n]
		if !SameColumns(t.Key, old, next) {
			total += 2 * (1 + len(t.Indexes))
			continue
		}
		total++
		for _, x := range t.Indexes {
			if x.Filling || !SameColumns(x.Inputs(), old, next) {
				total += 2
			}
		}
	}
	return total
}

// CompleteRow sets dropped columns to null and, if the row is fresh (inserted), its hidden row id to id. It returns
// an error for a null in a NOT NULL column.
func CompleteRow(t *catalog.Table, values []value.Value, fresh bool, id int64) error {
	for i := range t.Columns {
		c := &t.Columns[i]
		if c.Dropped() {
			values[i] = value.Value{}
			continue
		}
		if c.Hidden && fresh {
			values[i] = value.NewInt(value.Int8, id) // a duplicate is refused like any other
		}
		if c.NotNull && values[i].IsNull() {
			return sqlstate.Wrap(sqlstate.NotNullViolation, sqlerror.FailingRow(t, values), "null value in column %q of relation %q violates not-null constraint", c.Name, t.Name).
				On(t.QualifiedName(), c.Name, "")
		}
	}
	return nil
}

// NewRowIDs returns the first of n hidden row ids for the rows of a change, or 0 if they need none.
func (w Writer) NewRowIDs(ctx context.Context, c *binder.Change, n int) int64 {
	if c.Old || !slices.ContainsFunc(c.Table.Columns, func(c catalog.Column) bool { return c.Hidden && !c.Dropped() }) {
		return 0
	}
	return w.runner.ClientRowIDs(ctx, n)
}

// NumberRows sets the hidden row ids of new rows in a table without a primary key, consecutively from id on.
func NumberRows(t *catalog.Table, rows [][]value.Value, id int64) {
	for i, c := range t.Columns {
		if c.Hidden {
			for n, values := range rows {
				values[i] = value.NewInt(value.Int8, id+int64(n))
			}
		}
	}
}

// RowsPerWrite is how many rows are written at a time.
const RowsPerWrite = 4_000

// PutRows completes rows, checks their constraints and writes them. It checks the unique keys of all rows at once, so callers pass
// about RowsPerWrite rows. oldRow returns the row that a row replaces; it is nil if all rows are new. With fresh, the rows of a table
// without a primary key get consecutive IDs from id on, so that they form a dense key range, which shards write faster.
func (w Writer) PutRows(
	ctx context.Context, tx *txn.Tx, t *catalog.Table, rows [][]value.Value, fresh bool, id int64, oldRow func(i int) replacedRow,
) error {
	full, violation := PrepareRows(ctx, tx, t, rows)
	before, err := replacedRows(ctx, tx, t, len(rows), oldRow)
	if err != nil {
		return err
	}
	var bad error // the error of the first incomplete row; errors of the rows before it win
	var unique []string
	computed := t.Computed()
	entries := make([][]catalog.Entry, 0, len(rows))
	for i, values := range rows {
		if bad = CompleteRow(t, values, fresh, id+int64(i)); bad == nil && i == len(full) {
			bad = violation
		}
		if bad != nil {
			bad = describeCarried(ctx, tx, t, values, before[i].large, bad)
			break
		}
		if computed != t {
			copy(full[i], values[:len(t.Columns)]) // completed now
		}
		list, err := w.appendEntries(nil, tx, computed, full[i], before[i].large)
		if err == nil {
			err = tx.Stream(ctx) // sends pieces of large values early
		}
		if err != nil {
			return err
		}
		list = changedEntries(computed, list, before[i].values, full[i])
		unique, entries = appendUniqueKeys(unique, list), append(entries, list)
	}
	target, err := checkNewKeys(ctx, tx, t, unique)
	if err != nil {
		return err
	}
	for i, list := range entries {
		err := putEntries(ctx, target, computed, list, full[i], before[i].values)
		if err == nil {
			err = tx.Stream(ctx)
		}
		if err != nil {
			return err
		}
	}
	return bad
}

// replacedRows returns the old versions of n updated rows, with the values that indexes compute from them. oldRow returns the old
// version of a row; nil: the rows are new.
func replacedRows(ctx context.Context, tx *txn.Tx, t *catalog.Table, n int, oldRow func(i int) replacedRow) ([]replacedRow, error) {
	list := make([]replacedRow, n)
	if oldRow == nil {
		return list, nil
	}
	for i := range list {
		list[i] = oldRow(i)
	}
	if !t.Computes() {
		return list, nil
	}
	values := make([][]value.Value, n)
	for i := range list {
		values[i] = list[i].values
	}
	values, err := WithComputedOrNone(ctx, tx, t, values)
	if err != nil {
		return nil, err
	}
	for i := range list {
		list[i].values = values[i]
	}
	return list, nil
}

// PutRow writes a row with its index entries. old is nil, or the version that it replaces; entries that both have stay
// as they are. The table and the rows include the values that indexes compute: see WithComputed. kept is from ReleaseStoredValues.
func (w Writer) PutRow(ctx context.Context, s rowStore, t *catalog.Table, values, old []value.Value, kept LargeValues) error {
	var few [fewEntries]catalog.Entry
	list, err := w.appendEntries(few[:0], s, t, values, kept)
	if err == nil && old != nil {
		if err = removeRow(ctx, s, t, old, values); err == nil {
			err = deleteTokens(s, t, old, values)
		}
	}
	if err != nil {
		return err
	}
	return putEntries(ctx, s, t, changedEntries(t, list, old, values), values, old)
}

// putEntries stores the key-value pairs of a row, and its entries in inverted indexes. It fails if another row has a unique key. old
// is the version that the row replaces, and may be nil.
func putEntries(ctx context.Context, s rowStore, t *catalog.Table, list []catalog.Entry, values, old []value.Value) error {
	for _, e := range list {
		if e.Unique {
			_, found, err := s.Get(ctx, e.Key)
			if err != nil {
				return err
			}
			if found {
				err := sqlerror.UniqueViolation(t, cmp.Or(e.Name, t.KeyName()), t.Text(e.Columns, values))
				_, detail := sqlerror.RowDetailOf(err)
				detail.Taken = e.Key
				return err
			}
		}
		if err := s.Put(e.Key, e.Value); err != nil {
			return err
		}
	}
	return putTokens(s, t, values, old)
}

// removeRow deletes a row and its index entries, except those of inverted indexes: see deleteTokens. next is the new version of the
// row, nil if there is none: keys that both versions have stay, also that of the row itself. The table and the rows include the
// values that indexes compute: see WithComputed.
func removeRow(ctx context.Context, s rowStore, t *catalog.Table, values, next []value.Value) error {
	keeps := next != nil && SameColumns(t.Key, next, values)
	if keeps && !slices.ContainsFunc(t.Indexes, func(x catalog.Index) bool { return !isEntryUnchanged(&x, next, values) }) {
		return nil
	}
	var few [fewEntries]catalog.Entry
	list := changedEntries(t, appendEntriesWith(few[:0], t, values, nil), next, values)
	if keeps {
		list = list[1:]
	}
	for _, e := range list {
		if e.Unique && e.Filling { // another row may have this key, and must keep it
			b, found, err := s.Get(ctx, e.Key)
			if err != nil {
				return err
			}
			if found && string(b) != string(e.Value) {
				continue
			}
		}
		if err := s.Delete(e.Key); err != nil {
			return err
		}
	}
	return nil
}

// A Writer writes rows with their index entries and large values, in the cluster's format. It is safe for concurrent use.
type Writer struct{ runner *runner.Runner }

// New returns the writer of a node.
func New(r *runner.Runner) Writer { return Writer{r} }

// A writtenFunc receives the rows of a change, in chunks, when they are written.
type writtenFunc = func(c *binder.Change, rows [][]value.Value) error

// HasRow reports whether the transaction sees a row with exactly these values at a key.
func HasRow(ctx context.Context, tx *txn.Tx, t *catalog.Table, key string, values []value.Value) (bool, error) {
	data, found, err := tx.Get(ctx, key)
	if !found || err != nil {
		return false, err
	}
	values = withCarriedValues(t, values, readerOf(ctx, tx))
	stored, err := DecodeRow(ctx, tx, t, key, string(data))
	for i := 0; err == nil && i < len(stored); i++ {
		if stored[i] != values[i] && !t.Columns[i].Dropped() {
			return false, nil
		}
	}
	return err == nil, err
}
