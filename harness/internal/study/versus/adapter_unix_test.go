//go:build unix

package versus

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/drive/adapter"
	"github.com/phantomdb/phantomdb/harness/internal/drive/pgmock"
	"github.com/phantomdb/phantomdb/harness/internal/drive/source"
	"github.com/phantomdb/phantomdb/harness/internal/study/loadrun"
)

// An adapter gets the server as its argument, lives until its input ends, and has the other server behind a relay.
func TestComparisonWithAnAdapter(t *testing.T) {
	address := pgmock.ListenAnswering(t, map[string]string{"select version()": "Store 1.0", "show copies": "3"})
	program := filepath.Join(t.TempDir(), "adapter")
	require.NoError(t, os.WriteFile(program, []byte("#!/bin/sh\necho \"$1\"\nread -r _\necho \"$2\" > \"$0.ended\"\n"), 0o700))
	console := &cli.Console{Out: new(cli.Buffer), Err: new(cli.Buffer)}
	v := &Comparison{
		Config: loadrun.Config{Clients: 1, Length: time.Hour, ClientRules: loadrun.ClientRules{MaxTries: 1, Timeout: time.Minute}}, Servers: []string{"store://me:secret@db1", "direct=" + address},
		Adapters: adapter.Set{"store": {program, address}}, Assumptions: []Assumption{{"direct", "copies", "2"}},
	}
	require.NoError(t, v.Config.ReadScripts([]source.Arg{{Name: "-"}}, strings.NewReader("select 1")))
	require.NoError(t, v.prepare(t.Context(), console, Servers{}))
	require.Equal(t, "store", v.compared[0].name, "without the password")
	require.Equal(t, []row{
		{"version", []string{"Store 1.0", "Store 1.0"}}, {"copies", []string{"3", "2 (assumed)"}}, {"reached through", []string{"adapter", "relay, TCP"}},
	}, v.facts())
	conn, _, err := v.compared[1].config.Nodes.Dial(t.Context(), 0)
	require.NoError(t, err)
	require.Equal(t, "unix", conn.Conn().RemoteAddr().Network())
	socket := conn.Conn().RemoteAddr().String()
	require.NoError(t, conn.Close(t.Context()))

	// The first failures end a round of an hour.
	require.ErrorContains(t, v.compared[0].measureCapacity(t.Context()), "store: no transaction succeeded: 50 x SQLSTATE 0A000; for example")

	require.NoFileExists(t, program+".ended")
	v.Close()
	require.NoDirExists(t, filepath.Dir(socket))
	server, err := os.ReadFile(program + ".ended")
	require.NoError(t, err)
	require.Equal(t, "store://me:secret@db1\n", string(server))
}
