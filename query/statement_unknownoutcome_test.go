package query_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/transport"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// A statement that has not tried to commit never reports an unknown outcome, whenever its node is cut off.
func TestOnlyCommitHasUnknownOutcome(t *testing.T) {
	t.Parallel()
	for name, sql := range map[string]string{
		"nextval":         "select nextval('s')",
		"load in a block": "begin; copy t from stdin",
		"advisory lock":   "select pg_advisory_xact_lock(1)",
	} {
		virtualtime.Run(t, name, func(t *testing.T) {
			const delay = 10 * time.Millisecond
			w := bootWith(t, 3, 1, func(o *cluster.Options) { o.DeadAfter = time.Hour })
			ids := []consensus.NodeID{w.Node(1).ID(), w.Node(2).ID(), w.Node(3).ID()}
			play(t, w.Sessions(t)[2], []step{{"create table t (id int primary key)", nil}, {"create sequence s", nil}})
			for _, other := range ids[:2] {
				w.Network().SetLink(other, ids[2], transport.Link{Delay: delay})
				w.Network().SetLink(ids[2], other, transport.Link{Delay: delay})
			}
			run := func(sql string, limit time.Duration) error {
				ctx, cancel := context.WithTimeout(t.Context(), limit)
				defer cancel()
				s := w.Engines[2].Session()
				defer s.Close(ctx)
				return s.RunAll(ctx, sql, func(r *query.Result) error { return copyNumbers(ctx, r.Copy, 12_000) })
			}
			for after := delay / 2; after < 30*delay; after += 2 * delay { // one round trip later each time
				require.EventuallyWithT(t, func(c *assert.CollectT) {
					assert.NoError(c, run("select count(*), pg_advisory_xact_lock(2) from t", time.Second))
				}, time.Minute, 100*time.Millisecond)
				cut := time.AfterFunc(after, func() { w.Network().Partition(ids[:2], ids[2:]) })
				err := run(sql, after+time.Second)
				cut.Stop()
				require.NotEqual(t, sqlstate.StatementUnknown, sqlstate.Of(err), "cut off after %v", after)
				w.Network().Heal()
			}
		})
	}
}

// copyNumbers sends so many rows of one column to a COPY, if there is one.
func copyNumbers(ctx context.Context, c *query.Copy, rows int64) error {
	if c == nil {
		return nil
	}
	defer func() { _ = c.Close() }()
	for i := range rows {
		if err := c.Add(ctx, []value.Value{value.NewInt(value.Int4, i)}); err != nil {
			return err
		}
	}
	_, err := c.Done(ctx)
	return err
}
