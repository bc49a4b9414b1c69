package monitor

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/phantomdb/phantomdb/query/internal/schema/system"
)

// A Progress counts the rows of a long statement. All sessions of the node see it in
// pg_stat_progress_copy and pg_stat_progress_create_index.
type Progress struct {
	Info        system.Progress // without the counters below
	Rows, Bytes atomic.Int64
	phase       atomic.Pointer[string]
}

// SetPhase sets the phase of an index build.
func (p *Progress) SetPhase(phase string) { p.phase.Store(&phase) }

// The phases of CREATE INDEX, as PostgreSQL names them.
const (
	PhaseScan  = "building index: scanning table"
	PhaseWrite = "building index: loading tuples in tree"
)

// ProgressList lists the running statements of a node.
type ProgressList struct {
	mu   sync.Mutex
	list []*Progress // guarded by mu
}

// Add registers the progress of a command that has begun.
func (p *ProgressList) Add(progress *Progress) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.list = append(p.list, progress)
}

// Remove unregisters the progress of a command that has ended.
func (p *ProgressList) Remove(progress *Progress) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.list = slices.DeleteFunc(p.list, func(o *Progress) bool { return o == progress })
}

// Snapshot returns the current progress of all running statements.
func (p *ProgressList) Snapshot() []system.Progress {
	p.mu.Lock()
	defer p.mu.Unlock()
	list := make([]system.Progress, len(p.list))
	for i, progress := range p.list {
		list[i] = progress.Info
		list[i].Rows, list[i].Bytes = progress.Rows.Load(), progress.Bytes.Load()
		if phase := progress.phase.Load(); phase != nil {
			list[i].Phase = *phase
		}
	}
	return list
}
