package query_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/testnodes"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// A cluster has started with clocks that are a day off. After their correction its timestamps still are, which no statement shows.
func TestStatementsAfterClocksAreCorrected(t *testing.T) {
	t.Parallel()
	for _, wrong := range []time.Duration{24 * time.Hour, -24 * time.Hour} {
		virtualtime.Run(t, wrong.String(), func(t *testing.T) {
			var offset atomic.Int64
			offset.Store(int64(wrong))
			w := boot(t, 3, 2, func(o *txn.Options) {
				clock, err := hlc.NewClock(func() time.Time { return time.Now().Add(time.Duration(offset.Load())) }, testnodes.MaxOffset)
				require.NoError(t, err)
				o.Clock = clock
			})
			holder, other := w.Engines[0].Session(), w.Engines[1].Session()
			defer holder.Close(t.Context())
			defer other.Close(t.Context())
			other.OnNotification(func() {})
			play(t, other, []step{{"listen c", nil}})
			play(t, holder, []step{
				{"create table t (at timestamptz check (at between now() - interval '1 minute' and now() + interval '1 minute'))", nil},
				{"select pg_try_advisory_lock(1)", []string{"t"}},
			})
			offset.Store(0)
			time.Sleep(10 * time.Second)
			play(t, holder, []step{
				{"insert into t values (now())", nil},
				{"create table copied as select now() as at", nil},
				{"select at between now() - interval '1 minute' and now() from copied", []string{"t"}},
				{"notify c", nil},
			})
			play(t, other, []step{{"select pg_try_advisory_lock(1)", []string{"f"}}})
			time.Sleep(2 * time.Second)
			require.Len(t, other.Notifications(), 1)
		})
	}
}
