//go:build unix

package main

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/internal/drive/agent"
	"github.com/phantomdb/phantomdb/harness/internal/study/testbed"
)

const testClockBound = 100 * time.Millisecond

// A testCluster is a local cluster that is closed when its test ends.
type testCluster struct {
	*testbed.Cluster
	t      testing.TB
	faults faultLog
}

// launch starts a cluster whose links the test can cut.
func launch(t testing.TB, nodes int) *testCluster {
	t.Helper()
	return launchIn(t, t.TempDir(), true, nodes)
}

// launchIn starts a database whose nodes keep their data below a folder.
func launchIn(t testing.TB, dir string, isRelayed bool, nodes int) *testCluster {
	t.Helper()
	hosts, err := agent.StartAll(t.Context(), agent.Specs{{Name: agent.Local}})
	require.NoError(t, err)
	f := &testCluster{t: t, Cluster: &testbed.Cluster{
		Hosts: hosts, Dir: dir, IsRelayed: isRelayed, SizeFlags: []string{"--buckets", "4", "--memory", "256MiB", "--clock-bound", testClockBound.String()},
	}}
	f.faults.stopped, f.faults.restarted = map[int]bool{}, map[int]time.Time{}
	t.Cleanup(f.tearDown)
	for range nodes {
		f.Add()
	}
	return f
}

// launchFaulty starts a cluster with fault injection. Its processes lose unsynced writes when they are killed.
func launchFaulty(t *testing.T, nodes int) *testCluster {
	t.Helper()
	f := launch(t, 0)
	f.TestFaults = true
	for range nodes {
		f.Add()
	}
	return f
}

// tearDown kills the remaining processes, and prints their logs if the test has failed.
func (f *testCluster) tearDown() {
	for i, m := range f.Nodes {
		if m.Process != nil {
			if f.t.Failed() && harness.CurrentMode() == harness.ModeStandard {
				// It writes down what its goroutines do.
				_ = m.Process.Signal(agent.Quit)
				_ = m.Reap()
			} else {
				f.Kill(i + 1)
			}
		}
		if f.t.Failed() {
			f.t.Logf("node %d:\n%s", i+1, m.Log.String())
		}
	}
	f.Close()
}

// Add starts one node more, which joins the others.
func (f *testCluster) Add() {
	f.t.Helper()
	require.NoError(f.t, f.Cluster.Add())
}

// Start starts a node, again if it ran before.
func (f *testCluster) Start(i int) {
	f.t.Helper()
	require.NoError(f.t, f.Cluster.Start(i))
	f.faults.serve(i)
}

// AwaitServing waits for a process that begin has started, and reports whether it serves.
func (f *testCluster) AwaitServing(i int) bool {
	if !f.Cluster.AwaitServing(i) {
		return false
	}
	f.faults.serve(i)
	return true
}

// Kill kills a node.
func (f *testCluster) Kill(i int) {
	f.faults.stop(i)
	f.Cluster.Kill(i)
}

// Isolate cuts or heals all links of a node.
func (f *testCluster) Isolate(i int, cut bool) {
	for other := 1; other <= len(f.Nodes); other++ {
		if other != i {
			f.Partition(i, other, cut)
		}
	}
}

// Partition cuts or heals the link between two nodes.
func (f *testCluster) Partition(i, j int, cut bool) {
	f.faults.impair()
	assert.NoError(f.t, errors.Join(f.SetCut(i, j, cut), f.SetCut(j, i, cut)))
}

// begin starts a process, which await waits for.
func (f *testCluster) begin(i int) {
	f.t.Helper()
	require.NoError(f.t, f.Cluster.Launch(i))
}

// try starts a node, and reports whether it serves.
func (f *testCluster) try(i int) bool {
	f.t.Helper()
	f.begin(i)
	return f.AwaitServing(i)
}

// Inject injects a fault into a node of a cluster from launchFaulty.
func (f *testCluster) Inject(i int, fault string) {
	f.t.Helper()
	f.faults.impair()
	_, err := f.Cluster.Inject(i, fault)
	require.NoError(f.t, err)
}

// injectFatal injects a fault on which the node is to exit.
func (f *testCluster) injectFatal(i int, fault string) {
	f.t.Helper()
	f.faults.stop(i)
	f.Inject(i, fault)
}

// awaitFailure waits until a process exits with an error.
func (f *testCluster) awaitFailure(i int) {
	f.t.Helper()
	m := f.Nodes[i-1]
	process := m.Process
	patience := time.AfterFunc(time.Minute, func() { _ = process.Signal(agent.Kill) })
	err := m.Reap()
	require.Error(f.t, err)
	require.True(f.t, patience.Stop(), "node %d is still running", i)
}

// stopGracefully stops a node gracefully.
func (f *testCluster) stopGracefully(i int) {
	f.t.Helper()
	f.faults.stop(i)
	require.NoError(f.t, f.Cluster.ShutDown(i))
}

// pause suspends or resumes a node.
func (f *testCluster) pause(i int, still bool) {
	f.t.Helper()
	f.faults.impair()
	require.NoError(f.t, f.Cluster.SetPaused(i, still))
}

// connect connects a client to a node, if that is up.
func (f *testCluster) connect(ctx context.Context, i int) (*pgconn.PgConn, error) {
	at, err := f.SQLAddress(i)
	if err != nil {
		return nil, err
	}
	return pgconn.Connect(ctx, at)
}

// query runs statements at a node and returns the rows of the last one.
func (f *testCluster) query(i int, statements string) [][][]byte {
	f.t.Helper()
	ctx, cancel := context.WithTimeout(f.t.Context(), time.Minute)
	defer cancel()
	c, err := f.connect(ctx, i)
	require.NoError(f.t, err)
	defer func() { _ = c.Close(ctx) }()
	all, err := c.Exec(ctx, statements).ReadAll()
	require.NoError(f.t, err, statements)
	return all[len(all)-1].Rows
}
