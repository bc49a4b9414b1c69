package liveindex

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/pace"
	"github.com/phantomdb/phantomdb/harness/internal/read/redact"
	"github.com/phantomdb/phantomdb/harness/internal/study/statmix"
)

// batches is the number of parts of Options.Watch. Their differences give the intervals.
const batches = 10

// A window has what the statements did in consecutive batches of equal length.
type window struct {
	End     time.Time `json:"end"`
	Batches int       `json:"batches"`
	// Statements are keyed by a hash of their text, which can have values.
	Statements map[string]*series `json:"statements"`
}

// A series has the calls and their time for each batch.
type series struct {
	Text         string    `json:"text"`
	Role         role      `json:"role"`
	Calls        []float64 `json:"calls"`
	Milliseconds []float64 `json:"milliseconds"`
}

// A snapshot has the counters of pg_stat_statements by the statement's text.
type snapshot map[string]counters

type counters struct {
	calls, milliseconds float64
	// hasFallen says that the calls are fewer than in the snapshot before.
	hasFallen bool
}

// add adds the batch between two snapshots. Counters fall after a reset or an eviction, and while a node of PhantomDB does not answer.
// They then jump by that node's whole history, so only a statement that has risen steadily counts.
func (w *window) add(sc *scope, from, to snapshot) {
	for sql, now := range to {
		earlier, isKnown := from[sql]
		now.hasFallen = now.calls < earlier.calls || now.milliseconds < earlier.milliseconds || (earlier.hasFallen && now.calls == earlier.calls)
		to[sql] = now
		if !isKnown || earlier.hasFallen || now.hasFallen || now.calls == earlier.calls {
			continue
		}
		key := fmt.Sprintf("%.8x", sha256.Sum256([]byte(sql)))
		if w.Statements[key] == nil {
			r := sc.roleOf(sql)
			if r == bystander {
				continue
			}
			w.Statements[key] = &series{Text: redact.SQL(sql), Role: r, Calls: make([]float64, w.Batches), Milliseconds: make([]float64, w.Batches)}
		}
		s := w.Statements[key]
		s.Calls = append(s.Calls, now.calls-earlier.calls)
		s.Milliseconds = append(s.Milliseconds, now.milliseconds-earlier.milliseconds)
	}
	w.Batches++
	for _, s := range w.Statements {
		if len(s.Calls) < w.Batches {
			s.Calls = append(s.Calls, 0)
			s.Milliseconds = append(s.Milliseconds, 0)
		}
	}
}

// maxHiddenShare of the calls may be those of roles whose statements we cannot see, such as an administrator's.
const maxHiddenShare = 0.01

// snapshot reads the counters. It fails if they could hide the harm of an index.
func (m *Manager) snapshot(ctx context.Context) (snapshot, error) {
	statements, err := m.readStatements(ctx)
	if errors.Is(err, statmix.ErrNoView) {
		return nil, errors.New("--apply watches pg_stat_statements, which this server lacks: add it to shared_preload_libraries, restart, and run CREATE EXTENSION pg_stat_statements")
	} else if err != nil {
		return nil, fmt.Errorf("reading pg_stat_statements: %w", err)
	}
	all := snapshot{}
	var calls, hiddenCalls float64
	for _, s := range statements {
		all[s.Query] = counters{calls: all[s.Query].calls + s.Calls, milliseconds: all[s.Query].milliseconds + s.Milliseconds}
		calls += s.Calls
		if s.IsHidden() {
			hiddenCalls += s.Calls
		}
	}
	if hiddenCalls > maxHiddenShare*calls {
		return nil, fmt.Errorf("pg_stat_statements hides %.0f %% of the calls from this role: grant it pg_read_all_stats", 100*hiddenCalls/calls)
	}
	return all, nil
}

// extend watches the statements for Options.Watch, and adds them to a window.
func (m *Manager) extend(ctx context.Context, w *window, sc *scope) error {
	from, err := m.snapshot(ctx)
	if err != nil {
		return err
	}
	for range batches {
		if !pace.Sleep(ctx, m.Watch/batches) {
			return context.Cause(ctx)
		}
		to, err := m.snapshot(ctx)
		if err != nil {
			return err
		}
		w.add(sc, from, to)
		from = to
	}
	w.End = time.Now()
	return nil
}

func newWindow() *window { return &window{Statements: map[string]*series{}} }
