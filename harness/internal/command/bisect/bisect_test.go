package bisect

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/wholefile"
	"github.com/phantomdb/phantomdb/harness/internal/drive/benchtest"
	"github.com/phantomdb/phantomdb/harness/internal/drive/gorunner"
	"github.com/phantomdb/phantomdb/harness/internal/judge/benchio"
	"github.com/phantomdb/phantomdb/harness/internal/judge/regression"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
	"github.com/phantomdb/phantomdb/harness/slowtest"
)

// A bisectRepository is a git repository in the working directory, with commits that tests know by their subjects.
type bisectRepository struct {
	t      *testing.T
	hashes map[string]string
}

func newBisectRepository(t *testing.T) *bisectRepository {
	t.Helper()
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("this test bisects revisions of git")
	}
	t.Chdir(t.TempDir())
	r := &bisectRepository{t, map[string]string{}}
	r.git("init", "-q", "-b", "main")
	benchtest.Write(t, "go.mod", "module example.com/tiny\n\ngo 1.26\n")
	return r
}

func (r *bisectRepository) git(args ...string) string {
	r.t.Helper()
	out, err := exec.Command("git", append([]string{"-c", "user.name=a", "-c", "user.email=a@example.com"}, args...)...).CombinedOutput()
	require.NoError(r.t, err, "%s", out)
	return strings.TrimSpace(string(out))
}

// commit commits files, given as names and texts.
func (r *bisectRepository) commit(message string, files ...string) {
	r.t.Helper()
	for file := range slices.Chunk(files, 2) {
		benchtest.Write(r.t, file[0], file[1])
	}
	r.git("add", ".")
	r.git("commit", "-q", "--allow-empty", "-m", message)
	subject, _, _ := strings.Cut(message, "\n")
	r.hashes[subject] = r.git("rev-parse", "HEAD")
}

func (r *bisectRepository) merge(branch string) {
	r.git("merge", "-q", "--no-ff", "-m", "merge "+branch, branch)
	r.hashes["merge "+branch] = r.git("rev-parse", "HEAD")
}

// expand replaces {subject} by the short hash of that commit.
func (r *bisectRepository) expand(text string) string {
	for subject, hash := range r.hashes {
		text = strings.ReplaceAll(text, "{"+subject+"}", benchio.ShortCommit(hash))
	}
	return text
}

// bisect runs a bisection by pairs.
func (x *bench) bisect(ctx context.Context, args ...string) (stdout, stderr string, status int) {
	return benchtest.Run(ctx, Command(), x.goTest, x.program, append([]string{"--no-turns"}, args...))
}

// allocating is a benchmark whose allocations come from a constant and a file, so it needs the tree of its commit.
const allocating = `package tiny

import (
	"os"
	"testing"
)

var kept []byte

func BenchmarkWork(b *testing.B) {
	data, _ := os.ReadFile("testdata/input")
	for b.Loop() {
		for range buffers + len(data) {
			kept = make([]byte, 64)
		}
	}
}
`

// This one builds and runs real binaries of real revisions.
func TestBisectOfRevisions(t *testing.T) {
	slowtest.Mark(t)
	r := newBisectRepository(t)
	buffers := func(n string) []string {
		return []string{"work_test.go", "package tiny\n\nconst buffers = " + n + "\n"}
	}
	r.commit("first", append(buffers("10"), "tiny_test.go", allocating, "testdata/input", "")...)
	r.commit("notes", "NOTES", "1")
	r.commit("broken", buffers("missing")...)
	r.commit("mended", buffers("13")...)
	r.commit("longer <input> @all", "testdata/input", "x")
	benchtest.Write(t, "work_test.go", "uncommitted")

	builds := 0
	x := &bench{func(ctx context.Context, args, env []string, out io.Writer) (int, error) {
		status, err := cli.ExecGo(ctx, args, env, out)
		if slices.Contains(args, "-c") && status == 0 {
			builds++
		}
		return status, err
	}, cli.ExecProgram}
	dir := t.TempDir()
	out, errs, status := x.bisect(t.Context(), r.hashes["first"], "--bench=Work", "--unit=allocs/op", "--benchtime=20000x", "--out", dir)
	require.Equal(t, cli.StatusMiss, status, errs)
	for _, want := range []string{
		"example.com/tiny Work allocs/op:\n10 to 14, +40.0 %\nworse: {notes}..{mended}, 2 commits that cannot be measured one by one\n" +
			"  {broken} broken\n  {mended} mended\n  10 to 13, +30.0 % in 10 fresh pairs, 75 % of the change\n",
		"allocations of tiny.BenchmarkWork: ",
		"\nworse: {longer <input> @all} longer <input> @all\n  13 to 14, +7.7 % in 10 fresh pairs, 25 % of the change\n",
		"  changed: testdata/input\n\nunexplained: 0 % of the change\nskipped 1 commit\n  {broken} does not build: ",
		"undefined: missing\n",
	} {
		require.Contains(t, out, r.expand(want))
	}
	require.Regexp(t, "^1 commit and 1 range of commits made benchmarks worse; first: ", out)
	require.Equal(t, 3, builds, "the ends and one more: the notes are no source")
	summary, err := os.ReadFile(filepath.Join(dir, "summary.md"))
	require.NoError(t, err)
	require.Contains(t, string(summary), r.expand("\n❌ worse: {longer <input> @all} longer "))
	require.NotContains(t, string(summary), "<input>")
	require.False(t, wholefile.Markdown.IsOtherAt(filepath.Join(dir, "summary.md")))
	require.Equal(t, "M work_test.go", r.git("status", "--porcelain", "--ignored"))
	benchtest.NoTrees(t)
}

