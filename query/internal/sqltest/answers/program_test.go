package answers_test

import (
	"bufio"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/internal/sqltest/answers"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/corpus"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

var program = flag.String("program", "", "absolute `path` of a phantom binary that must give the recorded answers")

// foldedToNull fails on PostgreSQL. A session drops the other arguments of a strict call with a null, and their errors with them.
const foldedToNull = "select setval('-13'::bigint, null::bigint)"

// The binary of a release has its own platform, parser and optimizations, which no other test runs.
func TestProgram(t *testing.T) {
	if *program == "" {
		t.Skip("this test needs -program")
	}
	for _, script := range slices.Concat(answers.Scripts(t, dirs[0]), answers.Scripts(t, dirs[1])) {
		t.Run(script.Name, func(t *testing.T) {
			if i := slices.Index(script.Statements, foldedToNull); i >= 0 {
				script.Want[i] = corpus.Answer{Rows: []string{`\N`}}
			}
			conn, err := pgconn.Connect(t.Context(), fmt.Sprintf("postgres://postgres@%s/postgres", serve(t)))
			require.NoError(t, err)
			defer conn.Close(t.Context())
			script.Compare(t, func(sql string) ([][]value.Value, error) { return rowsOf(conn.Exec(t.Context(), sql)) })
		})
	}
}

// serve starts a node that ends with the test, and returns its address.
func serve(t *testing.T) (address string) {
	node := exec.CommandContext(t.Context(), *program, "serve", "--data", t.TempDir(), "--listen=127.0.0.1:0", "--sql=127.0.0.1:0", "--http=none",
		"--memory=1GiB", "--clock-bound=30ms", "--log-level=error")
	node.Stderr = os.Stderr
	out, err := node.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, node.Start())
	t.Cleanup(func() { _ = node.Wait() })
	for lines := bufio.NewScanner(out); lines.Scan() && !strings.HasPrefix(lines.Text(), "ready"); {
		if rest, ok := strings.CutPrefix(lines.Text(), "sql "); ok {
			address = strings.TrimSpace(rest)
		}
	}
	require.NotEmpty(t, address, "the node has not started")
	return address
}

// rowsOf returns the rows of a query as strings.
func rowsOf(reader *pgconn.MultiResultReader) (rows [][]value.Value, err error) {
	results, err := reader.ReadAll()
	if refusal, ok := errors.AsType[*pgconn.PgError](err); ok {
		return nil, sqlstate.New(sqlstate.Code(refusal.Code), "%s", refusal.Message)
	}
	for _, result := range results {
		for _, fields := range result.Rows {
			row := make([]value.Value, len(fields))
			for i, field := range fields {
				if field != nil {
					row[i] = value.NewText(string(field))
				}
			}
			rows = append(rows, row)
		}
	}
	return rows, err
}
