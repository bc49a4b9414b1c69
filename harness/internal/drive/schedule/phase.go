package schedule

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/fault"
	"github.com/phantomdb/phantomdb/harness/load"
)

// A Phase is a part of a run with its own load.
type Phase struct {
	Name     string // "" for the only one
	Title    string // replaces name and rate in tables
	Length   time.Duration
	Rate     string        // as the user wrote it
	Schedule load.Schedule // nil: a closed loop
	Faults   []fault.Kind  // that happen in it, each once
}

// Warm is the name of phases that are not measured.
const Warm = "warm"

// maxPhases bounds the memory: each phase has its own latencies.
const maxPhases = 50

// phaseName excludes names that end like the processor count of a benchmark, such as -8.
var phaseName = regexp.MustCompile(`^[a-z0-9]+(-[a-z][a-z0-9]*)*$`)

// faultsWord precedes the faults of a phase.
const faultsWord = "with"

// ParsePhase reads "rush 1m 500..3000" or "night 10m 50 with backup,analyze".
func ParsePhase(text string) (Phase, error) {
	words, faults := strings.Fields(text), []string(nil)
	if i := slices.Index(words, faultsWord); i >= 0 {
		words, faults = words[:i], words[i+1:]
		if len(faults) == 0 {
			return Phase{}, fmt.Errorf("expected faults after %s, such as backup,analyze", faultsWord)
		}
	}
	if len(words) < 3 {
		return Phase{}, errors.New("expected a name, a time and a rate, such as 'rush 1m 500..3000'")
	}
	ph := Phase{Name: words[0], Rate: strings.Join(words[2:], " "), Faults: ParseFaults(strings.Join(faults, ""))}
	if !phaseName.MatchString(ph.Name) {
		return ph, fmt.Errorf("the name %s: expected lowercase letters and digits, such as rush", ph.Name)
	}
	var err error
	if ph.Length, err = time.ParseDuration(words[1]); err != nil || ph.Length < time.Second {
		return ph, fmt.Errorf("a time of %s: expected 1s or more", words[1])
	}
	if ph.Schedule, err = ParseRate(ph.Rate); err != nil {
		return ph, fmt.Errorf("%s: %w", ph.Rate, err)
	}
	return ph, nil
}

// ParsePhases reads one phase per line.
func ParsePhases(lines []string) (all []Phase, err error) {
	for _, line := range lines {
		ph, err := ParsePhase(line)
		if err != nil {
			return nil, fmt.Errorf("%q: %w", line, err)
		}
		all = append(all, ph)
	}
	return all, CheckPhases(all)
}

// CheckPhases returns an error if measured phases share a name, if there are more than maxPhases, or if all are
// warm-ups.
func CheckPhases(all []Phase) error {
	if len(all) == 0 {
		return nil
	}
	var names []string
	for _, ph := range all {
		if ph.Name != Warm && slices.Contains(names, ph.Name) {
			return fmt.Errorf("two phases %s: expected different names", ph.Name)
		}
		names = append(names, ph.Name)
	}
	if len(names) > maxPhases {
		return fmt.Errorf("%d phases: expected at most %d", len(names), maxPhases)
	}
	if !slices.ContainsFunc(names, func(name string) bool { return name != Warm }) {
		return fmt.Errorf("all phases are called %s: none would be measured", Warm)
	}
	return nil
}

// ScalePhases scales the lengths of all phases so that their sum is --for: a day can be replayed within an hour.
func ScalePhases(all []Phase, length time.Duration) error {
	share := float64(length) / float64(SumDurations(all))
	for i := range all {
		ph := &all[i]
		if ph.Length = time.Duration(share * float64(ph.Length)).Round(time.Millisecond); ph.Length < time.Second {
			return fmt.Errorf("--for %v: phase %s would take %v, expected 1s or more", length, ph.Name, ph.Length)
		}
	}
	return nil
}

// HasPhase reports whether a phase has a name.
func HasPhase(all []Phase, name string) bool {
	return slices.ContainsFunc(all, func(ph Phase) bool { return ph.Name == name })
}

// PhaseAt returns the index of the phase at a time. The last phase has no end.
func PhaseAt(phases []Phase, at time.Duration) int {
	for i, ph := range phases {
		if at -= ph.Length; at < 0 {
			return i
		}
	}
	return len(phases) - 1
}

// String returns the name of the phase in tables.
func (ph Phase) String() string {
	if ph.Title != "" {
		return ph.Title
	}
	rate := ph.Rate
	if !strings.HasPrefix(rate, replayPrefix+":") {
		rate = strings.ReplaceAll(strings.ReplaceAll(rate, "/s", ""), ",", ", then ") + "/s"
	}
	if ph.Name == "" {
		return rate
	}
	return ph.Name + ", " + rate
}

// IsSpike reports whether the rate of the phase is a spike.
func (ph Phase) IsSpike() bool { return strings.HasPrefix(ph.Rate, spikePrefix+":") }

// Poisson returns a phase with random arrivals, or a closed loop for a rate of 0.
func Poisson(rate float64, length time.Duration) Phase {
	if rate == 0 {
		return Phase{Length: length}
	}
	return Phase{Length: length, Rate: strconv.FormatFloat(rate, 'f', -1, 64), Schedule: load.Poisson(rate)}
}

// Prefix returns a phase with the first starts of this one, for a warm-up.
func (ph Phase) Prefix(length time.Duration) Phase {
	return Phase{Length: length, Rate: ph.Rate, Schedule: schedulePrefix{ph.Schedule, ph.Length}}
}

// A schedulePrefix is the first part of a schedule that stretches over a longer time.
type schedulePrefix struct {
	load.Schedule
	whole time.Duration
}

// Starts returns the starts of the schedule at its whole length. It ignores the length that the caller gives.
func (b schedulePrefix) Starts(_ time.Duration, seed uint64) load.Starts {
	return b.Schedule.Starts(b.whole, seed)
}

// SumDurations returns the length of all phases.
func SumDurations(phases []Phase) (length time.Duration) {
	for _, ph := range phases {
		length += ph.Length
	}
	return length
}

// ParseFaults parses kinds of faults, separated by commas. It does not validate them.
func ParseFaults(text string) (kinds []fault.Kind) {
	if text == "" {
		return nil
	}
	for k := range strings.SplitSeq(text, ",") {
		kinds = append(kinds, fault.Kind(strings.TrimSpace(k)))
	}
	return kinds
}
