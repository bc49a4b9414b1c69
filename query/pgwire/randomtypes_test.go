package pgwire_test

import (
	"flag"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/target/postgres"
	"github.com/phantomdb/phantomdb/query/pgwire"
	"github.com/phantomdb/phantomdb/query/random"
	"github.com/phantomdb/phantomdb/txn"
)

var (
	typesServer     = flag.String("types.server", "", "connection `string` of an empty database for TestRandomTypes, in place of a new cluster")
	typesStatements = flag.Int("types.statements", 0, "`number` of statements of TestRandomTypes, 0 for that of the mode")
)

// Values of each type mean the same as in PostgreSQL, wherever they stand in a statement.
func TestRandomTypes(t *testing.T) {
	slowtest.MarkLong(t)
	t.Parallel()
	connect := func(address string) *pgconn.PgConn {
		c, err := pgconn.Connect(t.Context(), address)
		require.NoError(t, err)
		t.Cleanup(func() { c.Close(t.Context()) })
		return c
	}
	reference := postgres.Need(t, "jit=off").Address()
	_, err := connect(reference).Exec(t.Context(), "create database unicode template template0 lc_collate 'C' lc_ctype 'C.UTF-8'").ReadAll()
	require.NoError(t, err)
	address := *typesServer
	if address == "" {
		address = serve(t, bootNodes(t, 3, 3, func(*cluster.Options, *txn.Options) {}).engines[0], pgwire.Options{}).address("")
	}
	statements := *typesStatements
	switch {
	case statements > 0:
	case harness.CurrentMode() == harness.ModeStandard:
		statements = 50_000
	default:
		statements = 2_000
	}
	t.Log(random.Types(t, harness.Seed(), statements, connect(address), connect(reference+" dbname=unicode")))
}
