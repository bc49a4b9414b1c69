package pgbench_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/drive/pgbench"
	"github.com/phantomdb/phantomdb/harness/target/postgres"
)

var record = flag.Bool("record", false, "write what pgbench sends to testdata")

const transactions, seed = 3, 42

// A server gets the same statements from us as from pgbench. Those of pgbench 15 are in testdata; where there is one of
// version 15 or later, it is asked again.
//
//	go test ./harness/internal/drive/pgbench -run=Statements -record
func TestStatements(t *testing.T) {
	t.Parallel()
	program := findPgbench()
	require.False(t, *record && program == "", "there is no pgbench")
	scripts, err := filepath.Glob("testdata/*.sql")
	require.NoError(t, err)
	require.NotEmpty(t, scripts)
	for _, path := range scripts {
		for _, protocol := range []pgbench.Protocol{pgbench.Simple, pgbench.Extended, pgbench.Prepared} {
			if strings.Contains(path, "pipeline") && protocol == pgbench.Simple {
				continue
			}
			t.Run(strings.TrimSuffix(filepath.Base(path), ".sql")+"/"+string(protocol), func(t *testing.T) {
				t.Parallel()
				s := listen(t)
				golden := strings.TrimSuffix(path, ".sql") + "." + string(protocol) + ".txt"
				if program != "" {
					theirs := s.after(t, func() { runPgbench(t, program, s, path, protocol) })
					if *record {
						require.NoError(t, os.WriteFile(golden, []byte(theirs), 0o600))
					}
					want, err := os.ReadFile(golden)
					require.NoError(t, err)
					require.Equal(t, string(want), theirs, "pgbench has changed")
				}
				want, err := os.ReadFile(golden)
				require.NoError(t, err)
				ours := s.after(t, func() { runClient(t, s, path, protocol) })
				assert.Equal(t, string(want), ours)
			})
		}
	}
}

// The built-in scripts are those of pgbench.
func TestBuiltins(t *testing.T) {
	t.Parallel()
	program := findPgbench()
	if program == "" {
		t.Skip("there is no pgbench")
	}
	for _, name := range []string{"tpcb-like", "simple-update", "select-only"} {
		out, err := exec.CommandContext(t.Context(), program, "--show-script", name).CombinedOutput()
		require.NoError(t, err)
		_, theirs, _ := strings.Cut(string(out), "\n")
		path := filepath.Join(t.TempDir(), name)
		require.NoError(t, os.WriteFile(path, []byte(theirs), 0o600))
		s := listen(t)
		want := s.after(t, func() { runClient(t, s, path, pgbench.Simple) })
		got := s.after(t, func() {
			script, err := pgbench.Builtin(name[:3])
			require.NoError(t, err)
			run(t, s, script, pgbench.Simple)
		})
		require.Equal(t, want, got)
	}
	_, err := pgbench.Builtin("s")
	require.ErrorContains(t, err, "several scripts")
	_, err = pgbench.Builtin("tpcc")
	require.ErrorContains(t, err, "not a built-in script")
}

// findPgbench returns the path of pgbench, "" where there is none from version 15 on.
func findPgbench() string {
	dir, err := postgres.Find()
	if err != nil {
		return ""
	}
	path := filepath.Join(dir, "pgbench")
	out, _ := exec.Command(path, "--version").Output()
	var version int
	if _, err := fmt.Sscanf(string(out), "pgbench (PostgreSQL) %d", &version); err != nil || version < 15 {
		return ""
	}
	return path
}

func runPgbench(t *testing.T, program string, s *recorder, path string, protocol pgbench.Protocol) {
	host, port, err := net.SplitHostPort(s.Addr().String())
	require.NoError(t, err)
	c := exec.CommandContext(t.Context(), program, "-n", "-f", path, "-M", string(protocol), "-t", fmt.Sprint(transactions), "-s", "3", "-D", "given=it's 5",
		"--random-seed", fmt.Sprint(seed), "-h", host, "-p", port, "-U", "test", "test")
	c.Env = append(os.Environ(), "PGSSLMODE=disable", "PGGSSENCMODE=disable")
	out, err := c.CombinedOutput()
	require.NoError(t, err, "%s", out)
}

func runClient(t *testing.T, s *recorder, path string, protocol pgbench.Protocol) {
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	script, err := pgbench.Parse(path, string(text))
	require.NoError(t, err)
	run(t, s, script, protocol)
}

// run runs a script as pgbench's first client does.
func run(t *testing.T, s *recorder, script *pgbench.Script, protocol pgbench.Protocol) {
	conn, err := pgconn.Connect(t.Context(), "postgres://test@"+s.Addr().String()+"/test?sslmode=disable")
	require.NoError(t, err)
	defer conn.Close(context.Background())
	c := pgbench.NewClients(1, pgbench.Options{Protocol: protocol, Seed: seed, Scale: 3, Variables: map[string]string{"given": "it's 5"}})[0]
	c.Connect(conn)
	for range transactions {
		require.NoError(t, c.Run(t.Context(), script))
	}
}

