package main

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli/clitest"
	"github.com/phantomdb/phantomdb/harness/internal/node/serve"
)

// serving runs a node in this process and returns where it is reached. stop ends it as a signal
// does.
func serving(t *testing.T, args ...string) (at map[string]string, stop func() (status int, log string)) {
	t.Helper()
	at, log, end := servingWithLog(t, args...)
	return at, func() (int, string) { return end(), log.String() }
}

// servingWithLog is serving for tests that read the log while the node runs.
func servingWithLog(t *testing.T, args ...string) (at map[string]string, log *clitest.Buffer, stop func() (status int)) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	out, in := io.Pipe()
	log = new(clitest.Buffer)
	ended := make(chan int, 1)
	args = append([]string{"serve", "--data", filepath.Join(t.TempDir(), "node"), "--listen", "127.0.0.1:0", "--sql", "127.0.0.1:0", "--http", "127.0.0.1:0",
		"--memory", "256MiB", "--clock-bound", "30ms", "--buckets", "2"}, args...)
	go func() {
		ended <- dispatch(ctx, &cli.Console{Out: in, Err: log, Getenv: func(string) string { return "" }}, args)
		_ = in.Close()
	}()
	stop = func() int {
		cancel()
		status := <-ended
		ended <- status
		return status
	}
	t.Cleanup(func() { stop() })
	at = map[string]string{}
	for lines := bufio.NewScanner(out); at["ready"] == "" && lines.Scan(); {
		name, value, _ := strings.Cut(lines.Text()+" ", " ")
		at[name] = strings.TrimSpace(value) + " "
	}
	require.Contains(t, at, "ready", log.String())
	for name, value := range at {
		at[name] = strings.TrimSpace(value)
	}
	return at, log, stop
}

// get fetches a page with the given Host header.
func get(t testing.TB, url, host string) (int, string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
	require.NoError(t, err)
	req.Host = host
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: 20 * time.Second}
	resp, err := client.Do(req)
	require.NoError(t, err)
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	require.NoError(t, err)
	return resp.StatusCode, string(text)
}

// scrape returns a node's Prometheus metrics, by name.
func scrape(t testing.TB, address string) map[string]*dto.MetricFamily {
	t.Helper()
	_, text := get(t, "http://"+address+"/metrics", "")
	parser := expfmt.NewTextParser(model.LegacyValidation)
	families, err := parser.TextToMetricFamilies(strings.NewReader(text))
	require.NoError(t, err, text)
	return families
}

// sqlWith runs the shell with a text as its input.
func sqlWith(t *testing.T, input string, args ...string) (out, errs string, status int) {
	t.Helper()
	var o, e clitest.Buffer
	c := &cli.Console{In: strings.NewReader(input), Out: &o, Err: &e, Getenv: func(string) string { return "" }}
	status = dispatch(t.Context(), c, append([]string{"sql"}, args...))
	return o.String(), e.String(), status
}

// copyFiles copies rows from and to files and scripts.
func copyFiles(t *testing.T, address string) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "it's.csv")
	require.NoError(t, os.WriteFile(file, []byte("k,v\n3,x\n4,\n"), 0o600))
	name := strings.ReplaceAll(file, "'", "''")
	out, errs, ended := sqlWith(t, "\\copy t from '"+name+"' csv header\ncopy t from stdin;\n5\tit's\n\\N\t\\N\n\\.\nselect 1", address)
	require.Equal(t, 1, ended, out+errs)
	require.Contains(t, errs, "23502")
	out, errs, ended = sqlWith(t, "copy t from stdin;\n5\tit's\n6\t\\N\n\\.\n\\copy (select k, v from t where k between 3 and 9 order by k) to '"+name+"'\ncopy (select k from t order by k) to stdout", address)
	require.Zero(t, ended, errs)
	require.Equal(t, "COPY 2\nCOPY 4\n1\n3\n4\n5\n6\n22\n", out)
	rows, err := os.ReadFile(file)
	require.NoError(t, err)
	require.Equal(t, "3\tx\n4\t\\N\n5\tit's\n6\t\\N\n", string(rows))
	_, errs, ended = sqlWith(t, "7\n8,x\n", address, "-c", "copy t (k) from stdin csv")
	require.Equal(t, 1, ended)
	require.Contains(t, errs, `CONTEXT: COPY t, line 2: "8,x"`)
}

