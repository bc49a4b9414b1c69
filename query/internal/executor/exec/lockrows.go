package exec

import (
	"context"
	"maps"
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/row"
	"github.com/phantomdb/phantomdb/query/value"
)

// A lockingSource is a Source with a transaction. With any other Source, a plan.LockRows finds all rows free.
//
// keys has a list for each lock, with the storage key of each row. That is empty if the row has none in the lock's table.
type lockingSource interface {
	// LockRows locks all rows. It may change keys.
	LockRows(ctx context.Context, locks []plan.Lock, keys [][]string) error
	// LockFreeRows locks the first wanted rows that SKIP LOCKED does not skip, and returns their positions.
	LockFreeRows(ctx context.Context, locks []plan.Lock, keys [][]string, wanted int) ([]int32, error)
	// ReadUnvalidated calls fn, whose reads do not conflict with other transactions.
	ReadUnvalidated(fn func() error) error

	// ReadFor names the scan for which the next rows are read. The source may lock those that it reads by their keys: see plan.ScanLock.
	ReadFor(scan *plan.Scan)
	// LocksScan reports whether it does so for all rows of a scan.
	LocksScan(scan *plan.Scan) bool
	// WithoutLocks returns a source of the same rows that does so for no scan.
	WithoutLocks() Source
}

const (
	// allRows is the number of rows that a LockRows without a limit wants. Spare rows can be added to it.
	allRows = 1 << 61
	// lockBytes is the memory of a row lock, in the transaction and at the leaseholder together.
	lockBytes = 512
)

// wantedRows returns how many rows a limit takes from its input.
func wantedRows(skip, count int64) int64 { return min(min(skip, allRows)+min(count, allRows), allRows) }

// moreSpareRows returns how many more rows than it wants SKIP LOCKED tries next, after some spare rows were not enough.
func moreSpareRows(spare int64) int64 { return min(max(4*spare, 16), allRows) }

// appendLockKeys appends the storage keys of one row to the list of each lock. key returns the value of one of r.Keys.
func appendLockKeys(lists [][]string, r *plan.LockRows, key func(i int) value.Value) {
	for i := range r.Locks {
		l := &r.Locks[i]
		var few [32]value.Value
		values, hasRow := slices.Grow(few[:0], len(l.Table.Columns))[:len(l.Table.Columns)], true
		for part, column := range l.Table.Key {
			values[column] = key(l.Key[part])
			hasRow = hasRow && !values[column].IsNull()
		}
		stored := ""
		if hasRow {
			stored = l.Table.RowKey(values)
		}
		lists[i] = append(lists[i], stored)
	}
}

// triedRows lets a LockRows that reads its input again pass the rows of the earlier reads. Their positions cannot tell them, because rows
// that tie in the order can change places. The zero value has no rows.
type triedRows struct {
	all     map[string]int // how often each row has occurred
	pending map[string]int // the part of all that the current read has not returned yet
}

func (t *triedRows) add(values []value.Value) {
	if t.all == nil {
		t.all = map[string]int{}
	}
	t.all[string(row.Append(nil, values))]++
}

func (t *triedRows) beginRead() { t.pending = maps.Clone(t.all) }

// isRepeated reports whether an earlier read has returned the next row of the current one.
func (t *triedRows) isRepeated(values []value.Value) bool {
	key := string(row.Append(nil, values))
	t.pending[key]--
	return t.pending[key] >= 0
}

// A lockOp is a compiled plan.LockRows.
type lockOp struct {
	*plan.LockRows
	in          operator // nil with Rereads
	program     *Program // of the input, with Rereads
	layout      layout
	keyColumns  []int
	bounds      limitBounds // of the limit above; may be nil
	skips       bool
	atFetch     bool // it locks the rows that the client of a Stream waits for
	reportIndex int
}

// lockRows compiles an operator that locks rows. bounds may be nil.
func (c *compiler) lockRows(l *plan.LockRows, bounds limitBounds, need needs) (_ operator, _ layout, err error) {
	o := &lockOp{LockRows: l, bounds: bounds, skips: plan.HasSkipLocked(l.Locks), atFetch: c.stream != nil, reportIndex: len(c.rels) - 1}
	need = need.with(l.Keys...)
	if l.Rereads {
		o.layout.ids = neededOutputs(l, need)
		if o.program, err = c.nested(l.Input, o.layout.ids); err == nil {
			o.layout.kinds = o.program.kinds
		}
	} else {
		o.in, o.layout, err = c.rel(l.Input, need)
	}
	o.keyColumns = make([]int, len(l.Keys))
	for i := 0; err == nil && i < len(l.Keys); i++ {
		o.keyColumns[i], err = o.layout.find(l.Keys[i].ID)
	}
	return func(r *run) cursor { return lazyCursor(func() (cursor, error) { return o.begin(r) }) }, o.layout, err
}

// begin returns the rows of one run.
func (o *lockOp) begin(r *run) (cursor, error) {
	wanted := int64(allRows)
	if o.bounds != nil {
		skip, count, err := o.bounds(r)
		if err != nil {
			return nil, err
		}
		wanted = wantedRows(skip, count)
	}
	source, locks := r.input.Source.(lockingSource)
	switch input := o.read(r, wanted); {
	case !locks:
		return input, nil
	case o.Drained && !o.skips:
		return o.lockAll(r, source, input, wanted)
	default:
		it := &lockIter{lockOp: o, r: r, source: source, wanted: wanted, input: input, size: wanted, store: newColumnStore(&o.layout), locked: emptyCursor}
		return it.next, nil
	}
}

