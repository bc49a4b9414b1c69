//go:build unix

package main

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli/clitest"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/target/postgres"
)

// An operator follows docs/operating in a shell, on machines that are ports and directories of this one.
type operator struct {
	t        *testing.T
	dir      string
	env      []string
	machines [5]machine // from 1
}

type machine struct {
	peer, sql, http string
	process         *exec.Cmd // nil while it is down
	log             clitest.Buffer
}

// tools stand in for the programs of the manual that would leave this machine. phantom has the limits of the image with a read-only
// root: no temporary directory, no home directory and no other program.
var tools = map[string]string{
	"phantom": `export TMPDIR=/dev/null HOME=/dev/null PATH=/dev/null; exec "$TEST_BINARY" "$@"`,
	"ssh":     `shift; exec sh -c "$*"`,
	"mail":    "cat >&2; exit 1",
}

func newOperator(t *testing.T) *operator {
	o := &operator{t: t, dir: t.TempDir()}
	self, err := os.Executable()
	require.NoError(t, err)
	o.env = append(os.Environ(), "PATH="+o.dir+"/bin:"+postgres.NeedPrograms(t)+":"+os.Getenv("PATH"), "TEST_BINARY="+self, commandVar+"="+commandInShell,
		"PGUSER=phantom", "PGPASSWORD=secret", "PHANTOMDB_MEMORY=256MiB", "PHANTOMDB_CLOCK_BOUND=50ms", "PHANTOMDB_FOUND_AFTER=10ms", "no_proxy=*")
	require.NoError(t, os.Mkdir(o.dir+"/bin", 0o700))
	for name, script := range tools {
		require.NoError(t, os.WriteFile(o.dir+"/bin/"+name, []byte("#!/bin/sh\n"+script+"\n"), 0o700))
	}
	o.run("echo secret > password.txt")
	for i := range o.machines {
		o.machines[i].peer, o.machines[i].sql, o.machines[i].http = o.freeAddress(), o.freeAddress(), o.freeAddress()
	}
	t.Cleanup(func() {
		for i := range o.machines {
			if o.stop(i, syscall.SIGKILL); t.Failed() {
				t.Logf("node %d:\n%s", i, o.machines[i].log.String())
			}
		}
	})
	return o
}

func (o *operator) freeAddress() string { return fmt.Sprint("127.0.0.1:", freePorts(o.t, 1)) }

// on returns what the manual's names mean on machine i.
func (o *operator) on(i int) []string {
	m := &o.machines[i]
	list := []string{
		"/var/lib/phantomdb", fmt.Sprint("data", i), "/etc/phantomdb/phantom.conf", fmt.Sprint(i, ".conf"), "/etc/phantomdb/certs", fmt.Sprint("certs/node", i),
		"/etc/phantomdb/users", "users", "/backups", "backups", "0.0.0.0:7400", m.peer, "0.0.0.0:5432", m.sql, "127.0.0.1:7480", m.http,
		"advertise = db1.example.com:7400", "http = " + m.http, "port=5432", "port=" + strings.TrimPrefix(m.sql, "127.0.0.1:"), " ...", fmt.Sprint(" --config ", i, ".conf"),
	}
	for n := 1; n < len(o.machines); n++ {
		peer, sql := o.machines[n].peer, o.machines[n].sql
		list = append(list, fmt.Sprintf("db%d.example.com:7400", n), peer, fmt.Sprintf("10.0.0.%d:7400", n), peer, fmt.Sprintf("10.1.0.%d:7400", n), peer,
			fmt.Sprintf("db%d:5432", n), sql, fmt.Sprint("127.0.0.1:", 5431+n), sql)
	}
	return append(list, "db1.example.com", "127.0.0.1")
}

func (o *operator) command(ctx context.Context, script string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "sh", "-ec", script)
	cmd.Dir, cmd.Env, cmd.WaitDelay = o.dir, o.env, time.Second
	return cmd
}

func (o *operator) try(script string) (string, error) {
	ctx, cancel := context.WithTimeout(o.t.Context(), 2*time.Minute)
	defer cancel()
	out, err := o.command(ctx, script).CombinedOutput()
	return string(out), err
}

func (o *operator) run(script string) string {
	o.t.Helper()
	out, err := o.try(script)
	require.NoError(o.t, err, "%s\n%s", script, out)
	return out
}

// script returns the blocks of a language in a section, for machine i. more replaces further texts.
func (o *operator) script(i int, page, heading, language string, more ...string) []string {
	o.t.Helper()
	return blocks(o.t, page, heading, language, append(more, o.on(i)...)...)
}

// sql runs statements in the database shop at machine i.
func (o *operator) sql(i int, statements string) string {
	o.t.Helper()
	return strings.TrimSpace(o.run(fmt.Sprintf("psql -XAtq -v ON_ERROR_STOP=1 postgres://%s/shop <<'END'\n%s\nEND", o.machines[i].sql, statements)))
}

