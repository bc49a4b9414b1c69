package main

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"runtime/debug"
	"slices"
	"strconv"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/cgrouptest"
	"github.com/phantomdb/phantomdb/harness/slowtest"
)

// A cappedNode is a process of serve that must stay within one and a half times its --memory.
type cappedNode struct {
	*testCluster
	capBytes int
}

// launchCapped starts a node. If the test may create a control group, the kernel kills the node at its cap.
func launchCapped(t *testing.T, memoryMiB int) *cappedNode {
	n := &cappedNode{capBytes: memoryMiB << 20 * 3 / 2}
	group := cgrouptest.New(t, n.capBytes) // first, so that it is removed after the process has ended
	n.testCluster = launch(t, 0)
	n.SizeFlags, n.Env = []string{"--memory", fmt.Sprint(memoryMiB, "MiB")}, append(n.Env, "GOMEMLIMIT=", "GOGC=400")
	if n.Add(); group != "" {
		require.NoError(t, os.WriteFile(group+"/cgroup.procs", []byte(strconv.Itoa(n.Nodes[0].Process.PID)), 0))
	}
	return n
}

// stream runs statements in a session of their own, and returns the number of rows without keeping them.
func (n *cappedNode) stream(sql string) (rows int, err error) {
	c, err := n.connect(n.t.Context(), 1)
	if err != nil {
		return 0, err
	}
	defer func() { _ = c.Close(n.t.Context()) }()
	results := c.Exec(n.t.Context(), sql)
	for results.NextResult() {
		for results.ResultReader().NextRow() {
			rows++
		}
	}
	return rows, results.Close()
}

// expect runs statements that must return that many rows within the cap.
func (n *cappedNode) expect(rows int, sql string) {
	n.t.Helper()
	got, err := n.stream(sql)
	require.NoError(n.t, err, "%.200s", sql)
	require.Equal(n.t, rows, got, "%.200s", sql)
	n.checkPeak(sql)
}

// expectCrowd runs a statement in several sessions at once. They may lack memory, but the node must stay within the cap.
func (n *cappedNode) expectCrowd(sessions int, sql string) {
	n.t.Helper()
	var work sync.WaitGroup
	for range sessions {
		work.Go(func() {
			var refused *pgconn.PgError
			if _, err := n.stream(sql); !errors.As(err, &refused) || refused.Code != "53200" {
				assert.NoError(n.t, err, "%.200s", sql)
			}
		})
	}
	work.Wait()
	n.expect(1, "select 1")
}

// checkPeak checks the highest resident memory that the process has had.
func (n *cappedNode) checkPeak(after string) {
	n.t.Helper()
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", n.Nodes[0].Process.PID))
	require.NoError(n.t, err)
	peak, err := strconv.Atoi(string(regexp.MustCompile(`VmHWM:\s*(\d+) kB`).FindSubmatch(status)[1]))
	require.NoError(n.t, err)
	require.LessOrEqual(n.t, peak<<10, n.capBytes, "after %.200s", after)
}

// Each statement handles more than the cap.
func TestResidentMemoryIsBounded(t *testing.T) {
	slowtest.Mark(t)
	if build, ok := debug.ReadBuildInfo(); ok && slices.Contains(build.Settings, debug.BuildSetting{Key: "-race", Value: "true"}) {
		t.Skip("the race detector multiplies the memory of a process")
	}
	n := launchCapped(t, 256)
	const wide = "repeat('wide text, ', 200000 + i)"
	n.expect(1, "select max(length("+wide+")) from generate_series(1, 250) i")
	n.expect(200, "select "+wide+" from generate_series(1, 200) i")
	n.expect(1, "select cardinality(array_fill(7, array[10000000]))")
	n.expectCrowd(16, "select octet_length(repeat('wide text, ', 3000000 + i)), pg_sleep(0.1) from generate_series(1, 2) i")
	if harness.CurrentMode() != harness.ModeStandard {
		return
	}
	n = launchCapped(t, 512)
	n.expect(0, "create table wide (i int primary key, v text)")
	n.expect(0, "insert into wide select i, repeat(md5(i::text), 100000) from generate_series(1, 500) i")
	n.expect(500, "select * from wide")
	n.expect(500, "select * from wide order by v")
	n.expect(500, "begin; declare c cursor for select distinct v from wide; fetch all from c")
	n.expectCrowd(40, "select * from wide where i <= 20")
	n.expect(0, "create table inline (i int primary key, v text)") // whose blocks fragment the C heap
	n.expect(0, "insert into inline select i, repeat(md5(i::text), 6000) from generate_series(1, 4000) i")
	n.expect(4000, "select * from inline order by i desc")
	n.expect(0, "delete from inline")
	n.expect(0, "create table long (i int primary key, n int, v text)")
	n.expect(0, "insert into long select i, i, md5(i::text) from generate_series(1, 2000000) i")
	n.expect(2_000_000, "update long set n = n + 1 returning *")
	for i := range 1000 {
		n.expect(0, fmt.Sprintf("create table t%d (id serial primary key, a text unique)", i))
		n.expect(0, fmt.Sprintf("insert into t%d (a) values ('x')", i))
	}
}
