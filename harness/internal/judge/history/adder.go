package history

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

// An Adder adds many runs to a store. It lists the store once, so that the time for all grows with their number.
type Adder struct {
	store *Store
	runs  map[string][]runLocation // by the checksum in their ID; nil before the first Add
	// seconds has a run of each second, by the time in its ID, and commits the commits of those that were read or added.
	seconds map[string]runLocation
	commits map[string]string
}

// Adder returns an Adder. It does not notice runs that other processes add after its first Add.
func (s *Store) Adder() *Adder { return &Adder{store: s} }

// Add stores a run with its benchmark text, and returns its ID. If the store has an intact run with the same text and
// commit, Add returns that one's ID and false. IDs order runs by the second, so a run whose second has a run of
// another commit moves to the next free one: such runs keep the order in which they were added.
func (a *Adder) Add(r Run, text []byte) (id string, added bool, err error) {
	r.Schema = Schema
	if err := r.check(); err != nil {
		return "", false, fmt.Errorf("history: %w", err)
	}
	if len(text) > results.MaxFileBytes {
		return "", false, fmt.Errorf("history: results of %d bytes: expected at most %d", len(text), results.MaxFileBytes)
	}
	if a.runs == nil {
		all, _, err := a.store.list()
		if err != nil {
			return "", false, err
		}
		a.runs, a.seconds, a.commits = map[string][]runLocation{}, map[string]runLocation{}, map[string]string{}
		for _, k := range all {
			a.runs[checksumOf(k.id)] = append(a.runs[checksumOf(k.id)], k)
			a.seconds[secondOf(k.id)] = k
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
	for a.isTaken(secondOf(r.ID), r.Environment.Commit) {
		r.Environment.Start = r.Environment.Start.Add(time.Second)
		r.ID = r.Environment.Start.UTC().Format(timeForm) + "-" + sum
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
	a.commits[secondOf(r.ID)] = r.Environment.Commit
	return r.ID, true, nil
}

// isTaken reports whether a second has a run of another commit. A damaged run takes none.
func (a *Adder) isTaken(second, commit string) bool {
	other, known := a.commits[second]
	if k, stored := a.seconds[second]; stored && !known {
		if r, _, err := a.store.readRun(k); err == nil {
			other, known = r.Environment.Commit, true
			a.commits[second] = other
		}
	}
	return known && other != commit
}

// secondOf returns the time in a run's ID.
func secondOf(id string) string {
	second, _, _ := strings.Cut(id, "-")
	return second
}

// checksumOf returns the checksum in a run's ID. It depends only on text and commit.
func checksumOf(id string) string {
	_, sum, _ := strings.Cut(id, "-")
	return sum
}