// serve starts a line with phantom serve on machine i. wait returns when the node is ready.
func (o *operator) serve(i int, line string) (wait func()) {
	m := &o.machines[i]
	m.process = o.command(context.WithoutCancel(o.t.Context()), "exec "+line)
	m.process.Stderr = &m.log
	_, err := m.process.StdinPipe() // the node ends with this process
	require.NoError(o.t, err)
	out, err := m.process.StdoutPipe()
	require.NoError(o.t, err)
	require.NoError(o.t, m.process.Start())
	return func() {
		o.t.Helper()
		lines := bufio.NewScanner(out)
		for lines.Scan() && lines.Text() != "ready" {
			continue
		}
		require.Equal(o.t, "ready", lines.Text(), line)
	}
}

func (o *operator) stop(i int, by syscall.Signal) {
	if m := &o.machines[i]; m.process != nil {
		_ = m.process.Process.Signal(by) // it may have ended
		_ = m.process.Wait()             // the error reports the signal
		m.process = nil
	}
}

// configure writes the certificate and the configuration of machine i, and returns the lines that start it: at first as node 1, and later.
func (o *operator) configure(i int) (first, later string) {
	steps := o.script(i, "deploy.md", "Start a cluster", "sh")
	if i == 1 {
		o.run(steps[0])
	} else {
		o.run(strings.Replace(strings.Split(steps[0], "\n")[1], "node 1", fmt.Sprint("node ", i), 1))
	}
	require.NoError(o.t, os.WriteFile(filepath.Join(o.dir, fmt.Sprint(i, ".conf")), []byte(o.script(i, "deploy.md", "Start a cluster", "ini")[0]), 0o600))
	first, later, _ = strings.Cut(steps[1], "\n")
	return first, later
}

func (o *operator) awaitHealthy(i int) {
	o.t.Helper()
	o.run(o.script(i, "deploy.md", "Stop and restart", "sh", "sleep 1", "sleep 0.1")[0])
}

const ordersDigest = "select count(*) || ' ' || sum(total) from orders"

// The procedures of docs/operating work one after the other, from their own commands, on a hardened cluster with certificates.
func TestOperatorsManual(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	o := newOperator(t)
	var restart [5]string
	for i := 1; i <= 3; i++ {
		var first string
		if first, restart[i] = o.configure(i); i > 1 {
			first = restart[i]
		}
		o.serve(i, first)()
	}
	o.run(o.script(1, "deploy.md", "Start a cluster", "sh")[2])
	o.sql(1, "create table orders (id int primary key, total int); create index on orders (total); insert into orders select g, g from generate_series(1, 100) g")
	o.awaitHealthy(1)
	o.secure()
	o.monitor()
	o.backUp()
	o.runCronJob()
	o.upgrade()

	o.stop(3, syscall.SIGKILL)
	o.run("rm -r data3")
	o.serve(3, o.script(3, "repair.md", "Replace a lost disk", "sh", "/new/disk", "data3")[0])()
	o.awaitHealthy(3)
	o.stop(2, syscall.SIGTERM)
	o.run(o.script(2, "repair.md", "Repair corrupt files", "sh")[0])
	o.serve(2, restart[2])()
	o.awaitHealthy(2)
	require.Contains(t, o.run(o.script(1, "repair.md", "Find silent damage", "sh")[0]), "consistent: ")

	_, join := o.configure(4)
	o.serve(4, join)()
	o.remove()
	o.move()
	o.loseMajority()
}

func (o *operator) secure() {
	o.sql(1, o.script(1, "security.md", "Users", "sql")[0])
	require.Equal(o.t, "100\n", o.run("psql -XAt -U app postgres://"+o.machines[2].sql+"/shop -c 'select count(*) from orders'"))
	out, _ := o.try("psql -X postgres://" + o.machines[2].sql + "/shob -c ''")
	require.Contains(o.t, out, `database "shob" does not exist`)
}

func (o *operator) monitor() {
	o.sql(1, o.script(1, "monitoring.md", "Slow statements", "sql")[0])
	o.sql(2, "select pg_sleep(0.6)")
	require.Eventually(o.t, func() bool { return strings.Contains(o.machines[2].log.String(), "pg_sleep(0.6)") }, time.Minute, 10*time.Millisecond)
	out, _ := o.try(o.script(1, "monitoring.md", "Probing from a client", "sh", "--for 1m", "--for 1s")[0]) // its status depends on times
	require.Regexp(o.t, `write`, out)
}

