package serve

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus/raftlog"
	"github.com/phantomdb/phantomdb/consensus/stream"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli/clitest"
	"github.com/phantomdb/phantomdb/query/pgwire"
)

// serveWith reads the configuration of a node from flags, variables and the lines of a file.
func serveWith(t *testing.T, env map[string]string, lines string, args ...string) (*config, error) {
	t.Helper()
	if lines != "" {
		file := filepath.Join(t.TempDir(), "phantom.conf")
		require.NoError(t, os.WriteFile(file, []byte(lines), 0o600))
		args = append(args, "--config", file)
	}
	c := &cli.Console{Out: &clitest.Buffer{}, Err: &clitest.Buffer{}, Getenv: func(name string) string { return env[name] }}
	return readConfig(c, Command(), args)
}

func TestServeReadsFlagsVariablesAndLines(t *testing.T) {
	env := map[string]string{"PHANTOMDB_SQL": "127.0.0.1:2", "PHANTOMDB_HTTP": "127.0.0.1:2", "PHANTOMDB_CLOCK_BOUND": "2ms"}
	lines := "# three nodes\n\ndata = /var/lib/phantomdb\nsql=127.0.0.1:3\nhttp = 127.0.0.1:3\nmemory = 3GiB\njoin = a:1, b:2\nadvertise = c:3\nhttp-open = true\n"
	s, err := serveWith(t, env, lines, "--http", "127.0.0.1:1")
	require.NoError(t, err)
	require.Equal(t, "127.0.0.1:1", s.http)
	require.Equal(t, "127.0.0.1:2", s.sql)
	require.Equal(t, "/var/lib/phantomdb", s.node.Dir)
	require.Equal(t, int64(3<<30), s.node.MemoryBytes)
	require.Equal(t, []string{"a:1", "b:2"}, s.node.Join)
	require.Equal(t, "2ms", s.node.ClockBound.String())
	require.True(t, s.httpOpen)
}

func TestServeReportsAllInvalidFlags(t *testing.T) {
	env := map[string]string{"PHANTOMDB_LEASE": "soon", "PHANTOMDB_LEVEL": "high", "PHANTOMDB_TEST_FAULTS": "true"}
	_, err := serveWith(t, env, "listen\nconfig = x\ncolour = red\nsql = 1\nsql = 2\nmemory = 4GB\ntest-faults = true\n", "here", "--http", "0.0.0.0:80", "--drain", "0s")
	for _, want := range []string{
		`PHANTOMDB_LEASE is "soon": `, `phantom.conf:1: expected a name, = and a value`, `phantom.conf:2: "config" is not a setting`,
		`phantom.conf:3: "colour" is not a setting`, `phantom.conf:5: sql is already set in line 4`, `phantom.conf:6: expected a size such as 512MiB`,
		`PHANTOMDB_TEST_FAULTS is set: --test-faults is only accepted on the command line`, `phantom.conf:7: "test-faults" is not a setting`,
		`["here"]: expected flags only`, `--level is "high", expected read-committed, snapshot, serializable or strict`, `--drain is 0s`,
		`--sql is "1", expected an address`, `--http is 0.0.0.0:80, expected a loopback address`, `--data is "", expected a directory`,
	} {
		require.ErrorContains(t, err, want)
	}
	_, err = serveWith(t, nil, "", "--data", "x", "--http", "0.0.0.0:80", "--http-open")
	require.NoError(t, err)
	for _, c := range []struct{ args, says string }{
		{"--listen 10.0.0.1:7400", "--listen is 10.0.0.1:7400, expected a loopback address"},
		{"--listen 10.0.0.1:7400 --listen-open", ""},
		{"--listen :7400 --advertise a:7400", "--listen is :7400, expected a loopback address"},
		{"--join 127.0.0.1:1,a:7400", "--join has a:7400 on another machine, which cannot reach this node at 127.0.0.1:7400"},
		{"--join a:7400 --advertise localhost:1", "cannot reach this node at localhost:1"},
		{"--join a:7400 --advertise b:7400", ""},
		{"--join 127.0.0.1:1,localhost:2", ""},
	} {
		_, err = serveWith(t, nil, "", append([]string{"--data", "x"}, strings.Fields(c.args)...)...)
		if c.says == "" {
			require.NoError(t, err, c.args)
		} else {
			require.ErrorContains(t, err, c.says)
		}
	}
	_, err = serveWith(t, nil, "", "--data", "x", "--config", "gone")
	require.ErrorContains(t, err, "--config: open gone")
}

// phantom serve advises a repair for each kind of damaged file.
func TestCorruptionIsRecognized(t *testing.T) {
	for _, err := range []error{&raftlog.CorruptionError{}, stream.ErrDamaged} {
		require.True(t, isCorruption(fmt.Errorf("cluster: node 1: %w", err)), err)
	}
	require.False(t, isCorruption(meta.ErrRemoved))
}

func TestUsers(t *testing.T) {
	file := filepath.Join(t.TempDir(), "users")
	for text, says := range map[string]string{
		"# nobody\n": "expected a line printed by phantom user", "app secret\n": `users:1: user "app": `, "": "expected a line",
	} {
		require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
		_, err := readUsers(file)
		require.ErrorContains(t, err, says)
	}
	s := &config{secrets: map[string]pgwire.Secret{"app": {}}}
	require.Equal(t, pgwire.Decoy(s.secrets), s.sqlOptions().Decoy)
}
