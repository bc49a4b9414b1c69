package query_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// A session at another node reads what the exporting transaction reads.
func TestImportedSnapshot(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, 0)
		first, second := w.Engines[0].Session(), w.Engines[1].Session()
		defer first.Close(t.Context())
		defer second.Close(t.Context())
		play(t, first, []step{{"create table t as select 1 as n", nil}, {"create role reader", nil}, {"grant select on t to reader", nil}, {"begin isolation level repeatable read", nil}})
		r, err := first.Run(t.Context(), "select pg_export_snapshot()")
		require.NoError(t, err)
		set := "set transaction snapshot '" + r.Rows[0][0].Text() + "'"
		time.Sleep(time.Second) // virtual time: the update must commit above the snapshot
		play(t, second, []step{
			{"update t set n = 2", nil}, {"begin isolation level repeatable read", nil}, {set, nil}, {"table t", []string{"1"}},
			{"commit and chain", nil}, {"table t", []string{"2"}}, {set, []string{"!25001"}}, {"rollback and chain", nil},
			{"set transaction snapshot 'other'", []string{"!22023"}}, {"rollback", nil},
			{"begin isolation level read committed", nil}, {set, []string{"!0A000"}}, {"rollback", nil},
			{"set role reader", nil}, {"begin", nil}, {set, nil}, {"table t", []string{"1"}}, {"rollback", nil},
			{"reset role", nil}, {"revoke all on t from reader", nil}, {"set role reader", nil}, {"begin", nil}, {set, []string{"!42501"}},
		})
		play(t, first, []step{{"table t", []string{"1"}}})
	})
}