func (o *operator) backUp() {
	cron := strings.TrimPrefix(o.script(1, "backup.md", "Take a backup", "")[0], "0 3 * * *")
	o.run(strings.Join(append(o.script(1, "backup.md", "Take a backup", "sh"), cron), "\n"))
	names, _ := filepath.Glob(o.dir + "/backups/shop/*.backup")
	require.Len(o.t, names, 2)
	first := strings.TrimSuffix(filepath.Base(names[0]), ".backup")
	require.Contains(o.t, o.run(o.script(1, "backup.md", "List and verify backups", "sh", "20260131T030000.000Z", first)[0]), first+" is intact")
	require.Contains(o.t, o.run("phantom backup --verify shop.tar"), "is intact")
	o.sql(1, "delete from orders where id > 50")
	o.run(o.script(1, "backup.md", "Restore one table or database", "sh")[0])
	o.sql(1, o.script(1, "backup.md", "Restore one table or database", "sql")[0])
	require.Equal(o.t, "100 5050", o.sql(3, ordersDigest))
	o.sql(1, "drop table orders")
	o.run(o.script(1, "backup.md", "Restore one table or database", "sh")[1])
	require.Equal(o.t, "100", o.sql(2, "set role app; select count(*) from orders"))
}

// runCronJob runs the container of the last object in kubernetes.yaml.
func (o *operator) runCronJob() {
	manifest := deployed(o.t, "kubernetes.yaml")
	var pod struct {
		Containers []struct {
			Args []string
			Env  []struct{ Name, Value string }
		}
	}
	require.NoError(o.t, yaml.Unmarshal([]byte(manifest[strings.LastIndex(manifest, " spec:\n")+len(" spec:\n"):]), &pod))
	line := "unset PGUSER PGPASSWORD; "
	for _, v := range pod.Containers[0].Env {
		line += v.Name + "=" + cmp.Or(v.Value, "$(cat password.txt)") + " "
	}
	line += "phantom " + strings.Join(pod.Containers[0].Args, " ")
	local := strings.NewReplacer("phantomdb-sql:5432", o.machines[2].sql, "/secret", "certs", "/backups", "backups")
	require.Contains(o.t, o.run(local.Replace(line)), " complete: ")
}

// upgrade runs the commands of an upgrade on a cluster that is up to date. TestUpgrade has the releases.
func (o *operator) upgrade() {
	prompts := regexp.MustCompile(`(?m)^\$ (.*)`)
	for _, session := range slices.Concat(o.script(1, "upgrade.md", "3. Check the cluster", "console"), o.script(1, "upgrade.md", "4. Raise the format", "console")) {
		require.Regexp(o.t, "It is up to date|consistent: ", o.run(prompts.FindStringSubmatch(session)[1]))
	}
}

func (o *operator) remove() {
	line := o.script(1, "deploy.md", "Add and remove nodes", "sh")[0]
	for credential, refusal := range map[string]string{"PGPASSWORD=": "none was given", "PGPASSWORD=wrong": "authentication failed", "PGUSER=app": "app is not a superuser"} {
		out, err := o.try(credential + " " + line)
		require.Error(o.t, err)
		require.Contains(o.t, out, refusal)
	}
	require.Contains(o.t, o.run(line), "node 4 removed")
	require.NoError(o.t, o.machines[4].process.Wait())
	o.machines[4].process = nil
}

func (o *operator) move() {
	for i := 1; i <= 3; i++ {
		o.stop(i, syscall.SIGKILL)
		o.machines[i].peer = o.freeAddress()
	}
	var waits []func()
	for i := 1; i <= 3; i++ {
		waits = append(waits, o.serve(i, o.script(i, "repair.md", "Move to other machines", "sh", "--listen 10.1.0.1:7400", "--listen "+o.machines[i].peer)[0]))
	}
	for _, wait := range waits {
		wait()
	}
	o.awaitHealthy(1)
	require.Equal(o.t, "100 5050", o.sql(2, ordersDigest))
}

// loseMajority restores the last directory into a new cluster, and the nightly backup into another.
func (o *operator) loseMajority() {
	for i := 1; i <= 3; i++ {
		o.stop(i, syscall.SIGKILL)
	}
	newCluster := func(i int) {
		m := &o.machines[i]
		o.serve(i, fmt.Sprintf("phantom serve --data new%d --listen %s --sql %s --http none", i, m.peer, m.sql))()
	}
	newCluster(4)
	o.run("mkdir -p backups/last/lost+found") // a new volume
	require.Contains(o.t, o.run(o.script(2, "backup.md", "Recover from the loss of a majority", "sh")[0]), "and none after it")
	require.Equal(o.t, "100 5050", o.sql(4, ordersDigest))
	require.NotContains(o.t, o.run("ls -a backups/last"), "salvage", "the copy of the logs")
	out, _ := o.try("phantom backup --data data2 -")
	require.Contains(o.t, out, "set TMPDIR")
	o.run("phantom backup --data data3 data3/backup") // a container with one volume
	newCluster(1)
	o.run(o.script(1, "backup.md", "Restore a cluster", "sh")[0])
	require.Equal(o.t, "100 5050", o.sql(1, ordersDigest))
}
