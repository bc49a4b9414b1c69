package query

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/state/lockwait"
	"github.com/phantomdb/phantomdb/query/internal/state/sqlerror"
	"github.com/phantomdb/phantomdb/query/internal/state/syntax"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowwriter"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// EXCLUDE and deferrable UNIQUE constraints are enforced by a search after the rows are written. Writes are buffered, so a search misses
// the rows of open transactions. Therefore a writer first locks and writes the catalog.Table.ExclusionKey of each row:
//
//   - At READ COMMITTED it then takes a new snapshot, which has the rows of all earlier holders.
//   - At the other levels the lock moves the snapshot past the key's last write, or aborts the transaction.
//
// Any later writer of a conflicting row waits for the lock. So the commit need not validate the search, and writers of rows that differ
// in a column with the operator = never conflict. A writer also locks the keys of the rows that it removes, so that no search finds these.

// A conflictCheck holds the rows of a table that may conflict with others under one constraint.
type conflictCheck struct {
	table *catalog.Table
	index *catalog.Index
	rows  [][]value.Value
	// narrowAt is the number of rows at which those without a conflict are removed, which bounds the memory of a large statement.
	narrowAt   int
	isProposed bool // the rows are not stored, so one with the same primary key is another
	isRemoved  bool // the rows are old versions, which only need their locks
}

func (c *conflictCheck) timing() checkTiming {
	key := constraintKey{table: system.TableOID(c.table), id: c.index.ID}
	return checkTiming{key, c.index.Exclusion().Deferrable && !c.isRemoved, c.index.Exclusion().Deferred}
}

func (c *conflictCheck) isForRowsOf(t *catalog.Table) bool { return sameRelation(c.table, t) }
func (c *conflictCheck) involves(t *catalog.Table) bool    { return c.isForRowsOf(t) }

// addConflictChecks queues the versions of a row for the constraints whose columns it has changed. Either may be nil.
func (f *foreignKeys) addConflictChecks(ctx context.Context, t *catalog.Table, old, next []value.Value) (err error) {
	for i := 0; err == nil && i < len(t.Indexes); i++ {
		x := &t.Indexes[i]
		// A row is found again by its primary key, so a new one counts too.
		if x.Exclusion() == nil || (old != nil && next != nil && rowwriter.SameColumns(x.Inputs(), old, next) && binder.RowAddress(t, old) == binder.RowAddress(t, next)) {
			continue
		}
		if old != nil {
			err = f.conflictCheckOf(t, x, true).add(ctx, f, old)
		}
		if next != nil && err == nil {
			err = f.conflictCheckOf(t, x, false).add(ctx, f, next)
		}
	}
	return err
}

func (c *conflictCheck) add(ctx context.Context, f *foreignKeys, row []value.Value) error {
	c.rows = append(c.rows, slices.Clone(row))
	if len(c.rows) < c.narrowAt {
		return nil
	}
	found, err := c.search(ctx, f, c.rows)
	c.rows, c.narrowAt = nil, max(maxPendingKeys, 2*len(found))
	for _, s := range found {
		c.rows = append(c.rows, s.row)
	}
	return err
}

func (f *foreignKeys) conflictCheckOf(t *catalog.Table, x *catalog.Index, isRemoved bool) *conflictCheck {
	for _, pending := range f.deferred {
		if c, ok := pending.(*conflictCheck); ok && c.index == x && c.isRemoved == isRemoved {
			return c
		}
	}
	c := &conflictCheck{table: t, index: x, narrowAt: maxPendingKeys, isRemoved: isRemoved}
	f.deferred = append(f.deferred, c)
	return c
}

// A suspect is a row with the parts of its key in the constraint's index.
type suspect struct{ row, parts []value.Value }

// run returns an error if a row conflicts with another. One that has changed meanwhile has a check of its own, if it needs one.
func (c *conflictCheck) run(ctx context.Context, f *foreignKeys) error {
	if t := otherVersion(f.schema, c.table); t != nil && t != c.table { // the search must use its present names
		c = new(*c)
		c.table, c.index = t, t.IndexByID(c.index.ID)
		if c.index == nil {
			return nil
		}
	}
	found, err := c.search(ctx, f, c.rows)
	for _, s := range found {
		key := c.table.RowKey(s.row)
		data, exists, err := f.tx.Get(ctx, key)
		var current []value.Value
		if exists && err == nil {
			current, err = rowwriter.DecodeRow(ctx, f.tx, c.table, key, string(data))
		}
		if err != nil {
			return err
		}
		differs := func(i int) bool {
			return current[i].IsNull() != s.row[i].IsNull() || value.Compare(current[i], s.row[i]) != 0
		}
		if exists && !slices.ContainsFunc(c.index.Inputs(), differs) && binder.RowAddress(c.table, current) == binder.RowAddress(c.table, s.row) {
			t := c.table.Computed()
			columns := t.IndexByID(c.index.ID).Columns
			return sqlerror.Conflict(c.table, c.index, t.Text(columns, spreadColumns(t, columns, s.parts)), f.validates)
		}
	}
	return err
}

