package harness

import (
	"fmt"
	"io"
	"runtime"
	"slices"
	"sync"
	"testing"

	"github.com/phantomdb/phantomdb/harness/artifact"
)

// pendingOutput holds text that must wait until package testing has ended its line: it prints a benchmark's name,
// runs it and then prints the values, and any output in between breaks the line. Main flushes it.
var pendingOutput deferredOutput

// A deferredOutput has lines and remarks that are printed after each group of benchmarks.
type deferredOutput struct {
	mu      sync.Mutex
	lines   []string // benchmark lines, for standard output
	remarks []string // for standard error
}

// maxDeferredLines bounds the deferred lines, and likewise the remarks.
const maxDeferredLines = 100_000

// line queues a benchmark line for standard output. Beyond maxDeferredLines it is dropped.
func (q *deferredOutput) line(text string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.lines) < maxDeferredLines {
		q.lines = append(q.lines, text)
	}
}

// remark queues a remark for standard error. Beyond maxDeferredLines it is dropped.
func (q *deferredOutput) remark(text string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.remarks) < maxDeferredLines {
		q.remarks = append(q.remarks, text)
	}
}

// drain returns the text and empties the queue.
func (q *deferredOutput) drain() (lines, remarks []string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	lines, remarks = q.lines, q.remarks
	q.lines, q.remarks = nil, nil
	return lines, remarks
}

// print prints the queued lines and remarks, and empties the queue.
func (q *deferredOutput) print(stdout, stderr io.Writer) {
	lines, remarks := q.drain()
	for _, l := range lines {
		fmt.Fprintln(stdout, l)
	}
	for _, r := range remarks {
		fmt.Fprintln(stderr, r)
	}
}

// reportKinds queues a benchmark line for each kind of operation in a mix. Tools read them like other benchmarks: the name
// has the suffix /kind=name. They have no costs, which are not measured by kind, and no ns/op, which would be the time of
// the whole run divided by the operations of one kind. It also adds each line to the record of the sample. A kind without
// operations has no line.
func reportKinds(b *testing.B, m *meter, r Result) {
	procs := runtime.GOMAXPROCS(0)
	for _, k := range r.Kinds {
		if k.Ops == 0 {
			continue
		}
		name := b.Name() + "/" + Name("kind", k.Name)
		units := latencyUnits(k.Latency)
		units["ops/s"] = float64(int64(k.Ops)-k.Errors) / max(r.Elapsed.Seconds(), 1e-9)
		units["errors/op"] = float64(k.Errors) / float64(k.Ops)
		reportedUnits.add(units)
		line := testing.BenchmarkResult{N: k.Ops, Extra: units}
		suffix := ""
		if procs != 1 {
			suffix = fmt.Sprintf("-%d", procs)
		}
		pendingOutput.line(fmt.Sprintf("%s%s\t%s", name, suffix, line))
		m.watcher.addKind(artifact.Kind{Tag: k.Name, Name: name, Iterations: int64(k.Ops), Values: units})
	}
}

// addKind adds the line of one kind to the record of the sample.
func (w *watcher) addKind(k artifact.Kind) {
	if w != nil {
		w.kinds = append(slices.Clip(w.kinds), k)
	}
}

// markInvalid stores why the sample is invalid, so that its case is later recorded as missing. w may be nil.
func (w *watcher) markInvalid(why string) {
	if w != nil {
		w.invalid = why
	}
}
