package phantomdb_test

import (
	"flag"
	"os"
	"testing"

	"github.com/phantomdb/phantomdb/harness"
)

func TestMain(m *testing.M) {
	if os.Getenv(modesVar) != "" {
		os.Exit(listModes(os.Args[1:]))
	}
	// The parallel tests mostly wait for leases. The command line overrides this.
	_ = flag.Set("test.parallel", "8")
	harness.Main(m)
}
