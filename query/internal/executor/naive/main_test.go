package naive_test

import (
	"testing"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/slowtest"
)

func TestMain(m *testing.M) {
	slowtest.HoldBallast()
	harness.Main(m)
}
