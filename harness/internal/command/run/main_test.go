package run

import (
	"context"
	"testing"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/command/check"
	"github.com/phantomdb/phantomdb/harness/internal/drive/benchtest"
)

func TestMain(m *testing.M) { harness.Main(m) }

// phantom runs a command with a go command of the test.
var phantom = benchtest.Program(Command(), check.Command(), check.ReportCommand())

func dispatch(ctx context.Context, c *cli.Console, args []string) int {
	return (&cli.CommandLine{Commands: []*cli.Command{Command()}}).Dispatch(ctx, c, args)
}
