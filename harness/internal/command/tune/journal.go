package tune

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/wholefile"
)

// A journal has the result of each measurement so far. The search is deterministic, so a run resumes by starting again and taking results
// from the journal while it has them.
type journal struct {
	Fingerprint string `json:"fingerprint"`
	// Source describes the indexes and the settings of the user's database, on which the results depend.
	Source  string                     `json:"source"`
	Spent   time.Duration              `json:"spent_ns"`
	Results map[string]json.RawMessage `json:"results"`

	path    string
	earlier time.Duration // spent before this process
	begin   time.Time     // of the run, if it had not been interrupted
}

// openJournal reads the journal in a directory, or creates both.
func openJournal(dir, fingerprint string) (*journal, error) {
	j := &journal{Fingerprint: fingerprint, Results: map[string]json.RawMessage{}, path: filepath.Join(dir, "journal.json")}
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return nil, fmt.Errorf("--dir: %w", err)
	}
	if err := wholefile.CheckDirectory("--dir", dir, map[string]wholefile.Kind{pageFile: wholefile.Page}); err != nil {
		return nil, err
	}
	switch text, err := os.ReadFile(j.path); {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		return nil, err
	case json.Unmarshal(text, j) != nil || j.Fingerprint != fingerprint || j.Results == nil:
		return nil, fmt.Errorf("%s is of an unfinished run with another workload, address or flags: remove it, or choose another --dir", j.path)
	}
	j.begin, j.earlier = time.Now().Add(-j.Spent), j.Spent
	return j, j.save()
}

func (j *journal) spent() time.Duration { return time.Since(j.begin) }

// save writes the journal for the user alone: it has sampled rows.
func (j *journal) save() error {
	j.Spent = j.spent()
	return wholefile.WritePrivate(j.path, func(w io.Writer) error { return json.NewEncoder(w).Encode(j) })
}

// requireSource forgets the measurements if the user's database has changed since, and reports whether there are any left.
func (j *journal) requireSource(source string) (resumes bool) {
	if j.Source != source {
		clear(j.Results)
		j.Source, j.begin = source, j.begin.Add(j.earlier)
	}
	return j.Results[profileKey] != nil
}

// remember returns the journal's result for a key, or else computes and records it.
func remember[T any](j *journal, key string, compute func() (T, error)) (result T, err error) {
	if text, ok := j.Results[key]; ok {
		err = json.Unmarshal(text, &result)
		return result, err
	}
	if result, err = compute(); err != nil {
		return result, err
	}
	if j.Results[key], err = json.Marshal(result); err != nil {
		return result, err
	}
	return result, j.save()
}
