package dbcopy

import (
	"context"
	"os"
	"testing"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/internal/drive/agent"
)

func TestMain(m *testing.M) {
	if len(os.Args) == 2 && os.Args[1] == "agent" { // of a scratch server
		if agent.Serve(context.Background(), os.Stdin, os.Stdout) != nil {
			os.Exit(1)
		}
		return
	}
	harness.Main(m)
}
