package harness

import (
	"context"
	"flag"
	"slices"
	"sync/atomic"
	"testing"
)

// Share returns a function that gives each case of parent its system. In a quick run with one sample of each case, consecutive
// cases with equal keys get the same system, because starting it would take longer than measuring it. In any other run each sample
// gets a new one. A case must leave the system healthy.
//
// start registers its cleanups with life, and takes its context from there. Directories from Dir and DurableDir last as long.
func Share[K comparable, S any](parent *testing.B, start func(b *testing.B, life testing.TB, key K) S) func(b *testing.B, key K) S {
	var current *lifetime
	var currentKey K
	var system S
	end := func(b *testing.B) {
		if ending := current; ending != nil {
			current = nil
			ending.end(b)
		}
	}
	parent.Cleanup(func() { end(parent) })
	return func(b *testing.B, key K) S {
		b.Helper()
		Begin(b)
		if !mayShare() {
			return start(b, b, key)
		}
		b.Cleanup(func() {
			starting.Store(nil)            // start may have ended the case
			if b.Failed() || b.Skipped() { // the system may be broken, or half started
				end(b)
			}
		})
		if current == nil || key != currentKey {
			end(b)
			current, currentKey = newLifetime(b), key
			starting.Store(current)
			system = start(b, current, key)
			starting.Store(nil)
		}
		current.TB = b
		return system
	}
}

// mayShare reports whether cases may share systems. Samples that are compared must be independent, and artifacts describe one system.
func mayShare() bool {
	return settings().mode == ModeQuick && flag.Lookup("test.count").Value.String() == "1" && activeArtifactWriter.Load() == nil
}

// starting is the lifetime of the system that Share is starting, or nil. Benchmarks run one at a time.
var starting atomic.Pointer[lifetime]

// A lifetime is a testing.TB whose cleanups and context outlast the cases to which it reports.
type lifetime struct {
	testing.TB
	ctx      context.Context
	cancel   func()
	cleanups []func()
}

func newLifetime(b *testing.B) *lifetime {
	ctx, cancel := context.WithCancel(context.WithoutCancel(b.Context()))
	return &lifetime{TB: b, ctx: ctx, cancel: cancel}
}

func (l *lifetime) Cleanup(f func())         { l.cleanups = append(l.cleanups, f) }
func (l *lifetime) Context() context.Context { return l.ctx }

// end runs the cleanups, which report to b.
func (l *lifetime) end(b *testing.B) {
	l.TB = b
	l.cancel()
	for _, f := range slices.Backward(l.cleanups) {
		f()
	}
}
