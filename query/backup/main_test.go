package backup_test

import (
	"testing"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/query/internal/base/archive"
)

func TestMain(m *testing.M) {
	if err := archive.InitCoders(); err != nil {
		panic(err)
	}
	slowtest.HoldBallast()
	harness.Main(m)
}