// A condition that skips one end of a pipeline fails the script.
func TestSkippedPipelineCommands(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ script, want string }{
		{`\if 0;\startpipeline;\endif;select 1;\endpipeline`, "no pipeline is open"},
		{`\if 0;\startpipeline;\endif;select 1;\syncpipeline;\endpipeline`, "no pipeline is open"},
		{`\startpipeline;select 1;\if 0;\endpipeline;\endif;\startpipeline;\endpipeline`, "a pipeline is still open"},
	} {
		script, err := pgbench.Parse("s", strings.NewReplacer("1;", "1;\n", ";", "\n").Replace(c.script))
		require.NoError(t, err)
		conn, err := pgconn.Connect(t.Context(), "postgres://test@"+listen(t).Addr().String()+"/test?sslmode=disable")
		require.NoError(t, err)
		client := pgbench.NewClients(1, pgbench.Options{Protocol: pgbench.Extended})[0]
		client.Connect(conn)
		assert.ErrorContains(t, client.Run(t.Context(), script), c.want)
		require.NoError(t, conn.Close(t.Context()))
	}
}

// A recorder is a server that notes what it is asked. It answers each statement with one row: a is 7 and b -2.5.
type recorder struct {
	net.Listener
	mu   sync.Mutex
	text strings.Builder
	done sync.WaitGroup
}

func listen(t *testing.T) *recorder {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	s := &recorder{Listener: l}
	s.done.Go(func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			s.done.Go(func() {
				defer c.Close()
				assert.NoError(t, s.serve(c))
			})
		}
	})
	t.Cleanup(func() {
		_ = l.Close()
		s.done.Wait()
	})
	return s
}

// after returns what the server was asked while f ran.
func (s *recorder) after(t *testing.T, f func()) string {
	t.Helper()
	s.mu.Lock()
	s.text.Reset()
	s.mu.Unlock()
	f()
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.text.String()
}

func (s *recorder) note(format string, args ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	fmt.Fprintf(&s.text, format+"\n", args...)
}

func (s *recorder) serve(c net.Conn) error {
	b := pgproto3.NewBackend(c, c)
	if _, err := b.ReceiveStartupMessage(); err != nil {
		return nil //nolint:nilerr // of a client that went away
	}
	status := byte('I')
	b.Send(&pgproto3.AuthenticationOk{})
	b.Send(&pgproto3.ReadyForQuery{TxStatus: status})
	statements, names := map[string]string{}, map[string]string{"": "unnamed"} // pgbench counts all statements of its scripts
	last := ""
	for {
		if err := b.Flush(); err != nil {
			return err
		}
		m, err := b.Receive()
		if err != nil {
			if errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, io.EOF) {
				return nil
			}
			return err
		}
		switch m := m.(type) {
		case *pgproto3.Query:
			s.note("query %q", m.String)
			answer(b, m.String, &status, true)
			b.Send(&pgproto3.ReadyForQuery{TxStatus: status})
		case *pgproto3.Parse:
			if names[m.Name] == "" {
				names[m.Name] = fmt.Sprint(len(names))
			}
			s.note("parse %s %q", names[m.Name], m.Query)
			statements[m.Name] = m.Query
			b.Send(&pgproto3.ParseComplete{})
		case *pgproto3.Bind:
			texts := make([]string, len(m.Parameters))
			for i, p := range m.Parameters {
				if texts[i] = "null"; p != nil {
					texts[i] = fmt.Sprintf("%q", p)
				}
			}
			s.note("bind %s %s", names[m.PreparedStatement], strings.Join(texts, ", "))
			last = statements[m.PreparedStatement]
			b.Send(&pgproto3.BindComplete{})
		case *pgproto3.Describe:
			if m.ObjectType == 'S' {
				b.Send(&pgproto3.ParameterDescription{})
			}
			b.Send(columns)
		case *pgproto3.Execute:
			answer(b, last, &status, false)
		case *pgproto3.Sync:
			b.Send(&pgproto3.ReadyForQuery{TxStatus: status})
		case *pgproto3.Terminate:
			return nil
		}
	}
}

var columns = &pgproto3.RowDescription{Fields: []pgproto3.FieldDescription{{Name: []byte("a"), DataTypeOID: 23, DataTypeSize: 4}, {Name: []byte("b"), DataTypeOID: 701, DataTypeSize: 8}}}

// answer answers a text, and follows whether a transaction is under way. simple reports that it may have several statements.
func answer(b *pgproto3.Backend, text string, status *byte, simple bool) {
	statements := 1
	if simple {
		statements += strings.Count(strings.TrimRight(text, "; \n"), ";")
	}
	for range statements {
		if simple {
			b.Send(columns)
		}
		b.Send(&pgproto3.DataRow{Values: [][]byte{[]byte("7"), []byte("-2.5")}})
		b.Send(&pgproto3.CommandComplete{CommandTag: []byte("SELECT 1")})
	}
	switch word, _, _ := strings.Cut(strings.ToLower(strings.TrimRight(text, ";")), " "); word {
	case "begin":
		*status = 'T'
	case "end", "commit", "rollback":
		*status = 'I'
	}
}
