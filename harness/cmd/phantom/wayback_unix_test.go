//go:build unix

package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/internal/node/admin"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/target/postgres"
	"github.com/phantomdb/phantomdb/query/backup"
)

// Each way back in docs/operating/upgrade.md leads from a raised format to a working database of the release. PHANTOM_MODE=standard
// uses three nodes.
func TestWayBack(t *testing.T) {
	slowtest.Mark(t)
	nodes := 1
	if harness.CurrentMode() == harness.ModeStandard {
		nodes = 3
	}
	for _, program := range releasedPrograms(t) {
		t.Run(filepath.Base(program), func(t *testing.T) {
			t.Parallel()
			u, copies, backups := launchReleased(t, program, nodes), t.TempDir(), t.TempDir()
			if err := u.backUp(backups); u.format < 2 {
				require.ErrorContains(t, err, "the server has no backups")
			} else {
				require.NoError(t, err)
			}
			u.restartAll("", func() { require.NoError(t, os.CopyFS(copies, os.DirFS(u.Dir))) })
			u.requestRaise()
			if u.format < 2 { // pg_dump needs the name of the database, and 0.1.0 took any
				u.query(1, "alter database phantom rename to test")
			}
			u.execEach(1, "create table late (v text); alter table late add n int default 7; insert into late values (e'a\\nSET b')")

			u.requireDumpLoads()
			if u.format >= 2 {
				u.requireBackupRestores(backups)
			}
			u.restartAll(program, func() {
				require.NoError(t, os.RemoveAll(u.Dir))
				require.NoError(t, os.CopyFS(u.Dir, os.DirFS(copies)))
			})
			u.requireWorking("in the copied directories")
			u.requireRefused(1, "select * from late", "42P01")
		})
	}
}

func (u *upgradeRun) backUp(dir string) error {
	n, err := admin.OpenBackupNode(u.addresses())
	require.NoError(u.t, err)
	defer n.Close(u.t.Context())
	_, err = backup.Create(u.t.Context(), n, dir, backup.CreateOptions{})
	return err
}

// restartAll stops all nodes, calls meanwhile, and starts them with a program.
func (u *upgradeRun) restartAll(program string, meanwhile func()) {
	for i := range u.Nodes {
		u.stopGracefully(i + 1)
	}
	meanwhile()
	for i, n := range u.Nodes {
		n.Program = program
		u.begin(i + 1)
	}
	for i := range u.Nodes {
		require.True(u.t, u.AwaitServing(i+1))
	}
}

// launchEmpty starts a new database of the release, of which requireWorking expects the same answers.
func (u *upgradeRun) launchEmpty() *upgradeRun {
	old := *u
	old.testCluster = launch(u.t, 0)
	old.Program = u.released
	old.Add()
	return &old
}

// requireDumpLoads runs the commands of the documentation, and requires that the release then has all data.
func (u *upgradeRun) requireDumpLoads() {
	tools, err := postgres.Find()
	if err != nil && os.Getenv("PHANTOM_POSTGRES") == "" {
		u.t.Logf("dump and load is not tested: %v", err)
		return
	}
	require.NoError(u.t, err)
	scripts := blocks(u.t, "upgrade.md", "Dump and load", "sh")
	require.Len(u.t, scripts, 2)
	script := scripts[0]
	if u.format < 2 {
		script = scripts[1]
	}
	old := u.launchEmpty()
	address := func(of *upgradeRun) string {
		at, err := of.SQLAddress(1)
		require.NoError(u.t, err)
		return at
	}
	cmd := exec.CommandContext(u.t.Context(), "sh", "-ec", script)
	cmd.Dir = u.t.TempDir()
	cmd.Env = append(os.Environ(), "PATH="+tools+":"+os.Getenv("PATH"), "NEW="+address(u), "OLD="+address(old))
	var errs strings.Builder
	cmd.Stderr = &errs
	require.NoError(u.t, cmd.Run(), "%s", &errs)
	old.requireWorking("after dump and load")
	require.Equal(u.t, "a\nSET b7", string(old.query(1, "select v || n from late")[0][0]))
	old.requireRefused(1, "insert into item (id) values (1)", "23505")
}

// requireBackupRestores requires that the release restores a backup from before the upgrade.
func (u *upgradeRun) requireBackupRestores(dir string) {
	old := u.launchEmpty()
	out, err := exec.CommandContext(u.t.Context(), u.released, "restore", dir, old.addresses()).CombinedOutput()
	require.NoError(u.t, err, "%s", out)
	old.requireWorking("after the restore")
}
