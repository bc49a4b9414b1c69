package ddl

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/state/syntax"
	"github.com/phantomdb/phantomdb/query/internal/state/tablelock"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowwriter"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// refuseKeptReferrers returns an error if a table that keeps its rows at COMMIT has a foreign key to t, which loses them.
func refuseKeptReferrers(schema *catalog.Schema, t *catalog.Table) error {
	for _, r := range schema.ReferencesTo(t.QualifiedName()) {
		if r.From.OnCommit != catalog.OnCommitDelete {
			return sqlstate.New(sqlstate.FeatureNotSupported, "unsupported ON COMMIT and foreign key combination").
				With(fmt.Sprintf("Table %q references %q, but they do not have the same ON COMMIT setting.", r.From.Name, t.Name), "")
		}
	}
	return nil
}

// createsTemporary reports whether the statement creates an object in the session's temporary schema.
func (ch *Change) createsTemporary(schema *catalog.Schema) bool {
	name := createdName(ch.node)
	return name != nil && binder.IsTemporary(schema, name)
}

// createTemporarySchema creates the session's temporary schema, and returns the catalog with it in the search path.
func (ch *Change) createTemporarySchema(ctx context.Context, tx *txn.Tx, schema *catalog.Schema) (*catalog.Schema, error) {
	token, err := ch.Host.TemporaryToken(ctx)
	if err != nil {
		return nil, err
	}
	if schema, err = schema.CreateNamespace(tx, catalog.Namespace{Temporary: token}); err != nil {
		return nil, err
	}
	return ch.Host.UnderSearchPath(schema), nil
}

// refuseTemporaryMove returns an error if SET SCHEMA would move an object into or out of a temporary schema.
func refuseTemporaryMove(from, to string) error {
	if catalog.IsTemporary(from) || catalog.IsTemporary(to) || to == catalog.OwnTemporary {
		return sqlstate.New(sqlstate.FeatureNotSupported, "cannot move objects into or out of temporary schemas")
	}
	return nil
}

// mayUseTemporary reports whether the statement can create or use temporary objects that only the session's overlay has. It must then run
// in a transaction block.
func (ch *Change) mayUseTemporary() bool {
	n, schema := ch.node, ch.Host.LatestSchema()
	if ch.createsTemporary(schema) {
		return true
	}
	if !ch.Overlay.HasTemporary() || n.GetReassignOwnedStmt() != nil || n.GetDropOwnedStmt() != nil {
		return false
	}
	if n.GetIndexStmt() == nil && n.GetAlterTableStmt() == nil && !n.GetDropStmt().GetConcurrent() {
		return true
	}
	named := ch.namedLocks(schema) // on other tables these statements work online
	return len(named) == 0 || slices.ContainsFunc(named, func(r tablelock.Request) bool { return r.Key == "" })
}

// DropTemporarySchema drops the schema of the session with a token, with all its objects.
func (ch *Change) DropTemporarySchema(ctx context.Context, token int64) error {
	isOwn := func(n *catalog.Namespace) bool { return n.Temporary == token }
	drop := func(tx *txn.Tx, schema *catalog.Schema) error {
		dropped := slices.DeleteFunc(slices.Collect(maps.Values(schema.Namespaces)), func(n *catalog.Namespace) bool { return !isOwn(n) })
		schema, err := ch.dropContents(ctx, tx, schema, dropped, &pgquery.DropStmt{Behavior: pgquery.DropBehavior_DROP_CASCADE})
		for i := 0; err == nil && i < len(dropped); i++ {
			schema, err = schema.DropNamespace(tx, dropped[i])
		}
		return err
	}
	var public []*catalog.Namespace
	err := ch.DB.DropPrivate(ctx, token, drop)
	if err == nil {
		err = ch.Runner.Run(ctx, txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) (err error) {
			public, err = ch.DB.Root().TemporaryNamespaces(ctx, tx)
			return err
		})
	}
	if err == nil && slices.ContainsFunc(public, isOwn) {
		err = ch.changeSchema(ctx, drop)
	}
	if errors.Is(err, errRewrite) { // a type is dropped with a column of a permanent table's key
		err = ch.Host.InTransaction(ctx, func() error {
			schema, err := ch.beginSchemaChange(ctx)
			if err != nil {
				return err
			}
			return drop(ch.Host.Tx(), schema)
		})
	}
	if err == nil {
		ch.Runner.RemoveDropped(ctx)
	}
	return err
}

// ApplyOnCommit drops or empties the session's temporary tables that have ON COMMIT, in the transaction that is about to commit.
func (ch *Change) ApplyOnCommit(ctx context.Context, schema *catalog.Schema) error {
	var dropped []string
	tables, _ := relationsOf(schema, schema.TemporaryNamespace())
	for _, t := range tables {
		switch t.OnCommit {
		case catalog.OnCommitDrop:
			dropped = append(dropped, syntax.QuotedTable(t))
		case catalog.OnCommitDelete:
			if err := refuseKeptReferrers(schema, t); err != nil {
				return err
			}
			found, err := rowwriter.MayHaveRows(ctx, ch.Runner, ch.Host.Tx(), t)
			if err == nil && found {
				err = ch.Host.DeleteAllRows(ctx, t)
			}
			if err != nil {
				return err
			}
		}
	}
	if dropped == nil {
		return nil
	}
	sql := "drop table " + strings.Join(dropped, ", ") + " cascade"
	n, err := syntax.ParseOne(sql)
	if err != nil {
		return err
	}
	return ch.Host.InTransaction(ctx, func() error { return ch.part(sql, n).changeSchemaInBlock(ctx) })
}
