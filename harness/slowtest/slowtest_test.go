package slowtest_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/slowtest"
)

func TestMain(m *testing.M) { harness.Main(m) }

// TestMarked is the subject of the other tests, which check its result.
func TestMarked(t *testing.T) {
	slowtest.Mark(t)
}

// TestLong is such a subject too.
func TestLong(t *testing.T) {
	slowtest.MarkLong(t)
}

// TestRounds is another one.
func TestRounds(t *testing.T) {
	rounds := slowtest.Rounds(1, 9)
	require.Contains(t, []int{1, 9}, rounds)
	t.Log(rounds, "rounds")
}

// Over n seeds, the samples of the short form together have each case once.
func TestSamplesCoverAllCases(t *testing.T) {
	const n, cases = 3, 7
	for i := range cases {
		samples := 0
		for seed := range uint64(n) {
			if slowtest.IsSampled(seed, n, i) {
				samples++
			}
		}
		require.Equal(t, slowtest.Rounds(1, n), samples, "case %d", i)
	}
}

func TestRunSelectsMarkedTests(t *testing.T) {
	self, err := os.Executable()
	require.NoError(t, err)
	for run, want := range map[string]string{"": "--- SKIP: TestMarked", ".": "--- PASS: TestMarked", "Marked$|Rounds": "--- PASS: TestMarked"} {
		out, err := exec.CommandContext(t.Context(), self, "-test.v", "-test.skip=^Test(Run|Script)", "-test.run="+run).CombinedOutput()
		require.NoError(t, err, "%s", out)
		require.Contains(t, string(out), want)
		require.Equal(t, run == ".", strings.Contains(string(out), "--- PASS: TestLong"), "%s", out)
		require.Equal(t, run != "", strings.Contains(string(out), "9 rounds"), "%s", out)
	}
	out, err := exec.CommandContext(t.Context(), self, "-test.v", "-test.run=^Test(Rounds|Marked|Long)$", "-slowtest.short").CombinedOutput()
	require.NoError(t, err, "%s", out)
	for _, want := range []string{"1 rounds", "--- PASS: TestMarked", "--- SKIP: TestLong"} {
		require.Contains(t, string(out), want)
	}
}

// A test that is marked in a way that the script does not see would run nowhere.
func TestScriptFindsEveryMarkedTest(t *testing.T) {
	bash, err := exec.LookPath("bash")
	if err != nil || runtime.GOOS == "windows" {
		t.Skip("this test runs a script")
	}
	list := func(pkg string) (string, error) {
		out, err := exec.CommandContext(t.Context(), bash, filepath.Join("..", "..", ".ci", "slow"), "--list", pkg).CombinedOutput()
		return string(out), err
	}
	out, err := list("./harness/slowtest")
	require.NoError(t, err, out)
	require.Equal(t, "./harness/slowtest TestMarked TestLong\n", out)
	for _, pkg := range []string{"helper", "late", "renamed"} {
		out, err := list("./harness/slowtest/testdata/" + pkg)
		require.Error(t, err, out)
		require.Regexp(t, pkg+`_test.go:\d+: expected `, out)
	}
}
