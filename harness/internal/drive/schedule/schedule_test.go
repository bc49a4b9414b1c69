package schedule_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/drive/schedule"
)

func TestScheduleRates(t *testing.T) {
	starts := filepath.Join(t.TempDir(), "starts.txt")
	require.NoError(t, os.WriteFile(starts, []byte("0s\n500ms\n1s\n1s\n"), 0o600))
	for text, mean := range map[string]float64{
		"500": 500, "500/s": 500, "100..300": 200, "100,200,600": 300, "spike:100..1000": 190, "spike:100": 190, "sine:100..300x3": 200, "replay:" + starts: 3,
	} {
		s, err := schedule.ParseRate(text)
		require.NoError(t, err, text)
		require.InDelta(t, mean, s.Rate(), 1e-9, text)
	}
	for _, text := range []string{"", "fast", "1..2..3", "wave:1..2", "spike:1,2", "sine:5", "sine:1..2xx", "sine:3..1", "replay:missing.txt", "-1", "NaN"} {
		_, err := schedule.ParseRate(text)
		require.Error(t, err, text)
	}
}

func TestScheduleWrongPhases(t *testing.T) {
	for text, want := range map[string]string{
		"rush":              "expected a name, a time and a rate",
		"rush 1m":           "expected a name, a time and a rate",
		"Rush 1m 5":         "the name Rush: expected lowercase letters",
		"rush-8 1m 5":       "the name rush-8: expected lowercase letters",
		"rush soon 5":       "a time of soon: expected 1s or more",
		"rush 1ms 5":        "a time of 1ms: expected 1s or more",
		"rush 1m spike:5,6": "spike:5,6: expected 500",
	} {
		_, err := schedule.ParsePhase(text)
		require.ErrorContains(t, err, want)
	}
	ph := func(name string) schedule.Phase { return schedule.Phase{Name: name, Length: time.Second} }
	require.NoError(t, schedule.CheckPhases([]schedule.Phase{ph("warm"), ph("a"), ph("warm"), ph("b")}))
	require.ErrorContains(t, schedule.CheckPhases([]schedule.Phase{ph("a"), ph("a")}), "two phases a")
	require.ErrorContains(t, schedule.CheckPhases([]schedule.Phase{ph("warm")}), "none would be measured")
}

func TestScheduleNamesOfRates(t *testing.T) {
	for rate, want := range map[string]string{"100": "100/s", "100/s": "100/s", "1,500": "1, then 500/s", "5/s..9/s": "5..9/s"} {
		require.Equal(t, want, schedule.Phase{Rate: rate}.String())
	}
}
