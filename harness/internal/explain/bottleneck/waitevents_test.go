package bottleneck

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/explain/accounting"
	"github.com/phantomdb/phantomdb/harness/target/postgres"
)

// Each address of a load can have its own application_name.
func TestSessionsOfAllAddressesBelongToTheLoad(t *testing.T) {
	server := postgres.Need(t)
	var configs []*pgconn.Config
	var sessions []*pgconn.PgConn
	for _, name := range []string{"first", `a "second", \`} {
		config, err := pgconn.ParseConfig(server.Address())
		require.NoError(t, err)
		config.RuntimeParams["application_name"] = name
		conn, err := pgconn.ConnectConfig(t.Context(), config)
		require.NoError(t, err)
		t.Cleanup(func() { _ = conn.Close(context.Background()) })
		configs, sessions = append(configs, config), append(sessions, conn)
	}
	const lock = "select pg_advisory_lock(1)"
	require.NoError(t, sessions[0].Exec(t.Context(), lock).Close())
	var waiter sync.WaitGroup
	waiter.Go(func() { _ = sessions[1].Exec(t.Context(), lock).Close() })
	defer waiter.Wait()
	defer sessions[0].Close(context.Background())

	blockerFor := func(nodes []*pgconn.Config) string {
		o := &Observer{server: Server{Nodes: nodes}}
		o.conn = o.connect(t.Context())
		defer o.conn.Close(context.Background())
		require.Eventually(t, func() bool {
			o.waits = Waits{Active: map[Activity]int{}}
			o.sampleSessions(t.Context())
			return o.waits.OtherLocks == 1
		}, time.Minute, time.Millisecond)
		return o.waits.Blocker
	}
	require.Empty(t, blockerFor(configs))
	require.Contains(t, blockerFor(configs[1:]), "(first) held the lock")
}

func TestOnlyASessionWithoutAWaitEventIsRunning(t *testing.T) {
	require.Equal(t, accounting.Running, stateOfWaitEvent("", ""))
	for _, wait := range [][2]string{{"Extension", "Extension"}, {"Extension", "PostgresFdwGetResult"}, {"IPC", "AppendReady"}, {"IPC", "SyncRep"}, {"Later", "Version"}} {
		require.Equal(t, accounting.OtherNodes, stateOfWaitEvent(wait[0], wait[1]), wait)
	}
}
