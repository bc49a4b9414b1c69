package harness

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestWatchdogMeasuresSilence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fired := 0
		w := &watchdog{limit: time.Minute, fire: func() { fired++ }}
		processWatchdog.Store(w)
		defer processWatchdog.Store(nil)
		reportProgress() // no run is watched yet

		w.watchBenchmark(0)
		for range 10 {
			time.Sleep(59 * time.Second)
			reportProgress()
		}
		w.watchBenchmark(0) // a child of the first one
		time.Sleep(59 * time.Second)
		w.unwatchBenchmark()
		time.Sleep(59 * time.Second)
		synctest.Wait()
		require.Zero(t, fired, "ten minutes with signs of life")
		w.unwatchBenchmark()
		time.Sleep(time.Hour)
		synctest.Wait()
		require.Zero(t, fired, "no run is watched any more")

		w.watchBenchmark(0)
		time.Sleep(61 * time.Second)
		synctest.Wait()
		require.Equal(t, 1, fired)
		w.unwatchBenchmark()
	})
}

// A plain loop of an hour is silent for an hour; one that gave a sign of life
// is measured by its silence since.
func TestWatchdogAllowsForTheLength(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fired := 0
		w := &watchdog{limit: time.Minute, fire: func() { fired++ }}
		processWatchdog.Store(w)
		defer processWatchdog.Store(nil)
		for range 2 { // the first has no timer yet
			w.watchBenchmark(time.Hour)
			time.Sleep(time.Hour + 59*time.Second)
			synctest.Wait()
			require.Zero(t, fired)
			w.unwatchBenchmark()
		}
		w.watchBenchmark(time.Hour)
		reportProgress()
		time.Sleep(61 * time.Second)
		synctest.Wait()
		require.Equal(t, 1, fired)
		w.unwatchBenchmark()
		w.watchBenchmark(time.Hour)
		time.Sleep(time.Hour + 61*time.Second)
		synctest.Wait()
		require.Equal(t, 2, fired)
		w.unwatchBenchmark()
	})
}

// Completed operations count as progress, however many were requested. One that hangs does not.
func TestWatchdogOverMicro(t *testing.T) {
	for _, c := range []struct {
		name, benchtime string
		took            time.Duration
		hangs           int // the operation that takes an hour; 0: none
	}{
		{"few and slow", "100x", 20 * time.Second, 0},
		{"many", "10000x", 700 * time.Millisecond, 0},
		{"a hang", "3000x", time.Millisecond, 2500},
	} {
		t.Run(c.name, func(t *testing.T) {
			fired, n := 0, 0
			inBubble(t, c.benchtime, func(b *testing.B) {
				processWatchdog.Store(&watchdog{limit: 13 * time.Minute, fire: func() { fired++ }})
				defer processWatchdog.Store(nil)
				Micro(b, func() error {
					if n++; n == c.hangs {
						time.Sleep(time.Hour)
					}
					time.Sleep(c.took)
					return nil
				})
			})
			if c.hangs > 0 {
				require.Equal(t, 1, fired)
			} else {
				require.Zero(t, fired)
			}
		})
	}
}

func TestWatchdogShowsGoroutines(t *testing.T) {
	var out bytes.Buffer
	writeDiagnosis(&out, time.Minute)
	require.Contains(t, out.String(), "no progress for 1m0s")
	require.Contains(t, out.String(), "TestWatchdogShowsGoroutines")
}
