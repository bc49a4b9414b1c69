package backup_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/backup"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/testnodes"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// bootAhead starts a node whose clock is a day ahead until correct is called.
func bootAhead(t *testing.T) (e *query.Engine, correct func()) {
	var ahead atomic.Int64
	ahead.Store(int64(24 * time.Hour))
	l := testnodes.Start(t, 1, func(_ *cluster.Options, o *txn.Options) {
		clock, err := hlc.NewClock(func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }, testnodes.MaxOffset)
		require.NoError(t, err)
		o.Clock, o.Programs = clock, query.Programs()
	})
	c, err := txn.NewClient(l.Node(1), l.Participants[0], txn.ClientOptions{})
	require.NoError(t, err)
	e, err = query.New(l.Node(1), c, query.Options{Buckets: 1})
	require.NoError(t, err)
	return e, func() { ahead.Store(0) }
}

// A backup after the clock was set back has the time of the wall clock, and is still the latest. It can be restored whether or not
// the timestamps of the new cluster are ahead too.
func TestBackupAfterClockIsCorrected(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e, correct := bootAhead(t)
		dir := t.TempDir()
		ask(t, e, "create table t (a int primary key)")
		_, err := backup.Create(t.Context(), e, dir, backup.CreateOptions{})
		require.NoError(t, err)
		correct()
		ask(t, e, "insert into t values (1)")
		m, err := backup.Create(t.Context(), e, dir, backup.CreateOptions{})
		require.NoError(t, err)
		require.WithinDuration(t, time.Now(), m.Time, time.Minute)

		from, err := backup.Open(dir)
		require.NoError(t, err)
		shifted, correct := bootAhead(t)
		ask(t, shifted, "select 1")
		correct()
		for _, to := range []*query.Engine{shifted, boot(t, 1, 1)[0]} {
			restored, err := backup.Restore(t.Context(), to, from, backup.RestoreOptions{})
			require.NoError(t, err)
			require.Equal(t, m.Name, restored.Name)
			require.Equal(t, ask(t, e, "select a from t"), ask(t, to, "select a from t"))
		}
	})
}