// costs is a fake toolchain. The sources of the package are files *.cost, each with nanoseconds and allocations that add
// up, or the word "hidden" for a commit without the benchmark. A binary is the line that the benchmark prints.
type costs struct {
	runs, shuffledRuns int
	beforeRun          func()
}

func (f *costs) bench() *bench { return &bench{f.goCommand, f.program} }

func (*costs) goCommand(_ context.Context, args, _ []string, out io.Writer) (int, error) {
	const pkg = "example.com/tiny"
	dir := args[1]
	files, err := filepath.Glob(filepath.Join(dir, "*.cost"))
	switch command := args[2]; {
	case command == "env" || command == "mod":
		fmt.Fprintln(out, "{}")
	case command == "list" && !slices.Contains(args, "-deps"):
		fmt.Fprintf(out, "%s\t%s\t%s\n", pkg, dir, pkg)
	case command == "list":
		for _, file := range files {
			fmt.Fprintf(out, "%s\t%s\t%s\t%s\t%s\n", gorunner.SourceFile, pkg, pkg, dir, filepath.Base(file))
		}
		fmt.Fprintf(out, "%s\t%s.test\t%s\n", gorunner.SourceBinary, pkg, pkg)
	case command == "test":
		binary := args[slices.Index(args, "-o")+1]
		fmt.Fprintf(out, "WORK=work\n/go/link -o a.out %q\n", binary)
		return 0, os.WriteFile(binary, []byte(costLine(files)), 0o666)
	case command == "tool":
		text, err := os.ReadFile(args[len(args)-1])
		if err != nil {
			return 1, err
		}
		return 0, os.WriteFile(args[slices.Index(args, "-w")-1], append(text, "# shuffled\n"...), 0o666)
	}
	return 0, err
}

func costLine(files []string) string {
	var ns, allocs int
	for _, file := range files {
		var n, a int
		text, _ := os.ReadFile(file)
		if _, err := fmt.Sscan(string(text), &n, &a); err != nil {
			return "PASS\n"
		}
		ns, allocs = ns+n, allocs+a
	}
	return fmt.Sprintf("%s 100 %d ns/op %d allocs/op\nPASS\n", gorunner.PrintedName("BenchmarkWork"), ns, allocs)
}

func (f *costs) program(_, file string) cli.GoTest {
	return func(_ context.Context, args, _ []string, out io.Writer) (int, error) {
		text, err := os.ReadFile(file)
		if slices.Contains(args, "-test.count=1") {
			if f.runs++; strings.Contains(string(text), "shuffled") {
				f.shuffledRuns++
			}
			if f.beforeRun != nil {
				f.beforeRun()
			}
		}
		fmt.Fprint(out, string(text))
		return 0, err
	}
}

func newCostRepository(t *testing.T) *bisectRepository {
	r := newBisectRepository(t)
	r.commit("first", "tiny_test.go", "package tiny\n\nfunc BenchmarkWork(b *testing.B) {}\n", "first.cost", "1000 200")
	return r
}

