//go:build !race

package main

import (
	"encoding/hex"
	"strconv"
	"testing"
	"time"

	"github.com/google/pprof/profile"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/slowtest"
)

// The parts of the account that need a kernel: the arrival of data in a socket, and CPU time. Packages costs and txn have the others, in
// virtual time. With the race detector, the sockets between nodes have no timestamps.
func TestAccountOfProcesses(t *testing.T) {
	slowtest.Mark(t)
	f := launch(t, 2)
	millis := func(where string) float64 {
		v, err := strconv.ParseFloat(string(f.query(1, "select coalesce(sum(time), 0) from phantom_stat_time where "+where)[0][0]), 64)
		require.NoError(t, err)
		return v
	}

	// A paused node makes its own client wait in the socket, and another node's client in a call.
	const pause = 300 * time.Millisecond
	for node, sql := range map[int]string{2: "select 'own client'", 1: "select pg_stat_statements_reset()"} {
		c, err := f.connect(t.Context(), node)
		require.NoError(t, err)
		require.NoError(t, c.Exec(t.Context(), "select 1").Close())
		before := millis("state = 'cpu_wait' and cause_node = 2")
		f.pause(2, true)
		answer := c.Exec(t.Context(), sql)
		time.Sleep(pause) // the length of the fault
		f.pause(2, false)
		require.NoError(t, answer.Close())
		require.NoError(t, c.Close(t.Context()))
		require.Greater(t, millis("state = 'cpu_wait' and cause_node = 2")-before, 0.5*float64(pause.Milliseconds()), sql)
	}

	require.NotEmpty(t, f.query(1, blocks(t, "monitoring.md", "Where the time goes", "sql")[0]))

	rows := f.query(2, "select node, cpus > 0 and cpu_time > 0 and machine_cpu_time > 0 and heap_limit_bytes > 0, machine from phantom_stat_nodes order by 1")
	require.Equal(t, [][][]byte{{[]byte("1"), []byte("t"), rows[0][2]}, {[]byte("2"), []byte("t"), rows[0][2]}}, rows)
	data, err := hex.DecodeString(string(f.query(1, "select encode(phantom_cpu_profile(2, 0.05), 'hex')")[0][0]))
	require.NoError(t, err)
	_, err = profile.ParseData(data)
	require.NoError(t, err)
}
