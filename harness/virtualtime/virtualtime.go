package virtualtime

import (
	"testing"
	"testing/synctest"
)

// Test runs the body of a test in virtual time, in parallel with other tests.
func Test(t *testing.T, body func(*testing.T)) {
	t.Parallel()
	synctest.Test(t, body)
}

// Run runs a subtest in virtual time of its own. Like every parallel subtest, it begins when its parent's function has
// returned.
func Run(t *testing.T, name string, body func(*testing.T)) {
	t.Run(name, func(t *testing.T) { Test(t, body) })
}

// Case replaces t.Run for cases that share one virtual time, where package testing forbids subtests. It logs the name of
// a case that fails.
func Case(t *testing.T, name string, body func(*testing.T)) {
	t.Helper()
	failed := t.Failed()
	defer func() {
		if !failed && t.Failed() {
			t.Logf("in case %s", name)
		}
	}()
	body(t)
}