func TestBisectFindsWhatRegressed(t *testing.T) {
	r := newCostRepository(t)
	r.git("checkout", "-q", "-b", "topic")
	r.commit("slow", "slow.cost", "300 0")
	r.commit("harmless", "harmless.cost", "0 0")
	r.git("checkout", "-q", "main")
	r.commit("one allocation", "one.cost", "0 1")
	r.commit("renamed", "hide.cost", "hidden")
	r.commit("restored", "hide.cost", "0 0")
	r.merge("topic")

	f := &costs{}
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	f.beforeRun = func() {
		if f.runs == 90 {
			interrupt()
		}
	}
	out, errs, status := f.bench().bisect(ctx, r.hashes["first"])
	require.Equal(t, cli.StatusInterrupted, status, errs)
	require.Contains(t, out, "interrupted: the same command continues the search\n")
	benchtest.NoTrees(t)

	out, errs, status = f.bench().bisect(t.Context(), r.hashes["first"])
	require.Equal(t, cli.StatusMiss, status, errs)
	require.Regexp(t, "^2 commits made benchmarks worse; first: ", out)
	require.Less(t, f.runs, 250, "the ends do not get all pairs that the gate has time for")
	for _, want := range []string{
		"Work allocs/op:\n200 to 201, +0.5 %\nworse: {one allocation} one allocation\n",
		"{renamed} lacks the benchmark\n",
		"\nworse: {slow} slow\n  1 us to 1.3 us, +30.0 % in 10 fresh pairs, 100 % of the change\n  merged by {merge topic}\n",
	} {
		require.Contains(t, out, r.expand(want))
	}
	require.Greater(t, f.shuffledRuns, f.runs/3, "times are compared with varied layouts")

	f.runs, f.beforeRun = 0, nil
	out, _, status = f.bench().bisect(t.Context(), r.hashes["first"], "--json", "--culprits=5", "--budget=3h")
	require.Zero(t, f.runs, "everything is measured")
	var record bisectRecord
	require.NoError(t, json.Unmarshal([]byte(out), &record))
	require.Equal(t, [2]int{cli.StatusMiss, 6}, [2]int{status, record.Commits})
	require.Equal(t, r.hashes["slow"], record.Quantities[1].Steps[0].Commits[0].Hash)
}

func TestBisectOfDivergedEnds(t *testing.T) {
	r := newCostRepository(t)
	r.git("checkout", "-q", "-b", "release")
	r.commit("tuned", "tuned.cost", "0 -20")
	r.git("checkout", "-q", "main")
	r.commit("wanted\n\nBenchmark-Accept: Work a checksum", "wanted.cost", "0 10")
	x, only := (&costs{}).bench(), []string{"--bench=Work", "--unit=allocs/op"}

	out, errs, status := x.bisect(t.Context(), append(only, "release")...)
	require.Equal(t, cli.StatusMiss, status, errs)
	require.Contains(t, errs, "release is not an ancestor of HEAD")
	require.Contains(t, out, r.expand("\nworse: the lack of {tuned} tuned\n  180 to 200, "))
	require.Contains(t, out, r.expand("\naccepted: {wanted} wanted\n  reason: a checksum\n"))

	out, _, _ = x.bisect(t.Context(), append(only, "release", "--culprits=1")...)
	require.Contains(t, out, r.expand("\nunexplained: 33 % of the change\n  {first}..{wanted}, 1 commit, 200 to 210, +5.0 %: not searched\n"))
	require.Contains(t, out, "the limit of --culprits is reached")

	out, _, status = x.bisect(t.Context(), append(only, "HEAD~1")...)
	require.Zero(t, status, out)
	out, _, status = x.bisect(t.Context(), append(only, "release", "--threshold=allocs/op=20%")...)
	require.Zero(t, status, out)
}

func TestBisectWithoutTimePassesNothing(t *testing.T) {
	r := newCostRepository(t)
	r.commit("slow", "slow.cost", "300 0")
	out, errs, status := (&costs{}).bench().bisect(t.Context(), "HEAD~1", "--budget=1ns")
	require.Equal(t, cli.StatusMissing, status, errs)
	require.Equal(t, "the ends are not compared yet\n\n--budget 1ns is used up: the same command continues the search\n", out)
	benchtest.NoTrees(t)
}

