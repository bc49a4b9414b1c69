package processes

import (
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/machineload"
	"github.com/phantomdb/phantomdb/harness/internal/command/validate"
	"github.com/phantomdb/phantomdb/harness/internal/drive/loadtest"
	"github.com/phantomdb/phantomdb/harness/internal/judge/baseline"
	"github.com/phantomdb/phantomdb/harness/internal/judge/benchio"
	"github.com/phantomdb/phantomdb/harness/load"
)

// offerToQueue offers a spike to a server that runs one transaction after the other. For some time after the spike, the server has only a
// share of its speed.
func offerToQueue(t *testing.T, s spike, share float64, slowFor time.Duration) OverloadResult {
	t.Helper()
	var mu sync.Mutex
	idleAt, slowFrom := time.Now(), time.Now().Add(calmBefore+spikeLength)
	mix, err := load.NewMix(load.Kind{Name: "transaction", Weight: 1})
	require.NoError(t, err)
	w := &loadtest.Workload{Clients: s.clients, Mix: mix, Seed: 1, SkipAfter: poolTimeout, MaxWait: time.Hour}
	w.Do = func(context.Context, int, int) error {
		mu.Lock()
		idleAt = idleAt.Add(max(time.Since(idleAt), 0))
		work := float64(time.Second) / s.peak
		if since := idleAt.Sub(slowFrom); since >= 0 && since < slowFor {
			work = min(work/share, work+float64(slowFor-since))
		}
		idleAt = idleAt.Add(time.Duration(work))
		wait := time.Until(idleAt)
		mu.Unlock()
		time.Sleep(wait) // the queue and the service, in virtual time
		return nil
	}
	var phases []loadtest.Phase
	for _, p := range s.phases() {
		phases = append(phases, loadtest.Phase{Schedule: p.Schedule, Length: p.Length})
	}
	return s.evaluate(w.RunPhases(t.Context(), phases...), s.peak)
}

func TestRecoveryJudgesTheServerAndNotTheBacklog(t *testing.T) {
	entries, err := benchio.ProcessBaselines()
	require.NoError(t, err)
	entry := entries[slices.IndexFunc(entries, func(e *baseline.Entry) bool { return e.Name == "overload-recovery" })]
	for name, c := range map[string]struct {
		peak, share float64
		slowFor     time.Duration
		passes      bool
	}{
		"fast":                      {peak: 500, passes: true},
		"slow":                      {peak: 60, passes: true},
		"too slow to fill the pool": {peak: 20, passes: true},
		"short stall":               {peak: 200, slowFor: 2 * time.Second, passes: true},
		"late":                      {peak: 500, share: 0.5, slowFor: 12 * time.Second},
		"slow and late":             {peak: 60, share: 0.5, slowFor: 14 * time.Second},
		"metastable":                {peak: 200, share: 0.4, slowFor: time.Hour},
		"hangs with free clients":   {peak: 10, slowFor: 2 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := offerToQueue(t, spike{peak: c.peak, clients: 512}, c.share, c.slowFor)
				require.Equal(t, c.passes, r.Figures()[entry.Unit] < entry.Limit.Value, "%+v", r)
				require.InDelta(t, 1, r.Figures()[validate.GoodputUnit], 0.1)
				if c.slowFor == 0 {
					require.InDelta(t, r.Drain.Seconds(), r.Recovery.Seconds(), 1+0.15*r.Drain.Seconds(), "the drain time is no gift")
				}
			})
		})
	}
}

func TestSpikeIsDescribedByItsMeasurements(t *testing.T) {
	before := reading{cpu: []int64{1e9, 1e9}, syncTime: []int64{5e9, 0}, queuedStatements: 10}
	after := reading{cpu: []int64{3e9, 9e9}, syncTime: []int64{14e9, 1e9}, queuedStatements: 52}
	x := observedSpike{OverloadResult: OverloadResult{Peak: 200, Completed: 150, Recovery: 21 * time.Second, Drain: 6 * time.Second, Retries: 7}, mix: "tpcb-like",
		resources: describeResources(before, after, figures{"cpu-busy": 0.97, machineload.Unit: 0.4}, 10*time.Second)}
	require.Equal(t, "tpcb-like completed 150 transactions per second in the spike, with 7 retries and 0 failures, and 200 at its peak. "+
		"Its latency was still high 21 s after the spike; a server at that peak drains the clients' backlog in 6 s. "+
		"In the spike the busiest host's CPUs were 97 % busy, and other programs took 40 %. "+
		"Node 2 used the most CPUs (0.80), node 1 synced its log the longest (90 % of the time), and 42 statements waited for admission.", x.describe())
}
