package repocheck_test

import (
	"os"
	"testing"

	"github.com/phantomdb/phantomdb/harness"
)

func TestMain(m *testing.M) {
	if os.Getenv(modesVar) != "" {
		os.Exit(listModes(os.Args[1:]))
	}
	if err := os.Chdir("../../.."); err != nil {
		panic(err)
	}
	harness.Main(m)
}
