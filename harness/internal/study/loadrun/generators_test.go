package loadrun

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/drive/agent"
	"github.com/phantomdb/phantomdb/harness/internal/drive/dbserver"
	"github.com/phantomdb/phantomdb/harness/internal/drive/loadtest"
	"github.com/phantomdb/phantomdb/harness/internal/drive/pgbench"
	"github.com/phantomdb/phantomdb/harness/internal/drive/pgmock"
	"github.com/phantomdb/phantomdb/harness/internal/drive/schedule"
	"github.com/phantomdb/phantomdb/harness/internal/study/loadresult"
	"github.com/phantomdb/phantomdb/harness/load"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// connectGenerators returns a run of a script by five clients in two generators.
func connectGenerators(t *testing.T, text string, phases ...schedule.Phase) *Run {
	t.Helper()
	hosts, err := agent.StartAll(t.Context(), agent.Specs{{Name: agent.Local}, {Name: agent.Local}})
	require.NoError(t, err)
	t.Cleanup(hosts.Close)
	cfg := Config{Clients: 5, Generators: hosts, Phases: phases, ClientRules: ClientRules{MaxTries: 1, Timeout: time.Minute, MaxLagShare: 1}}
	script, err := pgbench.Parse("s", text)
	require.NoError(t, err)
	cfg.Scripts = []*pgbench.Script{script}
	cfg.Mix, err = load.NewMix(load.Kind{Name: "s", Weight: 1})
	require.NoError(t, err)
	require.NoError(t, cfg.Nodes.Add(new(pgmock.FailOnceServer).Listen(t)))
	r := New(cfg, dbserver.Info{})
	t.Cleanup(r.Close)
	require.NoError(t, r.Connect(t.Context(), &cli.Console{Out: io.Discard, Err: io.Discard}))
	return r
}

// The generators have different latencies, so no mean of their percentiles is one of the whole.
func TestPercentilesOfGeneratorsAreThoseOfThePooledLatencies(t *testing.T) {
	t.Parallel()
	r := connectGenerators(t, "\\set pause case when :client_id < 2 then 8 else 0 end\n\\sleep :pause ms\nselect 1;")
	var mu sync.Mutex
	pooled, watched, w := new(measure.Histogram), int64(0), r.newWorkload()
	w.Ended = func(due, end time.Duration, _ error) {
		mu.Lock()
		defer mu.Unlock()
		pooled.Record(end - due)
	}
	w.Watch = func(s loadtest.Slice) { watched += new(s.All()).Count() }
	ctx, release := r.clients.arm(t.Context())
	defer release(nil)
	phase := schedule.Poisson(200, 1500*time.Millisecond)
	sum := r.clients.offer(ctx, w, phase)[0]

	require.EqualValues(t, len(startsOf(phase.Schedule, phase.Length, 0)), sum.Offered, "as in one process")
	r.clients.report(r.Result)
	for _, n := range []int64{pooled.Count(), sum.Done(), watched, new(loadtest.Sum(sum.Slices).All()).Count(), r.Result.Counts["s"].Acknowledged} {
		require.Equal(t, sum.Offered, n)
	}
	for _, q := range []float64{0, 0.1, 0.5, 0.59, 0.7, 0.9, 0.99, 1} {
		require.Equal(t, pooled.Quantile(q), sum.Latency.Quantile(q), q)
	}
}

func TestLostGeneratorStopsTheRun(t *testing.T) {
	t.Parallel()
	for name, victims := range map[string][]int{"one": {1}, "all": {0, 1}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := connectGenerators(t, "select 1;", schedule.Poisson(50, time.Hour))
			r.Observers = append(r.Observers, func(e loadresult.Event) {
				if _, ok := e.(loadresult.SliceEnded); ok {
					for _, i := range victims {
						_ = r.clients.(*generators).all[i].process.Signal(agent.Kill)
					}
				}
			})
			require.NoError(t, r.Measure(t.Context()))
			v := r.Result.Verdict()
			require.Equal(t, cli.StatusMissing, v.Status)
			require.Contains(t, v.Detail(), "(local) is lost")
			require.False(t, r.Result.HasFigures())
			require.Greater(t, r.clients.countsOf("s").Begun, int64(math.MaxInt32), "its last writes are no violation of a check")
		})
	}
}

func TestGeneratorsEndWithTheContext(t *testing.T) {
	t.Parallel()
	r := connectGenerators(t, "select 1;", schedule.Poisson(50, time.Hour))
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	r.Observers = append(r.Observers, func(e loadresult.Event) {
		if _, ok := e.(loadresult.SliceEnded); ok {
			cancel()
		}
	})
	require.NoError(t, r.Measure(ctx))
	require.Equal(t, cli.StatusInterrupted, r.Result.Verdict().Status)
	require.True(t, r.Result.Measurements[0].Result.Interrupted)
	require.Equal(t, r.Result.Counts["s"].Acknowledged, r.Result.Measurements[0].Result.Done())
}

func startsOf(s load.Schedule, length time.Duration, seed uint64) (all []time.Duration) {
	next := s.Starts(length, seed)
	for due := next(); due < length; due = next() {
		all = append(all, due)
	}
	return all
}

// The parts of a schedule that has passed through JSON are together the original, and each is in proportion to its clients.
func TestPartsAreTheWholeSchedule(t *testing.T) {
	file := filepath.Join(t.TempDir(), "starts.txt")
	require.NoError(t, os.WriteFile(file, []byte("0s\n0.1s\n0.1s\n0.35s\n0.9s\n"), 0o600))
	phases, err := schedule.ParsePhases([]string{"a 5s 100", "b 5s 10..300", "c 5s spike:20..500", "d 5s replay:" + file})
	require.NoError(t, err)
	require.NoError(t, os.Remove(file))
	for _, ph := range append(phases, phases[1].Prefix(time.Second), phases[3].Prefix(time.Second), schedule.Poisson(1e3/3, time.Second)) {
		data, err := json.Marshal(ph)
		require.NoError(t, err)
		var sent schedule.Phase
		require.NoError(t, json.Unmarshal(data, &sent))
		for _, size := range [][2]int{{2, 2}, {2, 3}, {3, 20}, {4, 6}} {
			whole, clients := startsOf(ph.Schedule, ph.Length, 7), size[1]
			var together []time.Duration
			for i := range size[0] {
				p := part{i, size[0]}
				own := startsOf(p.schedule(sent.Schedule, clients), sent.Length, 7)
				first, end := p.clients(clients)
				require.InDelta(t, len(whole)*(end-first)/clients, len(own), 2, fmt.Sprint(ph.Rate, size))
				together = append(together, own...)
			}
			slices.Sort(together)
			require.Equal(t, whole, together, ph.Rate)
		}
	}
}
