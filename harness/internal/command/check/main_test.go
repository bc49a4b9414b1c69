package check

import (
	"testing"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/internal/drive/benchtest"
)

func TestMain(m *testing.M) { harness.Main(m) }

// phantom runs a command with a go command of the test.
var phantom = benchtest.Program(Command(), CompareCommand(), ReportCommand(), BandsCommand())
