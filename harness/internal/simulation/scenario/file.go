package scenario

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfile"
)

// insideElement matches the line breaks within a client or a fault.
var insideElement = regexp.MustCompile(`\n {6}|\n {4}(})`)

// Write saves the scenario in a file, with a line for each client and each fault.
func (s Scenario) Write(path string) error {
	b, err := json.MarshalIndent(s, "", "  ")
	if err != nil {
		return err
	}
	return os.WriteFile(path, append(insideElement.ReplaceAll(b, []byte(" $1")), '\n'), 0o600)
}

// Read returns the scenario in a file, which people may have edited. It sorts the faults by time.
func Read(path string) (s Scenario, err error) {
	b, err := os.ReadFile(path)
	if err != nil {
		return s, err
	}
	text, err := textfile.Decode(b)
	if err == nil {
		err = s.decode([]byte(text))
	}
	if err == nil {
		err = s.check()
	}
	if err != nil {
		return s, fmt.Errorf("scenario %s: %w", path, err)
	}
	s.sortFaults()
	return s, nil
}

func (s *Scenario) decode(b []byte) error {
	d := json.NewDecoder(bytes.NewReader(b))
	d.DisallowUnknownFields()
	err := d.Decode(s)
	var syntax *json.SyntaxError
	switch {
	case errors.As(err, &syntax):
		return fmt.Errorf("line %d: %w", 1+bytes.Count(b[:syntax.Offset], []byte("\n")), err)
	case errors.Is(err, io.EOF):
		return errors.New("the file is empty")
	case err == nil && len(bytes.TrimSpace(b[d.InputOffset():])) > 0:
		return errors.New("there is more text after its closing brace")
	}
	return err
}

// Limits of a scenario, beyond which a run would not end in the real time that it gets.
const (
	maxNodes         = 20
	maxLength        = Duration(10 * time.Minute)
	minShardBytes    = 16 << 10
	maxRestingWindow = Duration(time.Second)
)

func (s Scenario) check() error {
	switch {
	case s.Nodes < 3 || s.Nodes > maxNodes:
		return fmt.Errorf("%d Nodes, expected at least 3 and at most %d", s.Nodes, maxNodes)
	case s.Length < 0 || s.Length > maxLength:
		return fmt.Errorf("a Length of %v, expected from 0 to %v", time.Duration(s.Length), time.Duration(maxLength))
	case min(s.Think, s.LinkDelay, s.SyncDelay, s.AdvisoryLease) <= 0:
		return errors.New("expected Think, LinkDelay, SyncDelay and AdvisoryLease above 0")
	case s.Format != 0 && (s.Format < meta.MinFormat || s.Format > meta.Format):
		return fmt.Errorf("a Format of %d, expected from %d to %d, or 0 for the latest", s.Format, meta.MinFormat, meta.Format)
	case s.ShardBytes != 0 && (s.ShardBytes < minShardBytes || s.LoadWindow <= 0 || s.LoadWindow > maxRestingWindow):
		return fmt.Errorf("ShardBytes of %d: expected %d or more, and a LoadWindow of at most %v, so that shards merge in time",
			s.ShardBytes, minShardBytes, time.Duration(maxRestingWindow))
	}
	for _, c := range s.Clients {
		if !slices.Contains(Workloads, c.Workload) {
			return fmt.Errorf("workload %q, expected one of %q", c.Workload, Workloads)
		}
		if c.From < 0 || c.Until < c.From {
			return fmt.Errorf("workload %q from %v until %v, expected times from 0 in this order", c.Workload, time.Duration(c.From), time.Duration(c.Until))
		}
	}
	for _, f := range s.Faults {
		switch {
		case !slices.Contains(Kinds, f.Kind):
			return fmt.Errorf("fault %q, expected one of %q", f.Kind, Kinds)
		case min(f.Node, f.Other, f.Pick) < 0:
			return fmt.Errorf("fault %q at %v: expected Node, Other and Pick from 0", f.Kind, time.Duration(f.At))
		case f.At < 0 || f.At > s.Length || f.For < 0:
			return fmt.Errorf("fault %q at %v for %v: expected times from 0, and At within Length", f.Kind, time.Duration(f.At), time.Duration(f.For))
		case f.Stays && !slices.Contains(staying, f.Kind):
			return fmt.Errorf("fault %q stays, expected one of %q", f.Kind, staying)
		}
	}
	return nil
}
