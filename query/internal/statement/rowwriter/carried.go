package rowwriter

import (
	"context"
	"slices"
	"unicode/utf8"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/shortcut"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/inheritance"
	"github.com/phantomdb/phantomdb/query/internal/state/settings"
	"github.com/phantomdb/phantomdb/query/internal/state/sqlerror"
	"github.com/phantomdb/phantomdb/query/row"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// An UPDATE or DELETE does not read the attachments that it only carries from the old row to the new one, or deletes. Its rows have the
// references in their place. A short value can look the same, so only the stored row says which are: see ReleaseStoredValues.

// minCarriedBytes is the least limit of a type for which a statement expects attachments.
const minCarriedBytes = 2 << 10

// CarriedColumns returns the positions in the rows of a change that may have references, because no step of writing looks at their values.
func CarriedColumns(schema *catalog.Schema, c *binder.Change) (positions []int) {
	t := c.Table
	// Attachments move with their row's key. Triggers get whole rows, and so do the writers of a family's members.
	getsWholeRows := c.Merges != nil || len(t.Triggers) > 0 || binder.RoutedFamily(c) != nil
	if !c.Old || (c.New && !c.KeepsKeys) || getsWholeRows || !shortcut.CarriedValues.On() {
		return nil
	}
	for i := range t.Columns {
		if !canBeCarried(&t.Columns[i]) || slices.Contains(c.Sets, i) || isReadByWriter(schema, c, i) {
			continue
		}
		positions = append(positions, i)
		if c.New {
			positions = append(positions, len(t.Columns)+i)
		}
	}
	return positions
}

// isReadByWriter reports whether the writer of a change computes something from a column. This is the list of all that it computes. If one is
// missing here, its statement fails on a value.Reference: see MarkReferences.
func isReadByWriter(schema *catalog.Schema, c *binder.Change, column int) bool {
	t := c.Table
	switch {
	case slices.Contains(t.Key, column),
		slices.ContainsFunc(t.Indexes, func(x catalog.Index) bool { return slices.Contains(x.Inputs(), column) }),
		slices.ContainsFunc(t.ForeignKeys, func(k catalog.ForeignKey) bool { return slices.Contains(k.Columns, column) }):
		return true
	case !c.New: // the rest concerns new versions
		return false
	case binder.MayLeaveBounds(schema, t, c.Sets) && slices.Contains(inheritance.BoundColumns(schema, t), column):
		return true
	case len(t.Checks) == 0:
		return false
	}
	checks := checksOf(t, settings.TextStyle{})
	return checks.err != nil || slices.Contains(checks.Columns(), column)
}

// MarkReferences gives the kind value.Reference to the carried values of a change's rows that may be references. Vectors and fragments have
// only the kinds of columns, so the writer does this before it computes anything from the rows.
func MarkReferences(c *binder.Change, rows [][]value.Value) {
	if c.Rows == nil { // the actions of MERGE have no plan of their own
		return
	}
	for _, i := range plan.AllowedReferences(c.Rows) {
		for _, values := range rows {
			if looksCarried(values[i]) {
				values[i] = value.NewString(value.Reference, values[i].Text())
			}
		}
	}
}

// unmarkReferences undoes MarkReferences for a row that is about to be stored. It may have marked a short value.
func unmarkReferences(t *catalog.Table, values []value.Value) {
	for i := range values {
		if values[i].Kind() == value.Reference {
			values[i] = value.NewString(t.Columns[i].Type.Kind, values[i].Text())
		}
	}
}

func canBeCarried(c *catalog.Column) bool {
	switch c.Type.Kind {
	case value.Text:
		return !c.Dropped() && (c.Type.Size == 0 || int(c.Type.Size) >= minCarriedBytes/utf8.UTFMax)
	case value.Bytea, value.JSON, value.JSONB, value.Array, value.TSVector, value.HStore, value.XML:
		return !c.Dropped()
	}
	return false
}

// looksCarried reports whether a value has the form of a reference to an attachment.
func looksCarried(v value.Value) bool {
	return row.IsAttached(v.Text())
}

// A largeReader returns a large value of the row at a key.
type largeReader = func(key string, l row.Large) (string, error)

func readerOf(ctx context.Context, tx *txn.Tx) largeReader {
	return func(key string, l row.Large) (string, error) { return ReadLarge(ctx, tx, key, l) }
}

// checkCarried returns an error unless a stored row has the references among the values that were read from it. The writer would
// otherwise store them as values.
func checkCarried(t *catalog.Table, key string, stored []byte, values []value.Value) error {
	if !slices.ContainsFunc(values, looksCarried) {
		return nil
	}
	current := make([]value.Value, len(t.Columns))
	_ = t.Decode(key, string(stored), current) // after a failure they differ
	for i := range current {
		if looksCarried(values[i]) && current[i].Text() != values[i].Text() {
			return sqlstate.New(sqlstate.SerializationFailure, "could not serialize access due to concurrent update")
		}
	}
	return nil
}

// withCarriedValues returns a copy of a changed row with values in place of its references. What read does not find stays as it is.
func withCarriedValues(t *catalog.Table, values []value.Value, read largeReader) []value.Value {
	values = slices.Clone(values)
	unmarkReferences(t, values)
	for i, v := range values {
		if l, err := row.ParseLarge(v.Text()); err == nil && l.Attached {
			if text, err := read(t.RowKey(values), l); err == nil {
				values[i] = value.NewString(v.Kind(), text)
			}
		}
	}
	return values
}

// WithCarriedColumns returns copies of the rows of a change with the values of their CarriedColumns. A reference elsewhere is a fault, and
// stays.
func WithCarriedColumns(c *binder.Change, rows [][]value.Value, read largeReader) [][]value.Value {
	positions := plan.AllowedReferences(c.Rows)
	if len(positions) == 0 {
		return rows
	}
	copies := make([][]value.Value, len(rows))
	for i, values := range rows {
		copies[i] = slices.Clone(values)
		whole := withCarriedValues(c.Table, values, read)
		for _, p := range positions {
			copies[i][p] = whole[p]
		}
	}
	return copies
}

// describeCarried completes the detail of an error about a new row that keeps some large values of the old one.
func describeCarried(ctx context.Context, tx *txn.Tx, t *catalog.Table, values []value.Value, failure error) error {
	isCarried := func(v value.Value) bool { return v.Kind() == value.Reference }
	if _, detail := sqlerror.RowDetailOf(failure); detail != nil && detail.Cells != nil && slices.ContainsFunc(values, isCarried) {
		detail.Cells = sqlerror.FailingRow(t, withCarriedValues(t, values, readerOf(ctx, tx))).Cells
	}
	return failure
}
