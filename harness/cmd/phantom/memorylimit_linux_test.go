package main

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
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
	n.t.Logf("peak of %d MiB after %.40s", peak>>10, after)
	require.LessOrEqual(n.t, peak<<10, n.capBytes, "after %.200s", after)
}

func skipIfRacing(t *testing.T) {
	if build, ok := debug.ReadBuildInfo(); ok && slices.Contains(build.Settings, debug.BuildSetting{Key: "-race", Value: "true"}) {
		t.Skip("the race detector multiplies the memory of a process")
	}
}

// holdCrowd lets many sessions work at once, and keeps them open until all have. They may be refused, but the node must stay within the
// cap, and serve small statements meanwhile.
func (n *cappedNode) holdCrowd(name string, sessions int, work func(c *pgconn.PgConn, i int) error) {
	n.t.Helper()
	var all sync.WaitGroup
	var served atomic.Int64
	for i := range sessions {
		c, err := n.connect(n.t.Context(), 1)
		require.NoError(n.t, err)
		defer func() { _ = c.Conn().Close() }() //nolint:gocritic // all stay open until the end
		require.NoError(n.t, c.Exec(n.t.Context(), "set admission_timeout = '3s'").Close())
		all.Go(func() {
			var refused *pgconn.PgError
			if err := work(c, i); err == nil {
				served.Add(1)
			} else if !errors.As(err, &refused) || refused.Code[:2] != "53" || refused.Hint == "" {
				assert.NoError(n.t, err, name)
			}
		})
	}
	all.Wait()
	require.Positive(n.t, served.Load(), name)
	n.expect(1, "/* "+name+" */ select v from source where i = 1")
}

// Each crowd would take more than the cap if its sessions had limits only of their own.
func TestCrowdsShareOneBudget(t *testing.T) {
	slowtest.MarkLong(t)
	skipIfRacing(t)
	n, ctx := launchCapped(t, 256), t.Context()
	n.expect(0, "create table source (i int primary key, v text); create table sink (i int primary key, v text); insert into sink values (-1, '')")
	n.expect(0, "insert into source select i, repeat(md5(i::text), 16) from generate_series(1, 12000) i")
	const rows = "select %d * 100000 + i, v from source"
	for name, sql := range map[string]string{
		"inserts": "insert into sink " + rows, "sorts": "select count(*) from (" + rows + " order by v offset 1) sorted",
		"upserts": "begin isolation level read committed; insert into sink " + rows + " on conflict (i) do update set v = ''; rollback",
	} {
		n.holdCrowd(name, 80, func(c *pgconn.PgConn, i int) error { return c.Exec(ctx, fmt.Sprintf(sql, i)).Close() })
	}
	n.holdCrowd("slow readers", 200, func(c *pgconn.PgConn, _ int) error {
		if results := c.Exec(ctx, "select * from source"); !results.NextResult() {
			return results.Close()
		}
		return nil
	})
	n.holdCrowd("open transactions", 250, func(c *pgconn.PgConn, i int) error {
		return c.Exec(ctx, fmt.Sprintf("begin; insert into sink select %d * 100000 + i, repeat(v, 4) from source where i < 700", 100+i)).Close()
	})
	n.holdCrowd("copies", 40, func(c *pgconn.PgConn, i int) error {
		var text strings.Builder
		for row := range 6000 {
			fmt.Fprintf(&text, "%d\t%01000d\n", (400+i)*100_000+row, row)
		}
		_, err := c.CopyFrom(ctx, strings.NewReader(text.String()), "copy sink from stdin")
		return err
	})
}

// Each statement handles more than the cap.
func TestResidentMemoryIsBounded(t *testing.T) {
	slowtest.Mark(t)
	skipIfRacing(t)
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
