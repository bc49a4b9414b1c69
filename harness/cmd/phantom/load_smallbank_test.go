package main

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli/clitest"
)

// The check of SmallBank finds payments that lose a cent on their way.
func TestLoadFindsLostMoney(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("../../internal/drive/workload/standard/smallbank.load")
	require.NoError(t, err)
	file := scriptFile(t, "bank.load", strings.NewReplacer("100000 * :scale", "200", "bal + 500 where", "bal + 499 where").Replace(string(text)))
	at, _ := serving(t)
	stdout, errs, status := phantom(t, clitest.NoGo, "load", file, at["sql"], "--rate=50", "--for=1s", "--warmup=0s", "--lag=1", "-c=2")
	require.Equal(t, cli.StatusMiss, status, stdout+errs)
	require.Contains(t, stdout, "wrong: 130*deposit-checking")
}
