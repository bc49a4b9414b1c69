//go:build unix

package main

import (
	"crypto/tls"
	"crypto/x509"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli/clitest"
	"github.com/phantomdb/phantomdb/harness/slowtest"
)

// blocks returns the code blocks of a language in a section of a page of docs/operating, without their indentation. replacements are
// pairs that put the test's addresses and paths for those of the page.
func blocks(t testing.TB, page, heading, language string, replacements ...string) (list []string) {
	t.Helper()
	text, err := os.ReadFile("../../../docs/operating/" + page)
	require.NoError(t, err)
	_, section, found := strings.Cut(string(text), "# "+heading+"\n")
	require.True(t, found, heading)
	section, _, _ = strings.Cut(section, "\n#")
	for _, block := range regexp.MustCompile("(?s)( *)```(\\w*)\n(.*?)\n *```").FindAllStringSubmatch(section, -1) {
		if block[2] == language {
			list = append(list, strings.NewReplacer(replacements...).Replace(strings.ReplaceAll("\n"+block[3], "\n"+block[1], "\n")[1:]))
		}
	}
	require.NotEmpty(t, list, heading)
	return list
}

// procedure returns the lines of the shell blocks of a section.
func procedure(t *testing.T, page, heading string, replacements ...string) (lines []string) {
	t.Helper()
	for line := range strings.Lines(strings.Join(blocks(t, page, heading, "sh", replacements...), "\n")) {
		line, _, _ = strings.Cut(line, "  #")
		lines = append(lines, strings.TrimSpace(line))
	}
	return lines
}

// A section with commands needs a test that reads them from the page.
func TestEveryProcedureHasTest(t *testing.T) {
	var tests strings.Builder
	files, _ := filepath.Glob("*_test.go")
	for _, name := range files {
		text, err := os.ReadFile(name)
		require.NoError(t, err)
		tests.Write(text)
	}
	pages, _ := filepath.Glob("../../../docs/operating/*.md")
	require.NotEmpty(t, pages)
	for _, page := range pages {
		text, err := os.ReadFile(page)
		require.NoError(t, err)
		for _, section := range regexp.MustCompile(`(?m)^#+ `).Split(string(text), -1) {
			if heading, body, _ := strings.Cut(section, "\n"); regexp.MustCompile("```(sh|sql|console)\n").MatchString(body) {
				require.True(t, strings.Contains(tests.String(), `"`+filepath.Base(page)+`", "`+heading+`"`), "no test follows %q of %s", heading, page)
			}
		}
	}
}

// follow runs a line of a procedure: a command of phantom in this process, any other in a shell.
func follow(t *testing.T, line string) string {
	t.Helper()
	rest, isOurs := strings.CutPrefix(line, "phantom ")
	if !isOurs {
		out, err := exec.CommandContext(t.Context(), "sh", "-c", line).CombinedOutput()
		require.NoError(t, err, "%s: %s", line, out)
		return string(out)
	}
	args := regexp.MustCompile(`'[^']*'|\S+`).FindAllString(rest, -1)
	for i := range args {
		args[i] = strings.Trim(args[i], "'")
	}
	out, errs, status := phantom(t, clitest.NoGo, args...)
	// A load whose generator was late has no verdict, which says nothing about the procedure.
	require.True(t, status == 0 || args[0] == "load" && status == cli.StatusMissing, "%s: status %d: %s%s", line, status, out, errs)
	return out
}

// answerOf returns the first value of the last result of some statements.
func answerOf(t *testing.T, address, sql string) string {
	t.Helper()
	out, errs, status := sqlWith(t, sql, address)
	require.Zero(t, status, errs)
	lines := strings.Split(strings.TrimSpace(out), "\n")
	return strings.TrimSpace(lines[max(0, len(lines)-2)])
}

func TestRecoverFromMistake(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	for _, mistake := range []string{"delete from orders", "update orders set total = 0", "truncate orders", "drop table orders"} {
		t.Run(mistake, func(t *testing.T) {
			at, _ := serving(t, "--history", "24h")
			shop, dir := at["sql"]+"/shop", t.TempDir()
			answerOf(t, at["sql"], "create database shop")
			answerOf(t, shop, "create table orders (id int primary key, total int); insert into orders values (1, 10), (2, 20)")
			before := answerOf(t, shop, "select pg_sleep(0.2);\nselect clock_timestamp()")
			answerOf(t, shop, "select pg_sleep(0.05);\n"+mistake)
			for _, line := range procedure(t, "backup.md", "Recover from a mistake", "db1:5432", at["sql"], "/backups", dir, "2026-01-31 14:05:00+01", before) {
				follow(t, line)
			}
			require.Equal(t, "30", answerOf(t, shop, "select sum(total) from orders_before"))
			_, errs, _ := phantom(t, clitest.NoGo, "backup", at["sql"], dir+"/later", "--as-of", "2999-01-01 00:00")
			require.Contains(t, errs, "is in the future")
		})
	}
}

