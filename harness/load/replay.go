package load

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"
)

// Bounds of a recorded schedule: 32 MiB in memory, and lines that a terminal
// could still show when one of them is wrong.
const (
	maxRecorded = 4 << 20
	maxLine     = 4 << 10
)

// A Recorded schedule replays recorded start times.
type Recorded struct {
	starts []time.Duration
	period time.Duration // from the first start to that of the repetition
}

// Replay reads a recorded schedule: one line for each start, as a duration from the beginning of the record
// with its unit ("1.25s", "300us"). Starts must not descend. Empty lines and lines that begin with # are
// ignored. A run that is longer than the record repeats it after its mean gap. The record must have at least
// two different starts, and at most 4,194,304. An error has the line number.
func Replay(r io.Reader) (Recorded, error) {
	var rec Recorded
	in := bufio.NewScanner(r)
	in.Buffer(make([]byte, 0, maxLine), maxLine)
	n := 0
	for in.Scan() {
		n++
		text := strings.TrimSpace(in.Text())
		if text == "" || text[0] == '#' {
			continue
		}
		d, err := time.ParseDuration(text)
		switch last := len(rec.starts) - 1; {
		case err != nil:
			return Recorded{}, fmt.Errorf("load: replay: line %d: %.80q: want a duration with its unit, such as 1.25s", n, text)
		case d < 0 || d > maxRecord:
			return Recorded{}, fmt.Errorf("load: replay: line %d: start time %v is out of range: want 0 to %v", n, d, maxRecord)
		case last >= 0 && d < rec.starts[last]:
			return Recorded{}, fmt.Errorf("load: replay: line %d: start time %v is before the previous one, %v", n, d, rec.starts[last])
		case len(rec.starts) == maxRecorded:
			return Recorded{}, fmt.Errorf("load: replay: line %d: more than %d starts: want fewer", n, maxRecorded)
		}
		rec.starts = append(rec.starts, d)
	}
	if err := in.Err(); errors.Is(err, bufio.ErrTooLong) {
		return Recorded{}, fmt.Errorf("load: replay: line %d: more than %d bytes: want a duration", n+1, maxLine)
	} else if err != nil {
		return Recorded{}, fmt.Errorf("load: replay: line %d: %w", n+1, err)
	}
	return rec.withPeriod()
}

// maxRecord bounds the length of a record, so that its repetitions cannot
// overflow within a run.
const maxRecord = 30 * 24 * time.Hour

// withPeriod returns the record with its period set: the time from its first to its last start, plus the mean
// gap. It returns an error unless there are two different starts.
func (s Recorded) withPeriod() (Recorded, error) {
	n := len(s.starts)
	if n < 2 || s.starts[n-1] == s.starts[0] {
		return Recorded{}, fmt.Errorf("load: replay: %d starts, all at one moment: want two moments or more", n)
	}
	length := s.starts[n-1] - s.starts[0]
	s.period = length + max(length/time.Duration(n-1), 1)
	return s, nil
}

// Len returns the number of starts in the record.
func (s Recorded) Len() int { return len(s.starts) }

// Rate returns the mean rate of the record.
func (s Recorded) Rate() float64 { return float64(len(s.starts)) / s.period.Seconds() }

// Check returns an error for a Recorded that is not from Replay.
func (s Recorded) Check() error {
	if len(s.starts) == 0 {
		return errors.New("load: replay: the zero value: want the result of Replay")
	}
	return nil
}

// String returns "replay".
func (s Recorded) String() string { return "replay" }

// Starts returns the recorded starts, repeated. Length and seed have no effect.
func (s Recorded) Starts(time.Duration, uint64) Starts {
	i, base := 0, time.Duration(0)
	return func() time.Duration {
		if i == len(s.starts) {
			i, base = 0, base+s.period
		}
		i++
		return base + s.starts[i-1]
	}
}