// One node serves its status page, metrics and SQL.
func TestServe(t *testing.T) {
	at, stop := serving(t)
	out, errs, ended := sqlWith(t, "create table t (k int primary key, v text);\ninsert into t\nvalues (1, 'a;b'), (22, null);\n\\timing\n\\timing\n-- a remark\nselect * from t order by k; select 1 as one\n", at["sql"])
	require.Equal(t, "CREATE TABLE\nINSERT 0 2\n k  v\n 1  a;b\n22  null\n(2 rows)\none\n  1\n(1 row)\n", out, errs)
	require.Zero(t, ended)
	at["sql"] += "/phantom" // without it each session begins with a notice
	out, errs, ended = sqlWith(t, "select 1 / 0; select 2", at["sql"])
	require.Equal(t, "ERROR: division by zero (22012)\n", errs)
	require.Empty(t, out)
	require.Equal(t, cli.StatusMiss, ended)
	_, errs, _ = sqlWith(t, "", at["sql"], "-c", "select\n  w\nfrom t")
	require.Equal(t, "ERROR: column \"w\" does not exist (42703)\n    w\n    ^\nHINT: Perhaps you meant \"t.k\" or \"t.v\".\n", errs)
	copyFiles(t, at["sql"])
	out, errs, ended = sqlWith(t, "\\copy t from stdin csv\n77,piped\n\\.\n\\copy (select * from t where k = 77) to STDOUT csv", at["sql"])
	require.Zero(t, ended, errs)
	require.Equal(t, "COPY 1\n77,piped\n", out)
	out, errs, ended = sqlWith(t, "help\r\ndo $$ begin loop null;\nexit;\nend loop; end $$;\nselect 41 + 1 as\nexit\n;\nQuit;\nnonsense", at["sql"])
	require.Zero(t, ended, errs)
	require.Regexp(t, `(?s)list tables.*exit.*42`, out, "within a statement, exit is a name")
	_, errs, _ = sqlWith(t, `\x`, at["sql"])
	require.Equal(t, "invalid command \\x: expected \\c, \\copy, \\d, \\dt, \\l, \\timing, \\? or \\q\n", errs)

	web := "http://" + at["http"]
	require.Eventually(t, func() bool { code, _ := get(t, web+"/readyz", ""); return code == http.StatusOK }, time.Minute, 10*time.Millisecond)
	for path, want := range map[string]string{"/healthz": "ok\n", "/readyz": "ready\n", "/debug/pprof/symbol": "num_symbols: 1\n"} {
		code, text := get(t, web+path, "")
		require.Equal(t, http.StatusOK, code, path)
		require.Equal(t, want, text)
	}
	_, page := get(t, web+"/", "")
	require.Contains(t, page, "status.json")
	require.NotRegexp(t, `(src|href)="?(https?:)?//`, page, "the page needs no network")
	code, _ := get(t, web+"/status.json", "rebound.example.com")
	require.Equal(t, http.StatusForbidden, code)

	_, text := get(t, web+"/status.json", "")
	var s serve.Status
	require.NoError(t, json.Unmarshal([]byte(text), &s), text)
	require.EqualValues(t, 1, s.Node)
	require.Len(t, s.Cluster.Nodes, 1)
	require.NotContains(t, text, serve.TestFaultsFlag)

	for _, c := range []struct {
		args, says string
		status     int
	}{
		{"1 " + at["http"], "a node cannot remove itself", cli.StatusMiss},
		{"7 " + at["http"], "node 7", cli.StatusMiss},
		{"7 " + at["http"] + " --cancel", "node 7", cli.StatusMiss},
		{"0 " + at["http"], "expected the number of a node", cli.StatusBadInput},
		{"1 here", "invalid address", cli.StatusBadInput},
		{"", "expected the number of a node", cli.StatusBadInput},
	} {
		_, errs, status := phantom(t, clitest.NoGo, append([]string{"remove"}, strings.Fields(c.args)...)...)
		require.Equal(t, c.status, status, errs)
		require.Contains(t, errs, c.says)
	}

	families := scrape(t, at["http"])
	require.InDelta(t, 1, families["phantomdb_ready"].GetMetric()[0].GetGauge().GetValue(), 0)
	require.Positive(t, families["phantomdb_sql_statement_seconds"].GetMetric()[0].GetHistogram().GetSampleCount())
	require.Positive(t, families["phantomdb_replicas_leading"].GetMetric()[0].GetGauge().GetValue())

	code2, log := stop()
	require.Zero(t, code2, log)
	require.Contains(t, log, "shutting down")
}

// Clients connect to databases by name, and the cluster refuses unknown ones.
func TestServeDatabases(t *testing.T) {
	at, stop := serving(t)
	defer stop()
	out, errs, status := sqlWith(t, "create database shop;\n\\c shop\ncreate table t (k int);\n\\dt\n\\c phantom\n\\dt\n\\l\n", at["sql"]+"/postgres")
	require.Zero(t, status, errs)
	require.Equal(t, "CREATE DATABASE\ndatabase shop\nCREATE TABLE\nschema  name\npublic  t\n(1 row)\ndatabase phantom\nschema  name\n(0 rows)\nname\nphantom\npostgres\nshop\n(3 rows)\n", out)
	_, errs, status = sqlWith(t, "select 1", at["sql"]+"/shpo")
	require.Equal(t, cli.StatusBadInput, status)
	require.Contains(t, errs, `database "shpo" does not exist (SQLSTATE 3D000)`)

	_, errs, status = sqlWith(t, "alter database phantom rename to store", at["sql"]+"/postgres")
	require.Zero(t, status, errs)
	_, errs, status = phantom(t, clitest.NoGo, "backup", at["sql"], t.TempDir())
	require.Zero(t, status, "a backup needs no database's name: %s", errs)
}

