package unittests_test

import (
	"testing"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/query/internal/ballast"
)

func TestMain(m *testing.M) {
	ballast.Hold()
	harness.Main(m)
}
