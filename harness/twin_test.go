package harness

import (
	"errors"
	"os"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// BenchmarkTwinChild has operations of 3 ms, which send a message before their answer and one after it.
func BenchmarkTwinChild(b *testing.B) {
	fault, ok := strings.CutPrefix(os.Getenv(childVar), "twin:")
	if !ok {
		b.SkipNow() // only the tests below run it
	}
	starts := 0
	b.Run(Name("clock", "virtual"), func(b *testing.B) {
		Twin(b, 40, time.Millisecond, func(tb testing.TB) (Spec, func(*Client) error) {
			starts++
			require.LessOrEqual(tb, starts, 2, "one start for each sample")
			require.NotEqual(tb, "start", fault)
			tb.Cleanup(func() { require.NotEqual(tb, "cleanup", fault) })
			var messages atomic.Int64
			counters := func() Counters { return Counters{Messages: messages.Load()} }
			return Spec{Clients: 4, Warmup: 8, Counters: counters}, func(c *Client) error {
				switch {
				case fault == "operation" && c.Iter == 5:
					return errors.New("the row is gone")
				case fault == "hang":
					<-c.Context.Done()
					return c.Context.Err()
				}
				messages.Add(1)
				time.Sleep(3 * time.Millisecond)
				time.AfterFunc(time.Millisecond, func() { messages.Add(1) })
				return nil
			}
		})
	})
}

func twinChild(t *testing.T, fault, benchtime string) (stdout, stderr string, status int) {
	return child(t, "twin:"+fault, nil, "-test.run=^$", "-test.bench=TwinChild", "-test.count=2", "-test.benchtime="+benchtime)
}

func TestTwinCountsOneFixedList(t *testing.T) {
	line := regexp.MustCompile(`clock=virtual\S*\s+40\s.* ns/op.* 2\.000 msgs/op\s+3000000 virtual-ns/op`)
	for _, benchtime := range []string{"1x", "7x", "10ms"} {
		stdout, stderr, status := twinChild(t, "", benchtime)
		require.Zero(t, status, stdout+stderr)
		require.Len(t, line.FindAllString(stdout, -1), 2, stdout)
	}
}

func TestTwinFailsItsBenchmark(t *testing.T) {
	for fault, want := range map[string]string{"start": `"start"`, "operation": "the row is gone", "hang": "context canceled", "cleanup": `"cleanup"`} {
		stdout, stderr, status := twinChild(t, fault, "1x")
		require.Equal(t, 1, status, stdout+stderr)
		require.Contains(t, stdout, want)
		require.NotContains(t, stdout, " ns/op\t")
	}
}
