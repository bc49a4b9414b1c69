package history

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/phantomdb/phantomdb/harness/results"
)

// An Adder adds many runs to a store. It lists the store once, so that the time for all grows with their number.
type Adder struct {
	store *Store
	runs  map[string][]runLocation // by the checksum in their ID; nil before the first Add
}

// Adder returns an Adder. It does not notice runs that other processes add after its first Add.
func (s *Store) Adder() *Adder { return &Adder{store: s} }

// Add stores a run with its benchmark text, and returns its ID. If the store has an intact run with the same text and
// commit, Add returns that one's ID and false.
func (a *Adder) Add(r Run, text []byte) (id string, added bool, err error) {
	r.Schema = Schema
	if err := r.check(); err != nil {
		return "", false, fmt.Errorf("history: %w", err)
	}
	if len(text) > results.MaxFileBytes {
		return "", false, fmt.Errorf("history: a text of %d bytes: expected at most %d", len(text), results.MaxFileBytes)
	}
	if a.runs == nil {
		all, _, err := a.store.list()
		if err != nil {
			return "", false, err
		}
		a.runs = map[string][]runLocation{}
		for _, k := range all {
			a.runs[checksumOf(k.id)] = append(a.runs[checksumOf(k.id)], k)
		}
	}
	r.ID = r.id(text)
	sum := checksumOf(r.ID)
	for _, k := range a.runs[sum] {
		_, _, err := a.store.readRun(k)
		if err == nil {
			return k.id, false, nil
		}
		if errors.Is(err, errLaterSchema) {
			return "", false, fmt.Errorf("history: %s: %w", k.path(), err)
		}
	}
	file, err := r.encode(text)
	if err != nil {
		return "", false, err
	}
	path := filepath.Join(a.store.dir, runsDir, r.ID+".txt")
	if err := writeAtomically(path, file); err != nil {
		return "", false, err
	}
	a.runs[sum] = append(a.runs[sum], runLocation{id: r.ID, file: path})
	return r.ID, true, nil
}

// checksumOf returns the checksum in a run's ID. It depends only on text and commit.
func checksumOf(id string) string {
	_, sum, _ := strings.Cut(id, "-")
	return sum
}
