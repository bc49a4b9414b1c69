package phantomdb_test

import (
	"flag"
	"testing"

	"github.com/phantomdb/phantomdb/harness"
)

func TestMain(m *testing.M) {
	// The parallel tests mostly wait for leases. The command line overrides this.
	_ = flag.Set("test.parallel", "8")
	harness.Main(m)
}