func TestBisectRefusesBadInput(t *testing.T) {
	r := newCostRepository(t)
	r.commit("second", "second.cost", "0 5")
	x := (&costs{}).bench()
	refuses := func(want string, args ...string) {
		t.Helper()
		_, errs, status := x.bisect(t.Context(), args...)
		require.Equal(t, cli.StatusBadInput, status, errs)
		require.Contains(t, errs, want)
	}
	refuses("expected a good revision")
	refuses("expected at most a good and a bad revision", "a", "b", "c")
	refuses("--culprits -1: ", "HEAD~1", "--culprits=-1")
	refuses("v9: expected a revision", "v9")
	refuses("are the same commit", "main")
	refuses("they have allocs/op, ns/op", "HEAD~1", "--bench=Work", "--unit=alloc/op")
	refuses("matches nothing that is compared", "HEAD~1", "--bench=Work", "--threshold=Wrok=5%")

	clone := t.TempDir()
	r.git("clone", "-q", "--no-local", "--depth=1", ".", clone)
	t.Chdir(clone)
	refuses("git fetch --unshallow", r.hashes["first"])
}

func TestBisectPassesOnlyWhatItHasJudged(t *testing.T) {
	regressed := func(complete bool, unexplained regression.Share, steps ...*bisectStep) []*bisectedQuantity {
		return []*bisectedQuantity{{Verdict: verdict.Regress, Whole: &bisectChange{Effect: 0.2}, Complete: complete, Unexplained: unexplained, Steps: steps}}
	}
	accepted := &bisectStep{bisectChange: bisectChange{Worse: true}, Accepted: "wanted"}
	for name, r := range map[string]bisectRecord{
		"stopped early":       {compared: 1},
		"nothing in common":   {screened: true},
		"gone":                {screened: true, compared: 1, Uncompared: []string{"Work: BAD lacks it"}},
		"undecided":           {screened: true, compared: 1, Quantities: []*bisectedQuantity{{Verdict: verdict.Inconclusive}}},
		"no culprit":          {screened: true, compared: 1, Quantities: regressed(true, 1)},
		"accepted in part":    {screened: true, compared: 1, Quantities: regressed(true, 0.5, accepted)},
		"accepted, not ended": {screened: true, compared: 1, Quantities: regressed(false, 0, accepted)},
	} {
		status, sentence := r.conclude()
		require.Equal(t, cli.StatusMissing, status, "%s: %s", name, sentence)
	}
}

func TestVerdictNeverContradictsTheQuantities(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	regressed := func(steps ...*bisectStep) *bisectedQuantity {
		return &bisectedQuantity{Verdict: verdict.Regress, Whole: &bisectChange{Effect: 0.2}, Complete: true, Unexplained: regression.Share(1 - len(steps)), Steps: steps}
	}
	step := func(accepted string) *bisectStep {
		return &bisectStep{bisectChange: bisectChange{Worse: true}, Commits: []commitInfo{{Hash: "a"}}, Accepted: accepted}
	}
	named, accepted, unnamed, undecided := regressed(step("")), regressed(step("wanted")), regressed(), &bisectedQuantity{Verdict: verdict.Inconclusive}
	for range 500 {
		r := &bisectRecord{screened: true, compared: 3, Uncompared: []string{"Work"}[:random.IntN(2)]}
		for range random.IntN(4) {
			r.Quantities = append(r.Quantities, []*bisectedQuantity{named, accepted, unnamed, undecided, {Verdict: verdict.Equivalent}}[random.IntN(5)])
		}
		has := func(q *bisectedQuantity) bool { return slices.Contains(r.Quantities, q) }
		unjudged := has(undecided) || len(r.Uncompared) > 0
		status, sentence := r.conclude()
		require.Equal(t, has(named), status == cli.StatusMiss, sentence)
		require.Equal(t, has(named), strings.Contains(sentence, "made benchmarks worse"), sentence)
		require.Equal(t, !has(named) && !has(unnamed) && !unjudged, status == cli.StatusOK, sentence)
		require.Equal(t, status == cli.StatusOK, strings.HasPrefix(sentence, "nothing regressed"), sentence)
		require.Equal(t, has(unnamed) && !has(named), strings.Contains(sentence, "no commit could be named"), sentence)
		if has(named) || !has(unnamed) {
			require.Equal(t, unjudged, strings.Contains(sentence, "not everything could be judged"), sentence)
		}
	}
}
