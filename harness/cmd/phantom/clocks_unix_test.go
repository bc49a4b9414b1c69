//go:build unix

package main

import (
	"context"
	"io"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/verify/isolation"
)

// Clocks differ by nearly the bound, which does not affect strict transactions. Then one exceeds it: its node reports that, and
// serves nothing until its clock is correct.
func TestProcessesWithWrongClocks(t *testing.T) {
	slowtest.Mark(t)
	if testing.Short() {
		t.Skip("this test starts processes")
	}
	f := launch(t, 0)
	f.TestFaults, f.Flags = true, []string{"--level", "strict"}
	for range 3 {
		f.Add()
	}
	c := newFaultClients(f)
	f.Inject(2, "clock 35ms")
	f.Inject(3, "clock -35ms")
	ctx, stop := context.WithCancel(t.Context())
	var work sync.WaitGroup
	defer work.Wait()
	defer stop()
	for i := range 6 {
		rng := rand.New(rand.NewPCG(harness.Seed(), uint64(i)))
		work.Go(func() { c.work(ctx, i, rng) })
	}
	c.awaitProgress("with clocks that are apart")

	conn, err := f.connect(t.Context(), 2)
	require.NoError(t, err)
	defer func() { _ = conn.Close(context.WithoutCancel(t.Context())) }()
	f.Inject(2, "clock 1s")
	f.ready(2, "the node's clock is wrong")
	told := scrape(t, f.Nodes[1].HTTPAddress())
	require.Zero(t, told["phantomdb_ready"].GetMetric()[0].GetGauge().GetValue())
	require.Contains(t, told, "phantomdb_replicas", "which the node has all the same")
	_, page := get(t, "http://"+f.Nodes[1].HTTPAddress()+"/status.json", "")
	require.Contains(t, page, "This node is for tests (--test-faults): it loses data when it is killed. Now the clock is wrong by 1s.")
	require.Contains(t, f.Nodes[1].Log.String(), "this node is for tests")
	c.awaitProgress("without node 2, whose clock is wrong")
	require.Eventually(t, func() bool { // it serves for a moment, in case the other clocks follow
		_, err = conn.Exec(t.Context(), "select count(*) from lists").ReadAll()
		return err != nil
	}, time.Minute, 50*time.Millisecond)
	var refused *pgconn.PgError
	require.ErrorAs(t, err, &refused)
	require.Equal(t, "57P03", refused.Code, refused.Message)
	_, err = f.connect(t.Context(), 2) // drivers with several hosts go to the next one
	refused = nil
	require.ErrorAs(t, err, &refused)
	require.Equal(t, "57P03", refused.Code, refused.Message)

	f.Inject(2, "clock 0s")
	f.ready(2, "ready")
	_, err = conn.Exec(t.Context(), "select count(*) from lists").ReadAll()
	require.NoError(t, err)
	stop()
	work.Wait()
	c.audit(isolation.StrictSerializable)
	require.NoError(t, f.Nodes[2].Process.Stdin.Close())
	require.NoError(t, f.Nodes[2].Reap(), "it ends with its input")
}

// ready waits until a node says that it can serve, or why it cannot.
func (f *testCluster) ready(i int, want string) {
	f.t.Helper()
	var got string
	require.Eventually(f.t, func() bool {
		r, err := http.Get("http://" + f.Nodes[i-1].HTTPAddress() + "/readyz")
		if err != nil {
			return false
		}
		defer r.Body.Close()
		b, _ := io.ReadAll(r.Body) // or what there is of it
		got = string(b)
		return strings.Contains(got, want)
	}, time.Minute, 10*time.Millisecond, "%s: %s", want, got)
}
