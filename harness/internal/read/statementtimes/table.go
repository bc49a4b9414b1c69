package statementtimes

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/errorkinds"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// A Key identifies a statement. One of a log has only a text, without its constants.
type Key struct {
	Script string
	Line   int
	Text   string
}

// PlaceMark in the path of a script begins the part that its places show. The path still names the same file.
const PlaceMark = "/./"

// Place returns the script's file name and the line, or "" for a statement of a log.
func (k Key) Place() string {
	if k.Script == "" {
		return ""
	}
	_, name, isMarked := strings.Cut(k.Script, PlaceMark)
	if !isMarked {
		name = filepath.Base(k.Script)
	}
	return fmt.Sprintf("%s:%d", name, k.Line)
}

// An Example is an execution of a statement, as the server got it.
type Example struct {
	SQL        string
	Parameters [][]byte
}

// A Statement has the measurements of a statement. Times include failed executions.
type Statement struct {
	Key
	Example       Example // without SQL for a backslash command
	Count, Failed int64
	FirstError    string `json:"-"` // only in the process of the clients
	Total         time.Duration
	Latency       *measure.Histogram `json:"-"` // empty unless the table keeps percentiles
}

// Mean returns the mean latency.
func (s *Statement) Mean() time.Duration { return s.Total / time.Duration(max(s.Count, 1)) }

// Sum returns the time of all statements.
func Sum(all []Statement) (total time.Duration) {
	for i := range all {
		total += all[i].Total
	}
	return total
}

// ByTime returns the statements by their total time, the longest first.
func ByTime(all []Statement) []Statement {
	return slices.SortedStableFunc(slices.Values(all), func(a, b Statement) int { return cmp.Compare(b.Total, a.Total) })
}

// maxStatements bounds a table. Further ones count as others.
const maxStatements = 5000

var others = Key{Text: fmt.Sprintf("(statements after the first %d)", maxStatements)}

// A Table collects the times of statements. The zero value is ready.
type Table struct {
	// KeepsPercentiles costs 270 kB for each statement.
	KeepsPercentiles bool

	mu      sync.RWMutex
	entries map[Key]*entry // guarded by mu
}

type entry struct {
	mu        sync.Mutex
	Statement // guarded by mu
}

// Add counts an execution. It calls example for the first successful one of a statement, unless that is nil.
func (t *Table) Add(k Key, took time.Duration, err error, example func() Example) {
	e := t.entry(k)
	e.mu.Lock()
	defer e.mu.Unlock()
	e.Count++
	if e.Total += took; t.KeepsPercentiles {
		e.Latency.Record(took)
	}
	if err != nil {
		if e.Failed++; e.FirstError == "" {
			e.FirstError = errorkinds.Printable(err.Error())
		}
	} else if e.Example.SQL == "" && example != nil && e.Key != others {
		e.Example = example()
	}
}

// entry returns the entry of a statement, and adds it if it is new.
func (t *Table) entry(k Key) *entry {
	t.mu.RLock()
	e := t.entries[k]
	t.mu.RUnlock()
	if e != nil {
		return e
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.entries == nil {
		t.entries = map[Key]*entry{}
	}
	if t.entries[k] == nil && len(t.entries) >= maxStatements {
		k = others
	}
	if t.entries[k] == nil {
		t.entries[k] = &entry{Statement: Statement{Key: k, Latency: new(measure.Histogram)}}
	}
	return t.entries[k]
}

// Take empties the table, and returns its statements by script and line, and those of a log by their total time.
func (t *Table) Take() (all []Statement) {
	t.mu.Lock()
	entries := t.entries
	t.entries = nil
	t.mu.Unlock()
	for _, e := range entries {
		e.mu.Lock()
		all = append(all, e.Statement)
		e.Latency = new(measure.Histogram) // a client may still have the entry
		e.mu.Unlock()
	}
	return sorted(all)
}

// Merge returns the sum of two results of Take. It keeps no reference to their histograms.
func Merge(a, b []Statement) (all []Statement) {
	index := map[Key]int{}
	for _, s := range slices.Concat(a, b) {
		i, ok := index[s.Key]
		if !ok {
			i, index[s.Key] = len(all), len(all)
			all = append(all, Statement{Key: s.Key, Latency: new(measure.Histogram)})
		}
		sum := &all[i]
		if sum.Latency.Merge(s.Latency); sum.Example.SQL == "" {
			sum.Example = s.Example
		}
		sum.Count, sum.Failed, sum.Total = sum.Count+s.Count, sum.Failed+s.Failed, sum.Total+s.Total
	}
	return sorted(all)
}

func sorted(all []Statement) []Statement {
	slices.SortFunc(all, func(a, b Statement) int {
		return cmp.Or(cmp.Compare(a.Script, b.Script), a.Line-b.Line, cmp.Compare(b.Total, a.Total), cmp.Compare(a.Text, b.Text))
	})
	return all
}
