package planning

import (
	"testing"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/internal/drive/benchtest"
)

func TestMain(m *testing.M) { harness.Main(m) }

var phantom = benchtest.Program(Command(nil))
