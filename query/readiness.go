package query

import (
	"context"
	"fmt"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/txn"
)

// Ready returns nil if the node can run statements, and otherwise the reason: an error of package sqlstate, unless
// ctx has ended. It reads a row of the catalog from the leaseholder, as every statement depends on that: so the clocks
// agree, a majority is up, and this node reaches it. Some seconds after a majority was lost, it fails at once.
func (e *Engine) Ready(ctx context.Context) error {
	if err := e.n.Available(catalog.Home); err != nil {
		return asSQL(err)
	}
	if _, ok := e.n.Locate(catalog.Home); !ok {
		return nil // the cluster has no tables yet
	}
	err := e.c.Run(ctx, txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) error {
		_, _, err := tx.Get(ctx, catalog.Home)
		return err
	})
	if err != nil && ctx.Err() != nil {
		return fmt.Errorf("query: the catalog is not read in time: %w", err)
	}
	return asSQL(err)
}
