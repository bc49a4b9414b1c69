package backup_test

import (
	"testing"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/query/internal/archive"
	"github.com/phantomdb/phantomdb/query/internal/ballast"
)

func TestMain(m *testing.M) {
	if err := archive.InitCoders(); err != nil {
		panic(err)
	}
	ballast.Hold()
	harness.Main(m)
}
