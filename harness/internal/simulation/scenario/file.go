package scenario

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"time"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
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

// Read returns the scenario in a file, which people may have edited.
func Read(path string) (s Scenario, err error) {
	b, err := os.ReadFile(path)
	if err != nil {
		return s, err
	}
	d := json.NewDecoder(transform.NewReader(bytes.NewReader(b), unicode.BOMOverride(transform.Nop)))
	d.DisallowUnknownFields()
	if err = d.Decode(&s); err == nil {
		err = s.check()
	}
	if err != nil {
		return s, fmt.Errorf("scenario %s: %w", path, err)
	}
	return s, nil
}

func (s Scenario) check() error {
	if s.Nodes < 3 || s.Think <= 0 {
		return fmt.Errorf("it has %d nodes and a think time of %v, expected at least 3 and above 0", s.Nodes, time.Duration(s.Think))
	}
	if min(s.LinkDelay, s.SyncDelay, s.AdvisoryLease) <= 0 {
		return errors.New("expected LinkDelay, SyncDelay and AdvisoryLease above 0")
	}
	for _, c := range s.Clients {
		if !slices.Contains(Workloads, c.Workload) {
			return fmt.Errorf("workload %q, expected one of %q", c.Workload, Workloads)
		}
		if !c.Workload.RunsAt(s.Format) {
			return fmt.Errorf("workload %q needs a later Format than %d; 0 is the latest", c.Workload, s.Format)
		}
	}
	for _, f := range s.Faults {
		switch {
		case !slices.Contains(Kinds, f.Kind):
			return fmt.Errorf("fault %q, expected one of %q", f.Kind, Kinds)
		case min(f.Node, f.Other, f.Pick) < 0:
			return fmt.Errorf("fault %q at %v: expected Node, Other and Pick from 0", f.Kind, time.Duration(f.At))
		case f.Stays && !slices.Contains(staying, f.Kind):
			return fmt.Errorf("fault %q stays, expected one of %q", f.Kind, staying)
		}
	}
	return nil
}
