package workload

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/drive/loadtest"
)

// Terminals are the emulated users of a mix.
type Terminals struct {
	Count  string                   // an expression
	Waits  map[string]loadtest.Wait // by script
	Levels []string
}

// maxWait guards against a wrong unit.
const maxWait = 24 * time.Hour

// addTerminals adds the mix of a [terminals] section. A line is a level, or a line of a mix with a keying time and a mean think time.
func (w *Workload) addTerminals(s section) error {
	if slices.ContainsFunc(w.Mixes, func(m Mix) bool { return m.Name == s.kind }) {
		return errors.New("there was a mix of that name before")
	}
	t := &Terminals{Count: strings.TrimSpace(s.name + " " + s.rest), Waits: map[string]loadtest.Wait{}}
	if t.Count == "" {
		return errors.New("expected their number, such as [terminals 10 * :scale]")
	}
	var weights []string
	for _, line := range logicalLines(s.text) {
		if strings.Contains(line, "<") {
			t.Levels = append(t.Levels, line)
			continue
		}
		words := strings.Fields(line)
		if len(words) != 4 {
			return fmt.Errorf("%q: expected a level, or a script with its weight, keying time and mean think time, such as order 90 18s 12s", line)
		}
		keying, keyingErr := time.ParseDuration(words[2])
		think, thinkErr := time.ParseDuration(words[3])
		if longer := max(keying, think); keyingErr != nil || thinkErr != nil || min(keying, think) < 0 || longer < time.Millisecond || longer > maxWait {
			return fmt.Errorf("%q: expected two times such as 18s 12s, the longer one from 1ms to 24h", line)
		}
		t.Waits[words[0]] = loadtest.Wait{Keying: keying, MeanThink: think}
		weights = append(weights, words[0]+" "+words[1])
	}
	return w.addMix(Mix{Name: s.kind, Terminals: t}, weights)
}
