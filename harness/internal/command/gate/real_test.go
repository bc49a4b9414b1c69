package gate

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/drive/benchtest"
	"github.com/phantomdb/phantomdb/harness/internal/judge/benchio"
)

// TestGateCatchesRealChanges makes consensus worse in three ways, each in a copy of its own, and
// has the gate compare it with what is committed. Messages and syncs are counted exactly,
// which takes seconds. Some 6 us of processor time in 40 take minutes, and a machine that is not
// busy: on others the gate says that the benchmark is unstable. They cost more than these 15 %,
// because with a slower client, followers receive the commit index in separate messages.
//
//	PHANTOM_MATRIX=full go test -run=RealChanges -timeout=1h ./harness/internal/command/gate
func TestGateCatchesRealChanges(t *testing.T) {
	if !harness.Full() {
		t.Skip("this test builds and measures for minutes: PHANTOM_MATRIX=full runs it")
	}
	t.Setenv("PHANTOM_MATRIX", "") // of the benchmarks
	root, err := benchio.FindModule()
	require.NoError(t, err)
	for _, c := range []struct{ name, file, old, new, bench, want string }{
		{"sync", "consensus/raftlog/flush.go",
			"	d.stats.syncs.Add(1)\n", "	if err := d.current.file.SyncData(); err != nil {\n		return err\n	}\n	d.stats.syncs.Add(2)\n",
			"Exact/op=propose", `(?m)^regress +exact-fsyncs/op +3 +6 `},
		{"message", "consensus/replica.go",
			"	r.post(r.node(ReplicaID(m.GetTo())), m)\n}", "	r.post(r.node(ReplicaID(m.GetTo())), m)\n	if m.GetType() == pb.MsgAppResp {\n		r.post(r.node(ReplicaID(m.GetTo())), m)\n	}\n}",
			"Exact/op=propose", `(?m)^regress +exact-msgs/op +8 +1\d `},
		{"processor", "consensus/propose.go",
			"	r, err := h.replica(g)\n", "	spin := uint64(len(c.Data))\n	for i := range 5000 {\n		spin = 31*spin + uint64(i)\n	}\n	if spin == 7 {\n		return Result{}, nil\n	}\n	r, err := h.replica(g)\n",
			"Propose/disk=none/net=sim/groups=1$/clients=1/size=128$", `(?m)^regress +cpu-ns/op `},
	} {
		t.Run(c.name, func(t *testing.T) {
			tree := filepath.Join(t.TempDir(), "tree")
			out, err := exec.Command("git", "-C", root, "worktree", "add", "--detach", tree, "HEAD").CombinedOutput()
			require.NoError(t, err, "%s", out)
			defer func() {
				require.NoError(t, exec.Command("git", "-C", root, "worktree", "remove", "--force", tree).Run())
			}()
			text, err := os.ReadFile(filepath.Join(tree, c.file))
			require.NoError(t, err)
			require.Equal(t, 1, strings.Count(string(text), c.old), "the place in %s that the test changes", c.file)
			benchtest.Write(t, filepath.Join(tree, c.file), strings.Replace(string(text), c.old, c.new, 1))
			x := &bench{cli.ExecGo, cli.ExecProgram}
			table, errs, status := x.gate(t.Context(), "HEAD", tree, "--packages", "./consensus", "--bench", c.bench, "--out", t.TempDir())
			t.Logf("%s%s", table, errs)
			require.Equal(t, cli.StatusMiss, status)
			require.Regexp(t, c.want, table)
		})
	}
}
