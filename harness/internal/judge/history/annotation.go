package history

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/wholefile"
)

// An Annotation says how changes were dealt with, so that they are not reported again.
type Annotation struct {
	Schema int       `json:"schema"` // set by Annotate
	Time   time.Time `json:"time"`
	// Verdict is StateAccepted or StateFixed.
	//
	// Accepted: the new level is intended. Later runs are compared with it, and not with earlier ones.
	//
	// Fixed: the runs of the new level up to Time are ignored. Later runs are compared with the level before.
	Verdict State  `json:"verdict"`
	Reason  string `json:"reason"`
	// Changes are the changes as reported. The annotation applies to every machine.
	Changes []Change `json:"changes"`
}

// check returns an error unless the annotation has a current schema, a time, a valid verdict, a reason, and changes whose run
// IDs are well formed and in order.
func (a *Annotation) check() error {
	switch {
	case a.Schema < Schema:
		return fmt.Errorf("schema %d: expected %d", a.Schema, Schema)
	case a.Time.IsZero():
		return errors.New("no time: expected one")
	case a.Verdict != StateAccepted && a.Verdict != StateFixed:
		return fmt.Errorf("verdict %q: expected %q or %q", a.Verdict, StateAccepted, StateFixed)
	case strings.TrimSpace(a.Reason) == "":
		return errors.New("no reason: expected one")
	case len(a.Changes) == 0:
		return errors.New("no changes: expected at least one")
	}
	for i := range a.Changes {
		if c := &a.Changes[i]; !idForm.MatchString(c.From) || !idForm.MatchString(c.To) || c.To < c.From {
			return fmt.Errorf("change %s of %s from %q to %q: expected the IDs of runs, the earlier first", c.Unit, c.Benchmark, c.From, c.To)
		}
	}
	return nil
}

// changeOf returns the annotated change of a series, with the annotation's verdict and reason. For a fixed change, To
// is the time of the annotation: the runs up to then are ignored.
func (a *Annotation) changeOf(k Key) (c Change, ok bool) {
	i := slices.IndexFunc(a.Changes, func(c Change) bool { return c.Key == k })
	if i < 0 {
		return Change{}, false
	}
	c = a.Changes[i]
	if c.State, c.Reason = a.Verdict, a.Reason; c.State == StateFixed {
		c.To = a.Time.UTC().Format(timeForm)
	}
	return c, true
}

// Annotate stores an annotation.
func (s *Store) Annotate(a Annotation) error {
	a.Schema, a.Time = Schema, a.Time.UTC().Truncate(time.Second)
	if err := a.check(); err != nil {
		return fmt.Errorf("history: annotation: %w", err)
	}
	text, err := json.MarshalIndent(a, "", "\t")
	if err != nil {
		return fmt.Errorf("history: annotation: %w", err)
	}
	text = append(text, '\n')
	return writeAtomically(filepath.Join(s.dir, annotationsDir, a.Time.Format(timeForm)+"-"+checksum(text)[:12]+".json"), text)
}

// Annotations returns all annotations by time. An unreadable file is an error: without its
// annotation, a change that was dealt with would be reported again.
func (s *Store) Annotations() ([]Annotation, error) {
	names, err := readFolder(filepath.Join(s.dir, annotationsDir))
	if err != nil {
		return nil, err
	}
	var list []Annotation
	var problems []error
	for _, name := range names {
		if strings.HasSuffix(name, wholefile.Temporary) {
			continue
		}
		path := filepath.Join(s.dir, annotationsDir, name)
		a, err := readAnnotation(path)
		if err != nil {
			problems = append(problems, fmt.Errorf("history: %s: %w", path, err))
			continue
		}
		list = append(list, a)
	}
	slices.SortStableFunc(list, func(a, b Annotation) int { return a.Time.Compare(b.Time) })
	return list, errors.Join(problems...)
}

// readAnnotation reads and validates a file with one annotation in JSON. Unknown fields and trailing text are errors.
func readAnnotation(path string) (a Annotation, err error) {
	f, err := os.Open(path)
	if err != nil {
		return a, errors.Unwrap(err)
	}
	defer f.Close()
	text, err := readBounded(f)
	if err != nil {
		return a, err
	}
	if err := checkSchema(text); err != nil {
		return a, err
	}
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	if err := d.Decode(&a); err != nil {
		line := 1 + bytes.Count(text[:min(int(d.InputOffset()), len(text))], []byte("\n"))
		return a, fmt.Errorf("line %d or below: %w: expected an annotation as phantom trend annotate writes it", line, err)
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return a, errors.New("trailing data after the annotation: expected one JSON object")
	}
	return a, a.check()
}
