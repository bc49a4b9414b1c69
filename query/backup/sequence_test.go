package backup_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/backup"
	"github.com/phantomdb/phantomdb/query/value"
)

// A databaseNode runs each command in a new session of a database.
type databaseNode struct {
	e        *query.Engine
	database string
}

func (n databaseNode) Backup(ctx context.Context, command string, message []byte) ([]byte, error) {
	r, err := n.run(ctx, "call phantom_backup($1, $2)", value.NewText(command), value.NewBytes(string(message)))
	if err != nil {
		return nil, err
	}
	return []byte(r.Rows[0][0].Text()), nil
}

func (n databaseNode) run(ctx context.Context, sql string, args ...value.Value) (*query.Result, error) {
	s, err := n.e.Connect(ctx, query.Client{Database: n.database}, nil, nil)
	if err != nil {
		return nil, err
	}
	defer s.Close(ctx)
	return s.Run(ctx, sql, args...)
}

// A table is restored into a database whose block of IDs is too small for the table's sequences.
func TestRestoreSequencesBeyondIDBlock(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := boot(t, 1, 1)[0]
		columns := "id int primary key"
		for i := range 70 { // a block has 64 IDs
			columns += fmt.Sprintf(", c%d serial", i)
		}
		ask(t, e, "create table first (id int primary key)", "create database source", "create database target")
		source, target := databaseNode{e, "source"}, databaseNode{e, "target"}
		_, err := source.run(t.Context(), "create table t ("+columns+")")
		require.NoError(t, err)
		dir := t.TempDir()
		_, err = backup.Create(t.Context(), e, dir, backup.CreateOptions{})
		require.NoError(t, err)

		_, err = backup.Restore(t.Context(), target, open(t, dir), backup.RestoreOptions{Database: "source", Table: "t"})
		require.NoError(t, err)
		r, err := target.run(t.Context(), "insert into t (id) values (1) returning c69")
		require.NoError(t, err)
		require.EqualValues(t, 1, r.Rows[0][0].Int())
	})
}
