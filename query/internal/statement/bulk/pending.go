package bulk

import (
	"context"
	"sync"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/txn"
)

// Pending holds the loads of a transaction, which its COMMIT publishes. Most transactions with loads do nothing else: those of clients
// that begin one for each statement, and restores of a whole database. Before any other statement that names a table, the transaction
// itself writes the loaded rows. The zero value is empty.
type Pending struct {
	list     []*Load
	attached *NewTableLoad // the last one
}

// KeepNew keeps the load of a table that the transaction has created or truncated.
func (p *Pending) KeepNew(l *NewTableLoad) { l.earlier, p.attached = p.attached, l }

// AbandonNew undoes the last KeepNew, and removes the rows of its load unless they have become visible.
func (p *Pending) AbandonNew(ctx context.Context) {
	if l := p.attached; l != nil {
		l.Abandon(ctx)
		p.attached = l.earlier
	}
}

// IsEmpty reports whether there are no loads that the transaction does not see.
func (p *Pending) IsEmpty() bool { return len(p.list) == 0 }

// Find returns the load of a table, nil if there is none.
func (p *Pending) Find(t *catalog.Table) *Load {
	for _, l := range p.list {
		if l.target.QualifiedName() == t.QualifiedName() {
			return l
		}
	}
	return nil
}

// Keep waits for the writes of a load's statement, and keeps the load until the transaction ends.
func (p *Pending) Keep(l *Load) error {
	if err := l.Rows.Finish(); err != nil {
		return err
	}
	if p.Find(l.target) == nil {
		p.list = append(p.list, l)
	}
	return nil
}

// Publish makes the rows of all loads visible at once. If they cannot be published as they are, they remain for WriteIn. reads is the
// transaction if it has read tables, and otherwise nil.
func (p *Pending) Publish(ctx context.Context, reads *txn.Tx) error {
	for l := p.attached; l != nil; l = l.earlier {
		if err := l.prepareCommit(ctx); err != nil {
			return err
		}
	}
	if p.IsEmpty() {
		return nil
	}
	done, err := publishAll(ctx, p.list, reads)
	if done {
		p.list = nil
	}
	return err
}

// WriteIn copies the rows of the loads into the transaction, and discards the loads.
func (p *Pending) WriteIn(ctx context.Context, tx *txn.Tx) error {
	for !p.IsEmpty() {
		l := p.list[0]
		if err := l.copyInto(ctx, tx); err != nil {
			return err
		}
		p.list = p.list[1:]
		if err := l.Abandon(ctx); err != nil {
			return err
		}
	}
	return nil
}

// Abandon removes the rows of all loads that have not become visible. The transaction must have ended.
func (p *Pending) Abandon(ctx context.Context) {
	for p.attached != nil {
		p.AbandonNew(ctx)
	}
	if p.IsEmpty() {
		return
	}
	var work sync.WaitGroup
	for _, l := range p.list {
		work.Go(func() { _ = l.Abandon(ctx) }) // on failure, the rows are removed after loadAge
	}
	work.Wait()
	p.list = nil
}
