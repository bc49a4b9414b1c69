package history

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/artifact"
	"github.com/phantomdb/phantomdb/harness/internal/base/statistics"
)

// Schema is the version of the store's files. It rises when the meaning of a field changes.
const Schema = 1

// A Run describes a text of results.
type Run struct {
	// ID is the name of the run: the time of Environment.Start, and a part of the checksum of
	// its commit and text. IDs sort by time.
	ID string `json:"-"`
	// Schema is set by Add.
	Schema int `json:"schema"`
	// Environment describes the commit and the machine. Its probes are the medians over all processes of the run;
	// they are absent if they were not measured.
	Environment artifact.Environment `json:"environment"`
	// Source is the name of the file that the text came from.
	Source string `json:"source,omitempty"`
}

// Commit returns the abbreviated commit, with a + if the work tree had changes.
func (r *Run) Commit() string {
	c := r.Environment.Commit
	if c = c[:min(len(c), 12)]; r.Environment.Modified {
		c += "+"
	}
	return c
}

var (
	commitForm = regexp.MustCompile(`^[0-9a-f]{4,64}$`) // imported tables may have the shortest abbreviation of git
	idForm     = regexp.MustCompile(`^[0-9]{8}T[0-9]{6}Z-[0-9a-f]{12}$`)
)

const timeForm = "20060102T150405Z"

// errLaterSchema reports a file that a later version has written.
var errLaterSchema = errors.New("use the later version of phantom that wrote it")

// checkSchema returns an error if a record has a later schema. Its other fields may then be anything.
func checkSchema(record []byte) error {
	var r struct{ Schema int }
	if json.Unmarshal(record, &r) == nil && r.Schema > Schema {
		return fmt.Errorf("schema %d: expected %d: %w", r.Schema, Schema, errLaterSchema)
	}
	return nil
}

// check returns an error if the run has an older schema, a malformed commit or an implausible start time.
func (r *Run) check() error {
	switch {
	case r.Schema < Schema:
		return fmt.Errorf("schema %d: expected %d", r.Schema, Schema)
	case !commitForm.MatchString(r.Environment.Commit):
		return fmt.Errorf("commit %.80q: expected 7 to 64 hexadecimal digits", r.Environment.Commit)
	case r.Environment.Start.Year() < 1970 || r.Environment.Start.Year() > 9999:
		return fmt.Errorf("a run of %v: expected the time at which it was measured", r.Environment.Start)
	}
	return nil
}

// id computes the run's ID from its start time and a checksum of its commit and of text, its benchmark results.
func (r *Run) id(text []byte) string {
	return r.Environment.Start.UTC().Format(timeForm) + "-" + checksum(slices.Concat([]byte(r.Environment.Commit+"\n"), text))[:12]
}

// checksum returns the SHA-256 of b in hexadecimal.
func checksum(b []byte) string {
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:])
}

// headerPrefix begins the lines of a run's file that are not part of its text. Readers of benchmark text
// ignore them.
const headerPrefix = "# phantom: run "

// encode returns the content of a run's file.
func (r *Run) encode(text []byte) ([]byte, error) {
	head, err := json.Marshal(r)
	if err != nil {
		return nil, fmt.Errorf("history: %w", err)
	}
	rest := slices.Concat([]byte(headerPrefix), head, []byte("\n"), text)
	return slices.Concat([]byte(headerPrefix+checksum(rest)+"\n"), rest), nil
}

// decode parses the file of the run id, and returns the run and its benchmark text. It verifies the checksum and the
// ID. Its errors say what is wrong with the file.
func decode(id string, file []byte) (*Run, []byte, error) {
	first, rest, _ := bytes.Cut(file, []byte("\n"))
	sum, marked := strings.CutPrefix(string(first), headerPrefix)
	switch {
	case !marked:
		return nil, nil, fmt.Errorf("the first line begins with %.40q: expected %q and a checksum", first, headerPrefix)
	case sum != checksum(rest):
		return nil, nil, errors.New("torn or edited: the checksum in its first line does not match: expected the file as it was written; if the directory is a git branch, restore it from there")
	}
	second, text, _ := bytes.Cut(rest, []byte("\n"))
	if err := checkSchema(bytes.TrimPrefix(second, []byte(headerPrefix))); err != nil {
		return nil, nil, err
	}
	r := &Run{ID: id}
	if err := json.Unmarshal(bytes.TrimPrefix(second, []byte(headerPrefix)), r); err != nil {
		return nil, nil, fmt.Errorf("the second line: %w: expected %q and a JSON object", err, headerPrefix)
	}
	if err := r.check(); err != nil {
		return nil, nil, err
	}
	if want := r.id(text); want != id {
		return nil, nil, fmt.Errorf("renamed: expected the name %s", want)
	}
	return r, text, nil
}

// NewRun returns the run of some processes, from their artifacts. They must have the same commit.
func NewRun(processes map[string]artifact.Environment) (Run, error) {
	list := make([]artifact.Environment, 0, len(processes))
	for _, e := range processes {
		list = append(list, e)
	}
	if len(list) == 0 {
		return Run{}, errors.New("no environment among the artifacts: expected those of go test -artifacts")
	}
	slices.SortFunc(list, func(a, b artifact.Environment) int {
		if c := a.Start.Compare(b.Start); c != 0 {
			return c
		}
		return strings.Compare(a.ID, b.ID)
	})
	e := list[0]
	for _, other := range list {
		if other.Commit != e.Commit {
			return Run{}, fmt.Errorf("artifacts of the commits %.12s and %.12s: expected those of one run", e.Commit, other.Commit)
		}
		e.Modified = e.Modified || other.Modified
	}
	e.Compute = medianProbe(list, func(e *artifact.Environment) *artifact.Probe { return e.Compute })
	e.Loopback = medianProbe(list, func(e *artifact.Environment) *artifact.Probe { return e.Loopback })
	if e.Disk != nil {
		disk := *e.Disk
		disk.Fsync = medianProbe(list, func(e *artifact.Environment) *artifact.Probe { return diskOf(e).Fsync })
		disk.Fdatasync = medianProbe(list, func(e *artifact.Environment) *artifact.Probe { return diskOf(e).Fdatasync })
		e.Disk = &disk
	}
	e.Start = e.Start.UTC().Truncate(time.Second)
	return Run{Environment: e}, nil
}

// diskOf returns the disk probe of an environment, which is empty if it was not measured.
func diskOf(e *artifact.Environment) artifact.DiskProbe {
	if e.Disk == nil {
		return artifact.DiskProbe{}
	}
	return *e.Disk
}

// medianProbe returns the median of a probe over all processes, nil if none has measured it.
func medianProbe(list []artifact.Environment, of func(*artifact.Environment) *artifact.Probe) *artifact.Probe {
	var times []float64
	count := 0
	for i := range list {
		if p := of(&list[i]); p != nil {
			times, count = append(times, float64(p.P50)), count+p.Count
		}
	}
	if len(times) == 0 {
		return nil
	}
	return &artifact.Probe{P50: int64(statistics.Median(times)), Count: count}
}
