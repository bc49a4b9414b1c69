//go:build !race

package main

import (
	"encoding/hex"
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/google/pprof/profile"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/slowtest"
)

// The parts of the account that need a kernel: the arrival of data in a socket, CPU time, and files. Package costs has the others, in
// virtual time. With the race detector, the sockets between nodes have no timestamps.
func TestAccountOfProcesses(t *testing.T) {
	slowtest.Mark(t)
	f := launch(t, 2)
	millis := func(where string) float64 {
		v, err := strconv.ParseFloat(string(f.query(1, "select coalesce(sum(time), 0) from phantom_stat_time where "+where)[0][0]), 64)
		require.NoError(t, err)
		return v
	}
	f.query(1, "create table t (id int primary key, v text); insert into t select i, md5(i::text) from generate_series(1, 50000) i")
	f.query(1, "create index on t (v)") // it goes to a file at once
	f.query(1, `create table docs (id int primary key, body text);
		insert into docs select i, s from generate_series(1, 1600) i, (select string_agg(md5(j::text), '') s from generate_series(1, 200) j) x`) // so does this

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

	require.Len(t, f.query(1, blocks(t, "monitoring.md", "Where the time goes", "sql")[0]), 10)

	rows := f.query(2, "select node, cpus > 0 and cpu_time > 0 and machine_cpu_time > 0 and heap_limit_bytes > 0, machine from phantom_stat_nodes order by 1")
	require.Equal(t, [][][]byte{{[]byte("1"), []byte("t"), rows[0][2]}, {[]byte("2"), []byte("t"), rows[0][2]}}, rows)
	data, err := hex.DecodeString(string(f.query(1, "select encode(phantom_cpu_profile(2, 0.05), 'hex')")[0][0]))
	require.NoError(t, err)
	_, err = profile.ParseData(data)
	require.NoError(t, err)

	// A restart empties the caches.
	for node := 1; node <= 2; node++ {
		f.stopGracefully(node)
	}
	f.begin(1)
	f.Start(2)
	require.True(t, f.AwaitServing(1))
	// A large value is read apart from its row, which is in the cache by then. The first call of each statement is metered.
	f.query(1, "select max(id + 1) from docs")
	for i := 1; i <= 40; i++ {
		f.query(1, fmt.Sprintf("select id from docs where id = %d", 40*i))
		f.query(1, fmt.Sprintf("select length(body) as large%d from docs where id = %d", i, 40*i))
		f.query(1, fmt.Sprintf("select v as entry%d from t where v = md5('%d')", i, i))
	}
	require.Positive(t, millis("query like '% as entry%' and state = 'storage_read'"))
	require.Positive(t, millis("query like '% as large%' and state = 'storage_read'"))
}
