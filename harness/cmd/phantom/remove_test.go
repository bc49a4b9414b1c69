package main

import (
	"encoding/json"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli/clitest"
	"github.com/phantomdb/phantomdb/harness/internal/node/serve"
)

// A node that is removed ends by itself, and is no part of the database anymore. Nodes whose copies move first are removed by night, in
// .ci/bench/nightly.
func TestRemove(t *testing.T) {
	first, _ := serving(t)
	dir := filepath.Join(t.TempDir(), "second")
	second, ended := serving(t, "--data", dir, "--join", first["listen"], "--new")
	shownNodes := func() []cluster.NodeStatus {
		_, text := get(t, "http://"+first["http"]+"/status.json", "")
		var shown serve.Status
		require.NoError(t, json.Unmarshal([]byte(text), &shown))
		return shown.Cluster.Nodes
	}
	require.Eventually(t, func() bool { return len(shownNodes()) == 2 }, time.Minute, 10*time.Millisecond) // and cached
	out, errs, code := phantom(t, clitest.NoGo, "remove", "2", first["http"])
	require.Zero(t, code, errs)
	require.Equal(t, "node 2 removed\n", out)
	require.Len(t, shownNodes(), 1, "the status page agrees with the command at once")
	require.Eventually(t, func() bool { _, err := net.Dial("tcp", second["sql"]); return err != nil }, time.Minute, 10*time.Millisecond)
	code, log := ended()
	require.Zero(t, code, log)
	require.Contains(t, log, "node was removed from the cluster")
	require.NotContains(t, log, "ERROR")
	out, errs, code = phantom(t, clitest.NoGo, "serve", "--data", dir, "--listen", "127.0.0.1:0", "--sql", "127.0.0.1:0", "--http", "none")
	require.Equal(t, serve.StatusRemoved, code)
	unit, err := os.ReadFile("deploy/phantomdb.service")
	require.NoError(t, err)
	require.Contains(t, string(unit), fmt.Sprintf("\nRestartPreventExitStatus=%d\n", code))
	require.Empty(t, out, "a removed node is never ready")
	require.Contains(t, errs, "node 2: node was removed")
	out, errs, code = phantom(t, clitest.NoGo, "remove", "2", first["http"])
	require.Zero(t, code, errs)
	require.Equal(t, "node 2 removed\n", out, "the same command may come again")
}

func TestRemoveRefuses(t *testing.T) {
	at, _ := serving(t)
	for _, x := range []struct {
		args   []string
		status int
		want   string
	}{
		{[]string{"1", at["http"]}, cli.StatusMiss, "a node cannot remove itself"},
		{[]string{"2", at["sql"]}, cli.StatusMiss, "sent no HTTP response: use the node's --http address"},
		{[]string{"2", at["listen"]}, cli.StatusMiss, "sent no HTTP response: use the node's --http address"},
		{[]string{"first", at["http"]}, cli.StatusBadInput, "expected the number of a node"},
		{nil, cli.StatusBadInput, "expected the number of a node"},
	} {
		_, errs, status := phantom(t, clitest.NoGo, append([]string{"remove"}, x.args...)...)
		require.Equal(t, x.status, status, errs)
		require.Contains(t, errs, x.want)
	}
}
