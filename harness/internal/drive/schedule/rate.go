package schedule

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/drive/source"
	"github.com/phantomdb/phantomdb/harness/load"
)

// The shapes of a rate that have a name before it.
const (
	spikePrefix  = "spike"
	sinePrefix   = "sine"
	replayPrefix = "replay"
)

// SpikeShare is the part of the time in which a spike lasts, in its middle, and defaultSpikeFactor the load if only one rate is given.
const (
	SpikeShare         = 0.1
	defaultSpikeFactor = 10
)

var errRate = errors.New("expected 500, 500..3000, 500,1000,2000, spike:500..5000, sine:500..1500x3 or replay:FILE")

// ParseRate reads a load: one rate, two with a ramp between them, steps, or a shape with its name before it.
func ParseRate(text string) (load.Schedule, error) {
	shape, rest, ok := strings.Cut(text, ":")
	if !ok {
		shape, rest = "", text
	}
	if shape == replayPrefix {
		return replayStarts(rest)
	}
	waves := 1
	if shape == sinePrefix {
		if before, times, ok := strings.Cut(rest, "x"); ok {
			n, err := strconv.Atoi(times)
			if err != nil {
				return nil, fmt.Errorf("%q is not a number of waves", times)
			}
			rest, waves = before, n
		}
	}
	rates, isRange, err := parseRates(rest)
	if err != nil {
		return nil, err
	}
	var s load.Schedule
	switch {
	case shape == "" && isRange:
		s = load.Ramp(rates[0], rates[1]).Random()
	case shape == "" && len(rates) == 1:
		s = load.Poisson(rates[0])
	case shape == "":
		s = load.Step(rates...).Random()
	case shape == spikePrefix && isRange:
		s = load.Spike(rates[0], rates[1], SpikeShare).Random()
	case shape == spikePrefix && len(rates) == 1:
		s = load.Spike(rates[0], defaultSpikeFactor*rates[0], SpikeShare).Random()
	case shape == sinePrefix && isRange:
		s = load.Sine((rates[0]+rates[1])/2, (rates[1]-rates[0])/2, waves).Random()
	default:
		return nil, errRate
	}
	return s, s.Check()
}

// parseRates reads "500", "500,1000" or "500..3000". A range has two rates.
func parseRates(text string) (rates []float64, isRange bool, err error) {
	separator := ","
	if isRange = strings.Contains(text, ".."); isRange {
		separator = ".."
	}
	for _, r := range strings.Split(text, separator) {
		if r = strings.TrimSuffix(strings.TrimSpace(r), "/s"); len(rates) > 0 && !isRange && len(r) == 3 && r[0] == '0' && r[1] != '.' {
			return nil, false, errors.New("a comma separates steps: expected a rate without a thousands separator")
		}
		f, err := strconv.ParseFloat(r, 64)
		if err != nil {
			return nil, false, fmt.Errorf("%q is not a number", r)
		}
		rates = append(rates, f)
	}
	if isRange && len(rates) != 2 {
		return nil, false, errRate
	}
	return rates, isRange, nil
}

// replayStarts reads a file with the start times of transactions, one per line.
func replayStarts(path string) (load.Schedule, error) {
	text, err := source.ReadText(path)
	if err != nil {
		return nil, err
	}
	s, err := load.Replay(strings.NewReader(text))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return recordedStarts{s, text}, nil
}

// recordedStarts are the starts of a file, with its text.
type recordedStarts struct {
	load.Recorded

	text string
}

// RateParameter formats a rate for the name of a benchmark.
func RateParameter(text string) string {
	if shape, _, _ := strings.Cut(text, ":"); shape == replayPrefix {
		return shape
	}
	return strings.NewReplacer(",", "+", ":", "=", " ", "").Replace(text)
}
