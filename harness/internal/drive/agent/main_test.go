package agent

import (
	"context"
	"os"
	"testing"

	"github.com/phantomdb/phantomdb/harness"
)

func TestMain(m *testing.M) {
	if len(os.Args) < 2 || os.Args[1] != "agent" {
		harness.Main(m)
	} else if Serve(context.Background(), os.Stdin, os.Stdout) != nil {
		os.Exit(1)
	}
}
