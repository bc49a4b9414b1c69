package validate

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
)

// A task is a part of a validation whose end the progress line can see.
type task struct {
	phase string
	// length is the measured time, if that is fixed. work is a guess of all other time, which depends on the machine.
	length, work time.Duration
	// isRough is set if the guess can be far off on any machine, as that of a build, which may be cached. Its time says nothing about other tasks.
	isRough bool
}

// A progress knows the running task, and estimates the time left. It is safe for concurrent use.
type progress struct {
	start time.Time

	mu sync.Mutex
	// All guarded by mu.
	current         task
	detail          string
	since           time.Time // start of the current task
	coming          []task
	guessed, actual time.Duration // the work of the finished tasks
}

// newProgress returns the progress of some tasks, of which the first one begins now.
func newProgress(tasks []task) *progress {
	// Some seconds count as guessed, so that one slow start does not multiply the estimate.
	const prior = 10 * time.Second
	return &progress{start: time.Now(), since: time.Now(), current: tasks[0], coming: tasks[1:], guessed: prior, actual: prior}
}

// begin notes that the next task of a phase starts. The tasks before it have been skipped.
func (p *progress) begin(phase, detail string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.current.isRough {
		p.guessed += p.current.work
		p.actual += time.Since(p.since) - p.current.length
	}
	p.current, p.detail, p.since = task{phase: phase, isRough: true}, detail, time.Now()
	if i := slices.IndexFunc(p.coming, func(t task) bool { return t.phase == phase }); i >= 0 {
		p.current, p.coming = p.coming[i], p.coming[i+1:]
	}
}

// describe notes what the current task does now.
func (p *progress) describe(detail string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.detail = detail
}

// line describes the progress. It scales the guessed work of the tasks to come by that of the finished ones.
func (p *progress) line() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	factor := max(float64(p.actual)/float64(p.guessed), 0.25)
	expected := func(t task) time.Duration { return t.length + time.Duration(factor*float64(t.work)) }
	rest := expected(p.current) - time.Since(p.since)
	left := max(rest, 0)
	for _, t := range p.coming {
		left += expected(t)
	}
	// Nothing tells when an overdue task will end. A few seconds do not matter.
	const slack = 5 * time.Second
	bound, doing := "about", p.current.phase
	if rest < -slack {
		bound = "more than"
	}
	if p.detail != "" {
		doing += ": " + p.detail
	}
	return fmt.Sprintf("%s, %s %s to go  %s", cli.Clock(time.Since(p.start)), bound, cli.Clock(left), doing)
}
