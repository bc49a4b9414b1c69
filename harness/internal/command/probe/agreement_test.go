package probe

import (
	"bytes"
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/drive/loadtest"
	"github.com/phantomdb/phantomdb/harness/internal/judge/capacity"
	"github.com/phantomdb/phantomdb/harness/internal/judge/slo"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
	"github.com/phantomdb/phantomdb/harness/internal/study/loadresult"
	"github.com/phantomdb/phantomdb/harness/internal/study/loadtext"
	"github.com/phantomdb/phantomdb/harness/load"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// load, plan and probe judge the same operations. Of each thousand, some fail and some take a second. With seven of each, neither alone
// exceeds a p99, but both together do.
func TestLoadPlanAndProbeAgree(t *testing.T) {
	const limit = 500 * time.Millisecond
	level, err := slo.Parse("p99 < 500ms")
	require.NoError(t, err)
	mix, err := load.NewMix(load.Kind{Name: "p99", Weight: 1})
	require.NoError(t, err)
	for _, x := range []struct {
		failing, slow int64
		holds         bool
	}{{7, 7, false}, {7, 0, true}, {0, 7, true}, {4, 4, true}, {9, 3, false}, {0, 14, false}, {14, 0, false}} {
		synctest.Test(t, func(t *testing.T) {
			p := &Prober{config: &Config{errors: 0.01, p99: limit}, tally: newTally(measure.StartClock(), []string{"db1"})}
			var count atomic.Int64
			w := &loadtest.Workload{Clients: 20, Mix: mix, Do: func(context.Context, int, int) error {
				switch n := count.Add(1) % 1000; {
				case n < x.failing:
					return errors.New("division by zero")
				case n < x.failing+x.slow:
					time.Sleep(time.Second) // the latency of a slow operation
				}
				time.Sleep(time.Millisecond) // that of any operation
				return nil
			}}
			w.Ended = func(due, _ time.Duration, err error) {
				if err != nil {
					p.tally.recordFailure(0, KindRead, due, err)
				} else {
					p.tally.recordSuccess(0, KindRead, due)
				}
			}
			r := &loadresult.Result{Load: loadresult.Load{BenchmarkName: "p99", Levels: slo.Levels{level}}}
			r.Measurements = []loadresult.Measurement{{Load: "100", Result: w.Run(t.Context(), load.Constant(100), 20*time.Second)}}
			var text bytes.Buffer
			require.NoError(t, loadtext.Write(r, &text))
			capacities := capacity.Capacities(results.Read("out.txt", &text), limit)
			require.Equal(t, []bool{x.holds, x.holds, x.holds}, []bool{r.Verdict().Status == 0, len(capacities) == 1, p.Findings().Status == 0}, "%+v", x)
			if x.failing == 7 && x.slow == 7 {
				require.Equal(t, "Missed the service level p99 < 500ms: measured 1 s, since the 0.7 % that failed count as slowest (1 ms without them)", r.Verdict().Headline)
			}
		})
	}
}
