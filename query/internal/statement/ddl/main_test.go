package ddl_test

import (
	"testing"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/query/internal/base/archive"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
)

func TestMain(m *testing.M) {
	if err := archive.InitCoders(); err != nil {
		panic(err)
	}
	slowtest.HoldBallast()
	harness.Main(m)
}

// The short names of what nearly each test uses.
type step = sqltest.Step

var (
	play = sqltest.Play
	run  = sqltest.Run
	rows = sqltest.Rows
)
