package mvcc

import (
	"github.com/tidwall/btree"

	"github.com/phantomdb/phantomdb/txn/id"
)

// A commitTable has the provisional transactions of a store. It is immutable once others can see it. Nil is the empty
// table. Its trees share their nodes with those of earlier tables, so a command costs the same however many transactions
// there are.
type commitTable struct {
	entries any // see entriesOf
}

type tableEntries struct{ all, open *btree.BTreeG[tableEntry] }

// entriesOf returns the trees of a table. The field hides their type from importers: see docs/contributing.md#build-time.
func entriesOf(t *commitTable) *tableEntries { return t.entries.(*tableEntries) }

// tableOf returns a table with these trees, in one allocation.
func tableOf(all, open *btree.BTreeG[tableEntry]) *commitTable {
	both := &struct {
		table   commitTable
		entries tableEntries
	}{entries: tableEntries{all, open}}
	both.table.entries = &both.entries
	return &both.table
}

// A tableEntry is an entry with its key, so that a search needs no memory.
type tableEntry struct {
	txn id.Key
	p   *Provisional
}

func newCommitTable() *commitTable {
	tree := func() *btree.BTreeG[tableEntry] {
		less := func(a, b tableEntry) bool { return a.txn.Compare(b.txn) < 0 }
		return btree.NewBTreeGOptions(less, btree.Options{NoLocks: true})
	}
	return tableOf(tree(), tree())
}

// get returns the entry of a transaction, nil if there is none.
func (t *commitTable) get(txn id.Key) *Provisional {
	if t == nil {
		return nil
	}
	e, _ := entriesOf(t).all.Get(tableEntry{txn: txn})
	return e.p
}

// each calls visit for each entry, until visit returns false.
func (t *commitTable) each(visit func(*Provisional) bool) {
	if t != nil {
		entriesOf(t).all.Scan(func(e tableEntry) bool { return visit(e.p) })
	}
}

// len returns the number of transactions in the table, 0 if t is nil.
func (t *commitTable) len() int {
	if t == nil {
		return 0
	}
	return entriesOf(t).all.Len()
}

// clone returns a copy that put and remove can change. Only the goroutine that applies commands may call it.
func (t *commitTable) clone() *commitTable {
	if t == nil {
		return newCommitTable()
	}
	return tableOf(entriesOf(t).all.Copy(), entriesOf(t).open.Copy())
}

// put adds the entry of a transaction, or replaces it.
func (t *commitTable) put(p *Provisional) {
	e := tableEntry{p.Txn.Key, p}
	if entriesOf(t).all.Set(e); p.Open() {
		entriesOf(t).open.Set(e)
	} else {
		entriesOf(t).open.Delete(e)
	}
}

// remove removes the entry of a transaction.
func (t *commitTable) remove(txn id.Key) {
	entriesOf(t).all.Delete(tableEntry{txn: txn})
	entriesOf(t).open.Delete(tableEntry{txn: txn})
}

// merge returns the union of two tables. It combines the entries of a transaction that is in both, as one of them
// may not know the outcome yet.
func (t *commitTable) merge(o *commitTable) *commitTable {
	if o == nil {
		return t
	}
	next := t.clone()
	o.each(func(p *Provisional) bool {
		if was := next.get(p.Txn.Key); was != nil {
			p = was.merge(p)
		}
		next.put(p)
		return true
	})
	return next
}

// withEarlier returns a table in which the entries of the dropped transactions are restored from an earlier table.
// It does not change t.
func (t *commitTable) withEarlier(earlier *commitTable, dropped []id.Key) *commitTable {
	if len(dropped) == 0 {
		return t
	}
	next := t.clone()
	for _, txn := range dropped {
		if p := earlier.get(txn); p != nil && next.get(txn) == nil {
			next.put(p)
		}
	}
	return next
}

// restrictTo returns the table restricted to the span [start, end). After a split both shards have the whole
// table, but each learns the outcome of a transaction only if that has versions in it.
func (t *commitTable) restrictTo(start, end string) *commitTable {
	next := newCommitTable()
	t.each(func(was *Provisional) bool {
		p := *was
		if p.Start = max(p.Start, start); end != "" {
			p.End = min(p.End, end)
		}
		if was.Start == was.End { // an entry without versions, which refuses late requests of the transaction
			next.put(was)
		} else if p.Start < p.End {
			next.put(&p)
		}
		return true
	})
	if next.len() == 0 {
		return nil
	}
	return next
}

// resolveTimestamp reports whether reader can see a version, and sets the timestamp of a provisional version to
// the commit timestamp of its transaction. The versions of an open transaction are visible only to itself, at its
// start timestamp.
func (t *commitTable) resolveTimestamp(key string, v *Version, reader id.Key) bool {
	if !v.provisional {
		return true
	}
	v.provisional = false
	p := t.get(v.Writer)
	switch {
	case p == nil || !p.covers(key): // the stored timestamp is valid
	case p.Status == Committed:
		v.TS = p.TS
	case p.Open() && v.Writer == reader:
		v.TS = reader.Start
	default:
		return false
	}
	return true
}
