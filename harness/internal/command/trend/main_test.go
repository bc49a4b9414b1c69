package trend

import (
	"context"
	"os"
	"testing"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/drive/benchtest"
)

// A script can run this binary as benchgate, which saves linking that.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == "trend" {
		line := &cli.CommandLine{Commands: []*cli.Command{Command()}}
		os.Exit(line.Dispatch(context.Background(), cli.NewConsole(os.Stdin, os.Stdout, os.Stderr, os.Getenv), os.Args[1:]))
	}
	harness.Main(m)
}

var phantom = benchtest.Program(Command())
