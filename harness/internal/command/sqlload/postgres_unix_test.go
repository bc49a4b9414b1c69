//go:build unix

package sqlload_test

import (
	"bytes"
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/command/sqlload"
	"github.com/phantomdb/phantomdb/harness/internal/drive/dbserver"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/target/postgres"
)

// command runs load, and returns its standard output and error.
func command(t *testing.T, args ...string) (out string, status int) {
	var text cli.Buffer
	self := sqlload.Command(nil)
	status = self.Run(t.Context(), &cli.Console{Out: &text, Err: &text, Getenv: func(string) string { return "" }}, self, args)
	return text.String(), status
}

var (
	measuredFigure = regexp.MustCompile(`-?(\d+\.\d+|nan|NaN)`)
	count          = regexp.MustCompile(`(processed: |- |, |skipped: |limit: \d+/|limit: |retried: |retries: )\d+`)
)

// reportForm returns the lines of pgbench's report without their measured figures, and one of its progress lines.
func reportForm(out string) (lines []string) {
	report, _, _ := strings.Cut(out[strings.Index(out, "transaction type: "):], "\n\n")
	progress := regexp.MustCompile(`progress: .*\n`).FindString(out)
	return strings.Split(count.ReplaceAllString(measuredFigure.ReplaceAllString(progress+strings.TrimSpace(report), "#"), "$1#"), "\n")
}

// The same command lines give the same report from pgbench and from load --pgbench, apart from the measured figures.
func TestSideBySideWithPgbench(t *testing.T) {
	slowtest.Mark(t)
	address := postgres.Need(t).Address()
	pgbench := func(args ...string) string {
		out, err := exec.CommandContext(t.Context(), filepath.Join(postgres.NeedPrograms(t), "pgbench"), args...).CombinedOutput()
		require.NoError(t, err, string(out))
		return string(out)
	}
	pgbench("-i", address)
	t.Chdir(t.TempDir())
	require.NoError(t, errors.Join(os.WriteFile("one.sql", []byte("select 1;\n"), 0o600), os.WriteFile("slow.sql", []byte("select pg_sleep(0.03);\n"), 0o600)))
	processed := func(out string) int {
		n, err := strconv.Atoi(regexp.MustCompile(`processed: (\d+)`).FindStringSubmatch(out)[1])
		require.NoError(t, err)
		return n
	}
	for _, line := range []string{
		"-c2 -j2 -t5 --failures-detailed", "-n -t60 -b se@1 -f one.sql@3", "-n -t60 -f one.sql -N -b tpcb@0 -S -M prepared", "-n -S -C -t3 -s7",
		"-n -f one.sql -T2 -P1 -R50 -L500 --max-tries=3", "-n -f slow.sql -R300 -T2",
	} {
		args := append(strings.Fields(line), address+" keepalives=1 keepalives_idle=30 gssencmode=disable fallback_application_name=job sslcompression=0")
		want := pgbench(args...)
		got, status := command(t, append([]string{"--pgbench"}, args...)...)
		require.Contains(t, got, "transaction type: ")
		require.Equal(t, reportForm(want), reportForm(got), line)
		if strings.Contains(line, "slow.sql") { // two seconds have room for 67 of the 600 that are due
			require.LessOrEqual(t, max(processed(want), processed(got)), 70)
			require.Equal(t, cli.StatusMiss, status, "overloaded")
		} else if !strings.Contains(line, "-T") {
			require.Equal(t, []int{0, processed(want)}, []int{status, processed(got)}, got)
		}
	}
}

// A replay of a server's log leaves a copy with the same bytes as the original, in both formats and in two encodings.
func TestReplayOfARealLog(t *testing.T) {
	slowtest.Mark(t)
	address := postgres.Need(t, "logging_collector=on", "log_destination=jsonlog,csvlog", "log_filename=server.log").Address()
	connect := func(database string) (*pgconn.PgConn, func(sql string) string) {
		conn, err := pgconn.Connect(t.Context(), address+" dbname="+database)
		require.NoError(t, err)
		t.Cleanup(func() { _ = conn.Close(context.Background()) })
		return conn, func(sql string) string { return dbserver.QueryValue(t.Context(), conn, sql) }
	}
	_, admin := connect("postgres")
	const contents = "select string_agg(encode(convert_to(body, 'UTF8'), 'escape'), ' | ' order by id) from note"
	for _, encoding := range []string{"utf8", "latin1"} {
		create := func(database string) (*pgconn.PgConn, func(string) string) {
			admin("create database " + database + " template template0 encoding '" + encoding + "'")
			conn, query := connect(database)
			query("create table note (id int primary key, body text)")
			return conn, query
		}
		conn, original := create(encoding)
		original("insert into note values (100, 'only in the original')")
		original("set log_statement = 'all'")
		extended := func(sql string, parameters ...[]byte) {
			_, err := conn.ExecParams(t.Context(), sql, parameters, nil, nil, nil).Close()
			require.NoError(t, err, sql)
		}
		original("set client_encoding = latin1")
		original("insert into note values (1, 'caf\xe9')")
		original("set names 'utf8'")
		extended("insert into note values (2, $1)", []byte("café"))
		original("select set_config('client_encoding', 'latin1', false)")
		extended("insert into note values (3, 'costs $5, caf\xe9')")
		extended("insert into note values (4, $$; copy note from stdin $1$$)")
		original("insert into note values (100, 'failed; its client knows')")
		original("delete from note where id = 100 and body like 'only%'")
		original("set log_statement = 'none'")
		want := original(contents)
		require.Equal(t, `caf\303\251 | caf\303\251 | costs $5, caf\303\251 | ; copy note from stdin $1`, want)

		for _, format := range []string{"json", "csv"} {
			log := filepath.Join(admin("show data_directory"), "log", "server."+format)
			require.Eventually(t, func() bool {
				text, _ := os.ReadFile(log)
				return bytes.Count(text, []byte("log_statement = 'none'")) == map[string]int{"utf8": 1, "latin1": 2}[encoding]
			}, time.Minute, 10*time.Millisecond)
			_, copied := create(encoding + format)
			out, _ := command(t, log, address+" dbname="+encoding+format, "--log-database="+encoding, "--lag=1", "--advice=false")
			require.Equal(t, want, copied(contents), "%s, %s: %s", encoding, format, out)
			require.NotContains(t, out, "without their parameters")
		}
	}
}