// search returns those of some rows that conflict with another row.
func (c *conflictCheck) search(ctx context.Context, f *foreignKeys, rows [][]value.Value) (found []suspect, err error) {
	full, err := rowwriter.WithComputed(ctx, f.tx, c.table, rows)
	var list []suspect
	x := c.table.Computed().IndexByID(c.index.ID)
	for i, values := range full {
		if parts := pickColumns(values, x.Columns); x.HasEntry(values) && (x.NullsNotDistinct || !slices.ContainsFunc(parts, value.Value.IsNull)) {
			list = append(list, suspect{rows[i], parts})
		}
	}
	if err != nil || list == nil {
		return nil, err
	}
	read := func() (err error) {
		found, err = c.query(ctx, f, list)
		return err
	}
	readLatest := func() error {
		if err := c.excludeWriters(ctx, f, list); err != nil || c.isRemoved {
			return err
		}
		return f.tx.ReadUnvalidated(read)
	}
	switch {
	case f.validates: // under the lock of the table
		err = read()
	case f.tx.PerStatement(): // the statement may go on at its own snapshot
		err = f.tx.Nest(readLatest)
	default:
		err = readLatest()
	}
	return found, err
}

// excludeWriters keeps other transactions from committing a row that conflicts with one of list, and sees those that they have committed.
func (c *conflictCheck) excludeWriters(ctx context.Context, f *foreignKeys, list []suspect) (err error) {
	keys := make([]string, len(list))
	for i, s := range list {
		keys[i] = c.table.ExclusionKey(c.index, s.parts)
	}
	slices.Sort(keys)
	keys = slices.Compact(keys)
	if f.tx.Locks()+len(keys) <= maxKeyShares { // beyond that the writes conflict instead
		err = lockwait.LockAll(ctx, f.tx, keys, lock.Exclusive)
	}
	if err == nil {
		err = f.tx.NextSnapshot(ctx)
	}
	for i := 0; err == nil && i < len(keys); i++ {
		err = f.tx.Delete(keys[i])
	}
	return err
}

// query is search without the locks. Like a keyStatement it pads the list, so that few plans are needed.
func (c *conflictCheck) query(ctx context.Context, f *foreignKeys, list []suspect) (found []suspect, err error) {
	maxRows := 256
	if c.index.Inverted() { // the join compares each row with all that the batch has found
		maxRows = 8
	}
	t := c.table.Computed()
	for chunk := range slices.Chunk(list, maxRows) {
		s := &keyStatement{f: f, table: c.table, excluded: true}
		for i := range keysPerStatement[slices.IndexFunc(keysPerStatement, func(n int) bool { return n >= len(chunk) })] {
			var address value.Value
			parts := make([]value.Value, len(c.index.Columns))
			if i < len(chunk) {
				address, parts = binder.RowAddress(c.table, chunk[i].row), chunk[i].parts
			}
			if i < len(chunk) && c.isProposed {
				address = value.NewText("")
			}
			params := []string{strconv.Itoa(i), s.addParameter(value.Type{Kind: value.Text}, address)}
			for j, column := range t.IndexByID(c.index.ID).Columns {
				params = append(params, s.addParameter(t.Columns[column].Type, parts[j]))
			}
			s.rows = append(s.rows, "("+strings.Join(params, ", ")+")")
		}
		r, err := s.run(ctx, c.sql(s.rows))
		if err != nil {
			return nil, err
		}
		for _, row := range r.Rows {
			found = append(found, chunk[row[0].Int()])
		}
	}
	return found, nil
}

// sql returns the query for the numbers of the conflicting rows of a VALUES list, which has a number, an address and the parts of a key.
func (c *conflictCheck) sql(rows []string) string {
	x := c.index
	conds := []string{cmp.Or(x.Condition, "true")}
	for i, column := range x.Columns {
		part, operator := "", x.Exclusion().Operators[i]
		if column < 0 {
			part = x.Expressions[-column-1].Text
		} else {
			part = syntax.QuoteName(c.table.Columns[column].Name)
		}
		if x.NullsNotDistinct {
			operator = "is not distinct from"
		}
		conds = append(conds, fmt.Sprintf("(%s) %s %s.column%d", part, operator, keysAlias, i+3))
	}
	conds = append(conds, "ctid::text <> "+keysAlias+".column2")
	return fmt.Sprintf("select column1 from (values %s) %s where exists (select from only %s where (%s)) order by 1",
		strings.Join(rows, ", "), keysAlias, syntax.QuotedTable(c.table), strings.Join(conds, ") and ("))
}

// isExcluded reports whether an EXCLUDE constraint among the arbiters forbids a proposed row.
func (u *upsert) isExcluded(ctx context.Context, row []value.Value) (bool, error) {
	t := u.w.change.Table
	for _, x := range binder.SearchedArbiters(u.p.change.Conflict, t) {
		if err := u.flush(ctx, false); err != nil { // the search must find the statement's earlier rows
			return false, err
		}
		c := conflictCheck{table: t, index: x, isProposed: true}
		if found, err := c.search(ctx, u.w.events.foreign, [][]value.Value{row}); found != nil || err != nil {
			return true, err
		}
	}
	return false, nil
}
