package harness

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestDisturbancesSpoilSamples(t *testing.T) {
	for _, c := range []struct {
		name           string
		gap, step, cpu time.Duration // between two readings that end a second before the sample does
		length         time.Duration // of the sample
		failed         bool
		want           string
	}{
		{name: "nothing", gap: disturbancePoll, length: 2 * time.Second, failed: true},
		{name: "a slewed clock", gap: disturbancePoll, step: time.Millisecond, length: 2 * time.Second, failed: true},
		{name: "a busy process", gap: time.Second, cpu: 2 * time.Second, length: 2 * time.Second, failed: true},
		{name: "a step back", gap: disturbancePoll, step: -time.Second, length: 2 * time.Second, want: "disturbed: the wall clock was set by -1s"},
		{name: "a suspension", gap: time.Second, length: 2 * time.Second, want: "disturbed: the process did not run for 900ms"},
		{name: "a step in a long sample", gap: disturbancePoll, step: time.Second, length: time.Hour},
		{name: "the same with failures", gap: disturbancePoll, step: time.Second, length: time.Hour, failed: true, want: "disturbed: the wall clock was set by 1s"},
		{name: "a suspension before the sample", gap: time.Second, length: time.Millisecond},
		{name: "failures after it", gap: time.Second, length: time.Millisecond, failed: true, want: "disturbed: the process did not run for 900ms"},
	} {
		now := time.Now()
		d := disturbanceDetector{last: machineReading{at: now.Add(-time.Second - c.gap)}}
		d.compare(machineReading{now.Add(-time.Second), c.step, c.cpu})
		d.last = machineReading{} // no further readings
		require.Equal(t, c.want, d.spoiling(now.Add(-c.length), c.failed), c.name)
	}
}

// With -bench the detector also watches while tests run, and these may measure in a bubble of package synctest.
func TestVirtualTimeIsNoDisturbance(t *testing.T) {
	var d disturbanceDetector
	d.watch()()
	d.last = d.read() // as while it watches
	d.events = []disturbance{{time.Now(), time.Second, "suspended"}}
	synctest.Test(t, func(t *testing.T) { require.Empty(t, d.spoiling(time.Now(), true)) })
	require.False(t, d.last.at.Before(d.origin), "the next real reading would be years later")
}
