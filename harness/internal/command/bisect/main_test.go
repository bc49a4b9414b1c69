package bisect

import (
	"testing"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/slowtest"
)

func TestMain(m *testing.M) {
	slowtest.HoldBallast()
	harness.Main(m)
}

// A bench runs a bisection, with a go command and test binaries of its own or real ones.
type bench struct {
	goTest  cli.GoTest
	program func(dir, file string) cli.GoTest
}
