package slowtest

import (
	"flag"
	"testing"
)

// Mark skips t unless -run was given. It must be the first statement of a top-level test: .ci/slow fails on any other
// use, because it could not name the test.
func Mark(t *testing.T) {
	t.Helper()
	if flag.Lookup("test.run").Value.String() == "" {
		t.Skip("a slow test: .ci/slow runs it, and so does go test -run " + t.Name())
	}
}
