package agent

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
)

// fakeSSH replaces ssh by a script that runs some commands, and then the remote command on this machine. It changes to a directory
// with the file logins, the input of each login in sent.PID, the hosts' programs in bin, and their directories in hosts.
func fakeSSH(t *testing.T, commands string) {
	dir := t.TempDir()
	t.Chdir(dir)
	require.NoError(t, os.Mkdir("hosts", 0o700))
	require.NoError(t, os.Mkdir("bin", 0o700))
	for _, name := range []string{"sh", "uname", "mktemp", "rm", "chmod", "head", "wc", "cat", "gzip", "getconf"} {
		path, err := exec.LookPath(name)
		require.NoError(t, err)
		require.NoError(t, os.Symlink(path, "bin/"+name))
	}
	require.NoError(t, os.WriteFile("ssh", []byte(`while [ "$1" != -- ]; do shift; done; echo "$2" >>logins
`+commands+`
mkfifo in.$$; exec 3<&0; tee sent.$$ <&3 >in.$$ 2>/dev/null &
PATH=$PWD/bin sh -c "$3" <in.$$`), 0o600))
	t.Setenv("PHANTOM_SSH", "sh ssh")
	t.Setenv("PHANTOM_DIR", filepath.Join(dir, "hosts"))
}

func logins(t *testing.T) []string {
	text, err := os.ReadFile("logins")
	require.NoError(t, err)
	return strings.Fields(string(text))
}

// sentCopies returns the bytes sent to all hosts, as a multiple of this binary.
func sentCopies(t *testing.T) (copies float64) {
	self, err := os.Stat("/proc/self/exe")
	require.NoError(t, err)
	files, _ := filepath.Glob("sent.*")
	for _, file := range files {
		sent, err := os.Stat(file)
		require.NoError(t, err)
		copies += float64(sent.Size()) / float64(self.Size())
	}
	return copies
}

// As in a scaling whose generator shares a host with a node.
func TestBinaryIsSentOnceAndCompressed(t *testing.T) {
	fakeSSH(t, "")
	sleep, err := exec.LookPath("sleep")
	require.NoError(t, err)
	cmd := &cli.Command{Run: func(ctx context.Context, _ *cli.Console, _ *cli.Command, _ []string) int {
		generator, err := Start(ctx, Spec{Name: "db1"})
		require.NoError(t, err)
		defer generator.Close()
		for range 3 {
			all, err := StartAll(ctx, Specs{{Name: "db1"}, {Name: "db2"}})
			require.NoError(t, err)
			pid, err := startProcess.call(ctx, all[0], Invocation{Program: sleep, Args: []string{"600"}})
			require.NoError(t, err)
			all.Close()
			require.NoDirExists(t, all[0].Dir)
			require.NoDirExists(t, fmt.Sprint("/proc/", pid))
			require.NoError(t, Hosts{generator}.Lost(ctx))
		}
		return 0
	}}
	KeepConnections(cmd)
	cmd.Run(t.Context(), &cli.Console{Err: io.Discard}, cmd, nil)
	require.Equal(t, []string{"db1", "db2"}, logins(t))
	require.Less(t, sentCopies(t), 2*0.7)
	require.NoError(t, os.Remove("hosts"), "it is empty")
}

func TestHostNeedsNoGzip(t *testing.T) {
	fakeSSH(t, "rm bin/gzip")
	h, err := Start(t.Context(), Spec{Name: "db1"})
	require.NoError(t, err)
	h.Close()
	require.InDelta(t, 1, sentCopies(t), 0.01)
}

// Without chmod, a program fails as it does on a noexec mount.
func TestNoexecIsNamedBeforeTheCopy(t *testing.T) {
	fakeSSH(t, "ln -sf /bin/true bin/chmod")
	_, err := Start(t.Context(), Spec{Name: "db1"})
	require.ErrorContains(t, err, "hosts, which may be mounted noexec")
	require.Less(t, sentCopies(t), 0.01)
	require.NoError(t, os.Remove("hosts"), "it is empty")
}

func TestLoginsStayBelowMaxStartups(t *testing.T) {
	fakeSSH(t, `: >hosts/$2; sleep 0.2; [ $(ls hosts | wc -l) -lt 10 ] && echo reached >&2; rm hosts/$2; exit 1`)
	var specs Specs
	for i := range 20 {
		specs = append(specs, Spec{Name: fmt.Sprint("db", i)})
	}
	_, err := StartAll(t.Context(), specs)
	require.Equal(t, 20, strings.Count(fmt.Sprint(err), "reached"), err)
}

func TestOnlyDroppedLoginsAreRetried(t *testing.T) {
	fakeSSH(t, `[ $2 = busy ] || echo "me@jump: Permission denied (publickey)." >&2
[ $(grep -c $2 logins) = 3 ] || { echo "kex_exchange_identification: Connection closed by remote host" >&2; exit 255; }`)
	h, err := Start(t.Context(), Spec{Name: "busy"})
	require.NoError(t, err)
	h.Close()
	_, err = Start(t.Context(), Spec{Name: "locked"})
	require.ErrorContains(t, err, "Permission denied")
	require.Equal(t, []string{"busy", "busy", "busy", "locked"}, logins(t))
}

// ssh -G prints the options that would apply, and does not connect.
func TestOptionsForInteractiveLoginsAreOff(t *testing.T) {
	if _, err := exec.LookPath("ssh"); err != nil {
		t.Skipf("this test needs ssh: %v", err)
	}
	t.Chdir(t.TempDir())
	options := []string{"remotecommand tmux", "requesttty force", "localforward 8080 [localhost]:80", "permitlocalcommand yes", "forwardagent yes", "forwardx11 yes", "controlmaster auto"}
	require.NoError(t, os.WriteFile("config", []byte(strings.Join(options, "\n")), 0o600))
	t.Setenv("PHANTOM_SSH", "ssh -G -F config")
	cmd, err := Spec{Name: "127.0.0.1"}.launchCommand()
	require.NoError(t, err)
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
	for _, option := range options {
		require.NotContains(t, string(out), option)
	}
}