// read starts the input. With Rereads it returns only the first size rows.
func (o *lockOp) read(r *run, size int64) cursor {
	if !o.Rereads {
		return o.in(r)
	}
	in := *r.input
	in.Params, in.given = append(slices.Clip(in.Params[:len(in.Params)-int(in.given)]), value.NewInt(value.Int8, size)), 0
	return r.beginNested(o.program, &in)
}

// appendKeys appends the storage keys of some rows to the list of each lock.
func (o *lockOp) appendKeys(keys [][]string, columns []*batch.Vector, rows []int32) {
	for _, at := range rows {
		appendLockKeys(keys, o.LockRows, func(i int) value.Value { return columns[o.keyColumns[i]].Value(int(at)) })
	}
}

// lockAll reads the wanted rows, and locks them in one step. So two statements without ORDER BY can lock in the same order, and a
// statement that must start again knows all its rows.
func (o *lockOp) lockAll(r *run, source lockingSource, input cursor, wanted int64) (cursor, error) {
	rows, keys := newWorkingRows(r, &o.layout, o.reportIndex), make([][]string, len(o.Locks))
	var held int64
	first := batch.Batch{Some: true}
	err := rows.addAll(func() (*batch.Batch, error) {
		if rows.rows == wanted {
			return nil, nil
		}
		b, err := input()
		if b == nil || err != nil {
			return nil, err
		}
		first.Rows, first.Columns, first.Pick = b.Rows, b.Columns, b.SelectedRows()[:min(int64(b.Len()), wanted-rows.rows)]
		o.appendKeys(keys, b.Columns, first.Pick)
		return &first, r.hold(&held, int64(len(keys[0]))*lockBytes)
	})
	if err == nil {
		err = source.LockRows(r.ctx, o.Locks, keys)
	}
	if err != nil {
		return nil, err
	}
	return rows.releaseAtEnd(rows.cursor()), r.hold(&held, 0)
}

// A lockIter is a run of a lockOp that locks its rows in several steps: it skips some, or its consumer may stop after any.
type lockIter struct {
	*lockOp
	r      *run
	source lockingSource
	wanted int64 // further rows
	spare  int64 // how many more it tries at once

	input      cursor // nil after its last row
	size, rows int64  // with Rereads: how many rows the current read has asked for, and has returned
	tried      triedRows

	store      *columnStore
	candidates []int32 // the rows of store that it has not tried yet
	locked     cursor  // the rows of the last step
}

func (it *lockIter) next() (*batch.Batch, error) {
	for {
		if b, err := it.locked(); b != nil || err != nil || it.wanted == 0 {
			return b, err
		}
		it.locked = emptyCursor
		var err error
		switch {
		case len(it.candidates) > 0:
			err = it.lockCandidates()
		case it.input == nil && (!it.Rereads || it.rows < it.size):
			return nil, nil
		case it.skips: // other workers change the rows that it passes
			err = it.source.ReadUnvalidated(it.readCandidates)
		default:
			err = it.readCandidates()
		}
		if err != nil {
			return nil, err
		}
	}
}

// readCandidates replaces the rows of the store, which have all been tried. It pulls no batch that the wanted rows can do without,
// because the input may have effects.
func (it *lockIter) readCandidates() error {
	for i := 0; it.Rereads && i < it.store.rows; i++ {
		it.tried.add(rowValues(it.store.columns, int32(i)))
	}
	it.store.clear()
	if it.input == nil {
		it.size, it.rows = it.size+it.spare, 0
		it.input = it.read(it.r, it.size)
		it.tried.beginRead()
	}
	enough := min(it.wanted, batch.Size)
	if it.Rereads && it.skips {
		enough = batch.Size
	} else if !it.Drained {
		enough = 1
	}
	for it.input != nil && int64(it.store.rows) < enough && it.store.bytes < batchBytes {
		b, err := it.input()
		if err != nil {
			return err
		}
		if b == nil {
			it.input = nil
			break
		}
		rows := b.SelectedRows()
		it.rows += int64(len(rows))
		if it.tried.pending != nil {
			rows = slices.DeleteFunc(slices.Clone(rows), func(at int32) bool { return it.tried.isRepeated(rowValues(b.Columns, at)) })
		}
		it.store.append(b.Columns, rows)
	}
	it.candidates = rowIndexes(it.store.rows)
	return nil
}

// lockCandidates tries the next candidates in one step, and sets it.locked.
func (it *lockIter) lockCandidates() (err error) {
	wanted := int64(1)
	if it.atFetch {
		wanted = it.r.input.stream.demand
	} else if it.Drained {
		wanted = it.wanted
	}
	tried := int(min(wanted+it.spare, int64(len(it.candidates))))
	rows, keys := it.candidates[:tried], make([][]string, len(it.Locks))
	it.appendKeys(keys, it.store.columns, rows)
	if it.skips {
		var free []int32
		free, err = it.source.LockFreeRows(it.r.ctx, it.Locks, keys, int(min(wanted, int64(tried))))
		if int64(len(free)) == wanted {
			tried = int(free[wanted-1]) + 1 // the spare rows remain candidates
		}
		for i, at := range free {
			free[i] = rows[at]
		}
		rows = free
	} else {
		err = it.source.LockRows(it.r.ctx, it.Locks, keys)
	}
	it.candidates = it.candidates[tried:]
	if len(rows) < tried {
		it.spare = moreSpareRows(it.spare)
	}
	it.wanted -= int64(len(rows))
	it.locked = it.store.cursorOf(&it.layout, rows, len(it.layout.ids))
	return err
}
