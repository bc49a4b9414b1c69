package testnodes

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/executor/exec"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/state/catalogcache"
	"github.com/phantomdb/phantomdb/query/internal/state/runner"
	"github.com/phantomdb/phantomdb/query/internal/state/syntax"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// A Node has what the parts of the SQL layer need to run without an engine. It ignores announcements until a test calls
// Client.OnAnnounce.
type Node struct {
	*runner.Runner
	Database *catalogcache.Database // the first one
}

// StartRunners starts a cluster without engines, and returns node i at index i-1. programs may be nil.
func StartRunners(t *testing.T, nodes int, programs map[string]txn.Program) (*Cluster, []Node) {
	t.Helper()
	const memoryBytes = 64 << 20
	c := Start(t, nodes, func(_ *cluster.Options, o *txn.Options) { o.Store.MemTableBytes, o.Programs = 1<<20, programs })
	list := make([]Node, nodes)
	for i, p := range c.Participants {
		client, err := txn.NewClient(c.Node(i+1), p, txn.ClientOptions{Level: txn.Strict})
		require.NoError(t, err)
		r := &runner.Runner{
			Node: c.Node(i + 1), Client: client, Defects: new(sqlstate.Defects),
			Memory: exec.NewMemory(memoryBytes), MemoryBytes: memoryBytes, StatementBytes: memoryBytes / 4,
			ChangeBytes: 1 << 20, SortBytes: 1 << 20, Disk: &exec.Disk{FS: vfs.NewMem(), Dir: "/"},
		}
		require.NoError(t, r.EnsureShards(t.Context()))
		list[i] = Node{r, catalogcache.New(r).NewDatabase("", catalog.First)}
	}
	return c, list
}

// Commit runs fn in a transaction, which must commit.
func (n Node) Commit(t *testing.T, fn func(tx *txn.Tx) error) {
	t.Helper()
	require.NoError(t, n.Run(t.Context(), txn.TxOptions{}, fn))
}

// Schema returns the current schema of the first database.
func (n Node) Schema(t *testing.T) (schema *catalog.Schema) {
	t.Helper()
	n.Commit(t, func(tx *txn.Tx) (err error) {
		schema, err = n.Database.SchemaFor(t.Context(), tx)
		return err
	})
	return schema
}

// CreateTable creates a table with two buckets from a CREATE TABLE statement, and its indexes from CREATE INDEX statements.
func (n Node) CreateTable(t *testing.T, sql string, indexes ...string) *catalog.Table {
	t.Helper()
	tree, err := syntax.ParseOne(sql)
	require.NoError(t, err)
	table, _, err := binder.BindCreateTable(n.Schema(t), sql, tree.GetCreateStmt())
	require.NoError(t, err)
	for _, sql := range indexes {
		tree, err := syntax.ParseOne(sql)
		require.NoError(t, err)
		_, index, err := binder.BindIndex(&catalog.Schema{Tables: map[string]*catalog.Table{table.Name: table}}, sql, tree.GetIndexStmt())
		require.NoError(t, err)
		table = table.Copy()
		table.AddIndex(index)
	}
	require.NoError(t, n.Database.Change(t.Context(), func(tx *txn.Tx, schema *catalog.Schema) error {
		_, _, err := schema.Create(tx, table, catalog.Hash, 2, table.Key)
		return err
	}))
	return n.Schema(t).Table(table.Name)
}

// Stored returns the key-value pairs of all tables: rows, index entries and pieces of large values.
func (n Node) Stored(t *testing.T) map[string]string {
	t.Helper()
	var rows []txn.Row
	n.Commit(t, func(tx *txn.Tx) (err error) {
		rows = nil
		for next := catalog.Prefix; next != "" && err == nil; {
			var page []txn.Row
			page, next, err = tx.ScanWithAttachments(t.Context(), next, catalog.Prefix+"\xff", 0)
			rows = append(rows, page...)
		}
		return err
	})
	pairs := make(map[string]string, len(rows))
	for _, r := range rows {
		pairs[r.Key] = string(r.Value)
	}
	return pairs
}
