package schedule

import (
	"encoding/json"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/load"
)

// A phaseText is the load of a phase as it passes to a generator, which may lack the file of a replay.
type phaseText struct {
	Length time.Duration
	Rate   string        // "" for a closed loop
	Starts string        // the file of a replay
	Whole  time.Duration // of a prefix
}

// MarshalJSON encodes the length and the schedule.
func (ph Phase) MarshalJSON() ([]byte, error) {
	t, s := phaseText{Length: ph.Length, Rate: ph.Rate}, ph.Schedule
	if p, ok := s.(schedulePrefix); ok {
		s, t.Whole = p.Schedule, p.whole
	}
	if r, ok := s.(recordedStarts); ok {
		t.Starts = r.text
	}
	return json.Marshal(t)
}

// UnmarshalJSON builds a schedule with the same starts.
func (ph *Phase) UnmarshalJSON(data []byte) (err error) {
	var t phaseText
	if err := json.Unmarshal(data, &t); err != nil {
		return err
	}
	*ph = Phase{Length: t.Length, Rate: t.Rate}
	switch {
	case t.Starts != "":
		ph.Schedule, err = load.Replay(strings.NewReader(t.Starts))
	case t.Rate != "":
		ph.Schedule, err = ParseRate(t.Rate)
	}
	if t.Whole > 0 {
		ph.Schedule = schedulePrefix{ph.Schedule, t.Whole}
	}
	return err
}
