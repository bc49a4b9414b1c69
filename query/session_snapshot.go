package query

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/state/settings"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// An exported snapshot is a timestamp, so each node can import it. A transaction at a given timestamp is read-only.

// snapshotOption is the name of an imported snapshot among the options of a transaction.
const snapshotOption = "transaction_snapshot"

// exportSnapshot computes pg_export_snapshot.
func (s *Session) exportSnapshot(ctx context.Context) (v value.Value, err error) {
	err = s.inBlockOrReadOnly(ctx, func(tx *txn.Tx) error {
		err := tx.SettleSnapshot(ctx)
		v = value.NewText(fmt.Sprintf("%016X", uint64(tx.At())))
		return err
	})
	return v, err
}

// parseSnapshot returns the timestamp of an exported snapshot, 0 for other text.
func parseSnapshot(text string) hlc.Timestamp {
	at, err := strconv.ParseUint(text, 16, 64)
	if err != nil || len(text) != 16 {
		return 0
	}
	return hlc.Timestamp(at)
}

// importSnapshot runs SET TRANSACTION SNAPSHOT.
func (st *statement) importSnapshot(ctx context.Context, name *pgquery.Node) error {
	s := st.session
	switch text := settings.ValueText(name); {
	case s.block.tx == nil || strings.HasPrefix(s.block.mode.isolation, "read "):
		return sqlstate.New(sqlstate.FeatureNotSupported, "a snapshot-importing transaction must have isolation level SERIALIZABLE or REPEATABLE READ")
	case !s.block.isUnused():
		return sqlstate.New(sqlstate.ActiveTransaction, "SET TRANSACTION SNAPSHOT must be called before any query")
	case parseSnapshot(text) == 0:
		return sqlstate.New(sqlstate.InvalidParameterValue, "invalid snapshot identifier: %q", text)
	}
	if err := s.needsOrigin(); err != nil {
		return err
	}
	if err := s.begin(ctx, append(slices.Clip(s.block.mode.options), pgquery.MakeSimpleDefElemNode(snapshotOption, name, -1))); err != nil {
		return err
	}
	// Anyone can make up a timestamp, which must not bring back a revoked privilege or an earlier policy.
	then, err := s.db.SchemaFor(ctx, s.block.tx)
	if err != nil {
		return err
	}
	return s.engine.runner.Run(ctx, txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) error {
		now, err := s.db.SchemaFor(ctx, tx)
		if err != nil || now.Version == then.Version {
			return err
		}
		return s.requireSuperuser(ctx, "import a snapshot from before the latest schema change")
	})
}

// withoutSnapshot returns the options of a transaction that the next one of a chain keeps.
func withoutSnapshot(options []*pgquery.Node) []*pgquery.Node {
	return slices.DeleteFunc(slices.Clone(options), func(n *pgquery.Node) bool { return n.GetDefElem().Defname == snapshotOption })
}
