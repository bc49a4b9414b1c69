package livepage

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"time"

	"github.com/phantomdb/phantomdb/harness/artifact"
)

// maxPageBytes is several times the largest page.
const maxPageBytes = 64 << 20

// aroundSeconds is half the width of the window from which a range is computed.
const aroundSeconds = 5

// An Earlier is an earlier run, read from the file of its page.
type Earlier struct {
	About  About
	points []Point
}

// ReadEarlier reads a file that Write has written.
func ReadEarlier(path string) (*Earlier, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, maxPageBytes+1))
	if err != nil {
		return nil, err
	}
	var u update
	if err := decodePage(text, &u); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return &Earlier{*u.About, u.Points}, nil
}

// decodePage extracts the JSON data from the HTML of a page into u, and validates it.
func decodePage(page []byte, u *update) error {
	if len(page) > maxPageBytes {
		return fmt.Errorf("more than %d bytes: expected the page of a run", maxPageBytes)
	}
	_, rest, begins := bytes.Cut(page, []byte(`<script type="application/json" id="data">`))
	data, _, ends := bytes.Cut(rest, []byte("</script>"))
	if !begins || !ends {
		return errors.New("expected the page of a run, as phantom load --page writes it")
	}
	if err := json.Unmarshal(data, u); err != nil {
		return fmt.Errorf("the data of the page: %w", err)
	}
	if u.About == nil || u.About.Schema != Schema {
		return fmt.Errorf("expected the page of a run with data of schema %d", Schema)
	}
	for _, x := range u.Points {
		if len(x.Done) == 0 || len(x.P50) == 0 || len(x.P99) == 0 {
			return errors.New("the data of the page: a point without values")
		}
	}
	return nil
}

// Around returns the lowest and highest throughput, p50 and p99 within aroundSeconds of a time after the start of a
// phase (numbered from 0). It returns nil if the phase has no points there.
func (e *Earlier) Around(phase int, after time.Duration) *Range {
	var phases []Mark
	for _, m := range e.About.Marks {
		if m.Kind == Phase {
			phases = append(phases, m)
		}
	}
	if phase >= len(phases) {
		return nil
	}
	begin, end := phases[phase].From, math.Inf(1)
	if to := phases[phase].To; to != nil {
		end = *to
	}
	var r *Range
	for _, x := range e.points {
		if x.At > begin && x.At <= end && math.Abs(x.At-begin-after.Seconds()) <= aroundSeconds {
			both := func(list artifact.Floats) artifact.Floats { return artifact.Floats{list[0], list[0]} }
			r = r.union(&Range{both(x.Done), both(x.P50), both(x.P99)})
		}
	}
	return r
}