// A node with certificates only accepts peers that its authority has signed, and users with a password.
func TestCertificates(t *testing.T) {
	certs := filepath.Join(t.TempDir(), "certs")
	cert := func(args ...string) string {
		t.Helper()
		out, errs, status := phantom(t, clitest.NoGo, append([]string{"cert", "--certs", certs}, args...)...)
		require.Zero(t, status, errs)
		return strings.TrimSpace(out)
	}
	_, errs, status := phantom(t, clitest.NoGo, "cert", "node", "1", "localhost", "--certs", certs)
	require.Equal(t, cli.StatusBadInput, status)
	require.Contains(t, errs, "create one with phantom cert authority")
	cert("authority")
	node, app := cert("node", "1", "localhost", "127.0.0.1"), cert("client", "app")
	for _, c := range []struct{ args, says string }{
		{"authority", "file exists"}, {"node 1 localhost", "file exists"}, {"node 0 localhost", "expected a number from 1"}, {"node 2", "expected authority, node"},
		{"client ../x", "is a valid directory name"}, {"client app --days 0", "--days is 0, expected 1 to 3650"}, {"", "expected authority, node"},
	} {
		_, errs, status := phantom(t, clitest.NoGo, append([]string{"cert", "--certs", certs}, strings.Fields(c.args)...)...)
		require.Equal(t, cli.StatusBadInput, status, c.args)
		require.Contains(t, errs, c.says)
	}
	info, err := os.Stat(filepath.Join(node, "node.key"))
	require.NoError(t, err)
	if runtime.GOOS != "windows" {
		require.Equal(t, os.FileMode(0o600), info.Mode().Perm())
	}

	users := filepath.Join(t.TempDir(), "users")
	var line, said clitest.Buffer
	c := &cli.Console{In: strings.NewReader("secret\n"), Out: &line, Err: &said}
	require.Zero(t, dispatch(t.Context(), c, []string{"user", "phantom"}), said.String())
	require.NotContains(t, line.String(), "secret")
	require.NoError(t, os.WriteFile(users, []byte("# who may\n"+line.String()), 0o600))

	at, _ := serving(t, "--certs", node, "--new", "--users", users)
	trust := "?sslmode=verify-full&sslrootcert=" + filepath.Join(app, "ca.crt")
	own := "&sslcert=" + filepath.Join(app, "client.crt") + "&sslkey=" + filepath.Join(app, "client.key")
	out, errs, _ := sqlWith(t, "select 1 as one", "postgres://phantom:secret@"+at["sql"]+"/"+trust+own)
	require.Equal(t, "one\n  1\n(1 row)\n", out, errs)
	_, errs, status = sqlWith(t, "select 1", "postgres://phantom:wrong@"+at["sql"]+"/"+trust)
	require.Equal(t, cli.StatusBadInput, status)
	require.Contains(t, errs, "28P01")

	// Nodes only talk to those with a certificate.
	pem, err := os.ReadFile(filepath.Join(certs, "ca.crt"))
	require.NoError(t, err)
	roots := x509.NewCertPool()
	require.True(t, roots.AppendCertsFromPEM(pem))
	wire := cluster.TCP{}
	wire.Options.TLS = &tls.Config{RootCAs: roots}
	_, _, err = wire.Who(t.Context(), at["listen"])
	require.Error(t, err)
	pair, err := tls.LoadX509KeyPair(filepath.Join(node, "node.crt"), filepath.Join(node, "node.key"))
	require.NoError(t, err)
	wire.Options.TLS.Certificates = []tls.Certificate{pair}
	_, id, err := wire.Who(t.Context(), at["listen"])
	require.NoError(t, err)
	require.EqualValues(t, 1, id)
}

// TestNodesWithCertificates has a second node join, by the number that its certificate names.
func TestNodesWithCertificates(t *testing.T) {
	certs := filepath.Join(t.TempDir(), "certs")
	for _, args := range []string{"authority", "node 1 127.0.0.1", "node 2 127.0.0.1"} {
		_, errs, status := phantom(t, clitest.NoGo, append([]string{"cert", "--certs", certs}, strings.Fields(args)...)...)
		require.Zero(t, status, errs)
	}
	first, _ := serving(t, "--certs", filepath.Join(certs, "node1"), "--new")
	second, _ := serving(t, "--certs", filepath.Join(certs, "node2"), "--join", first["listen"])
	require.Equal(t, strings.Replace(first["node"], "1 ", "2 ", 1), second["node"])
}

func TestUserRefusesBadInput(t *testing.T) {
	for _, args := range [][]string{{"user"}, {"user", "a b"}, {"user", "a", "b"}, {"user", "a"}} {
		c := &cli.Console{In: strings.NewReader("\n"), Out: &clitest.Buffer{}, Err: &clitest.Buffer{}}
		require.Equal(t, cli.StatusBadInput, dispatch(t.Context(), c, args), args)
	}
}
