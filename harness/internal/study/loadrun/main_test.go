package loadrun

import (
	"context"
	"os"
	"testing"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/drive/agent"
)

func TestMain(m *testing.M) {
	if cmd := agent.Command(map[string]agent.Job{GeneratorJob: Generate}); len(os.Args) > 1 && os.Args[1] == cmd.Name {
		os.Exit(cmd.Run(context.Background(), cli.NewConsole(os.Stdin, os.Stdout, os.Stderr, os.Getenv), cmd, os.Args[2:]))
	}
	harness.Main(m)
}