// The time of the last backup outlasts the node that took it, and a restart. A node that joins later learns it.
func TestLastBackupIsKnown(t *testing.T) {
	t.Parallel()
	last := func(at map[string]string) float64 {
		return scrape(t, at["http"])["phantomdb_last_backup_timestamp_seconds"].GetMetric()[0].GetGauge().GetValue()
	}
	first, stopFirst := serving(t, "--drain=100ms")
	args := []string{"--drain=100ms", "--join", first["listen"], "--data"}
	earlyData, lateData := t.TempDir(), t.TempDir()
	_, stopEarly := serving(t, append(args, earlyData)...)
	answerOf(t, first["sql"], "create table t (id int)")
	require.Zero(t, last(first))
	began := time.Now().Unix()
	follow(t, "phantom backup "+first["sql"]+" "+t.TempDir())
	require.FileExists(t, earlyData+"/last-backup")
	_, stopLate := serving(t, append(args, lateData)...)
	require.EventuallyWithT(t, func(t *assert.CollectT) { assert.FileExists(t, lateData+"/last-backup") }, time.Minute, 10*time.Millisecond)
	stopLate()
	stopEarly()
	stopFirst()
	alone, _ := serving(t, append(args, lateData)...)
	require.GreaterOrEqual(t, last(alone), float64(began))
}

// The log of a node's statements, replayed on an empty node, gives the same rows.
func TestReplayLogOfNode(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	at, log, _ := servingWithLog(t)
	answerOf(t, at["sql"], "create database shop")
	answerOf(t, at["sql"], "alter role all set log_min_duration_statement = 0")
	conn, err := pgx.Connect(t.Context(), "postgres://ann@"+at["sql"]+"/shop")
	require.NoError(t, err)
	_, err = conn.Exec(t.Context(), "create table t (s text, b bytea, at timestamptz, list text[], n numeric, j jsonb, f float8, yes bool)")
	require.NoError(t, err)
	const insert = "insert into t values ($1, $2, $3, $4, $5, $6, $7, $8)"
	args := []any{"it's\n\"é\"", []byte{0, 255}, time.Now(), []string{"a b", ""}, nil, `{"k": [1]}`, 0.1, true}
	for _, end := range []string{"commit", "rollback", "commit"} {
		batch := new(pgx.Batch)
		batch.Queue("begin")
		batch.Queue(insert, args...)
		batch.Queue(end)
		require.NoError(t, conn.SendBatch(t.Context(), batch).Close())
	}
	require.NoError(t, conn.Close(t.Context()))
	file := filepath.Join(t.TempDir(), "node.log")
	require.NoError(t, os.WriteFile(file, []byte(log.String()), 0o600))
	other, _ := serving(t)
	answerOf(t, other["sql"], "create database shop")
	for _, line := range procedure(t, "monitoring.md", "Replay the log", "node.log", file, "me@copy", "me@"+other["sql"]) {
		follow(t, line)
	}
	const digest = "select count(*) || md5(string_agg(t::text, '')) from t"
	require.Equal(t, answerOf(t, at["sql"]+"/shop", digest), answerOf(t, other["sql"]+"/shop", digest))
}

const certificateMetric = "phantomdb_certificate_expiry_timestamp_seconds"

// During the rotation of the authority a node accepts the certificates of its peers at each step, and afterwards only the new ones.
func TestRotateAuthority(t *testing.T) {
	dir := t.TempDir()
	follow(t, "phantom cert authority --certs "+dir+"/old")
	follow(t, "phantom cert node 1 127.0.0.1 --certs "+dir+"/old")
	follow(t, "cp -r "+dir+"/old/node1 "+dir+"/use")
	args := []string{"--certs", dir + "/use", "--data", dir + "/node", "--new"}
	at, log, stop := servingWithLog(t, args...)
	require.Len(t, scrape(t, at["http"])[certificateMetric].GetMetric(), 2)
	accepts := func(authority string) bool {
		pair, err := tls.LoadX509KeyPair(filepath.Join(dir, authority, "node1/node.crt"), filepath.Join(dir, authority, "node1/node.key"))
		require.NoError(t, err)
		roots := x509.NewCertPool()
		roots.AppendCertsFromPEM([]byte(follow(t, "cat "+dir+"/old/ca.crt "+dir+"/new/ca.crt")))
		wire := cluster.TCP{}
		wire.Options.TLS = &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{pair}}
		_, _, err = wire.Who(t.Context(), at["listen"])
		return err == nil
	}
	var accepted [][2]bool
	for _, line := range procedure(t, "security.md", "Rotate the certificate authority",
		"/etc/phantomdb/certs", dir+"/use", "--certs", "--certs", "new-certs", dir+"/new", "certs", dir+"/old", "db1.example.com", "127.0.0.1") {
		if line != "systemctl reload phantomdb" {
			follow(t, line)
			continue
		}
		hangup(t, log, "certificates reloaded")
		accepted = append(accepted, [2]bool{accepts("old"), accepts("new")})
	}
	require.Equal(t, [][2]bool{{true, true}, {true, true}, {false, true}}, accepted)
	stop()
	serving(t, args...)
}
