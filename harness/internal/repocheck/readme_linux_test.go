package repocheck_test

import (
	"bufio"
	"cmp"
	"flag"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/target/postgres"
)

const benchmarkTutorial = "docs/start/first-regression.md"

var whole = flag.Bool("readme.whole", false, "run the README's commands as they stand, with an empty build cache")

// shortCommands replace those that take minutes, and that other steps of .ci/run cover.
var shortCommands = map[string]string{
	"go test -run='^$' -bench=. ./...":      "go test -run='^$' -bench=. -benchtime=1x ./txn/hlc",
	"go tool phantom validate --mode quick": "go tool phantom validate --mode quick --help",
	"go test ./...":                         "go test ./txn/hlc",
}

// ownTools avoids a build of everything for the clone's directory: go tool ignores the flags of .ci/env.
var ownTools = strings.NewReplacer("go tool phantom", "go run ./harness/cmd/phantom", "go tool benchgate", "go run ./harness/cmd/benchgate")

// worseAllocations matches benchstat's row for a significant increase in its table of allocs/op.
var worseAllocations = regexp.MustCompile(`allocs/op +vs base.*\n.* \+[\d.]+% \(p=0\.00`)

// The commands of the README work in a fresh clone, and its recipe shows a slowdown.
func TestReadmeCommands(t *testing.T) {
	slowtest.MarkLong(t)
	t.Setenv("PATH", os.Getenv("PATH")+":"+postgres.NeedPrograms(t))
	u := newReader(t)
	u.follow(readme)
	require.Regexp(t, worseAllocations, u.printed["benchstat"])
	require.Contains(t, u.printed["psql"], "PhantomDB")
	if *whole {
		require.Regexp(t, `(?m)^cluster operations +throughput `, u.printed["validate"])
	}
}

// The tutorial shows its patch, and the gate measures that by turns. Whether it costs 2 % depends on the CPU, but a regression must name its line.
func TestReadmeTutorial(t *testing.T) {
	slowtest.MarkLong(t)
	_, diff, _ := strings.Cut(read(t, benchmarkTutorial), "```diff\n")
	diff, _, _ = strings.Cut(diff, "```")
	require.Contains(t, diff, "\n+")
	require.Contains(t, read(t, "testdata/slowdown.patch"), diff)

	u := newReader(t)
	u.follow(benchmarkTutorial)
	require.Regexp(t, `(?m)^Apply/.* n=6\)`, u.printed["benchstat"])
	turns := regexp.MustCompile(`(?m)^(\w+) +turn-cpu-ns/op .* Apply/`).FindStringSubmatch(u.printed["gate"])
	require.NotNil(t, turns, u.printed["gate"])
	if _, err := exec.LookPath("valgrind"); err == nil && turns[1] == "regress" {
		require.Contains(t, u.printed["gate"], "consensus/kv/command_apply.go:11 has changed")
	}
	require.Empty(t, u.run("git status --porcelain"), "the tutorial leaves the clone as it was")
}

// The verdict on the tutorial's patch is a time. A slowdown that allocates must fail the gate on any CPU, and get its function named.
func TestReadmeGateNamesTheFunction(t *testing.T) {
	slowtest.MarkLong(t)
	u := newReader(t)
	u.plant()
	gate := "go tool benchgate gate HEAD --packages ./consensus --bench Propose/disk=none/net=tcp --benchtime 250ms --pairs 8 --confirm 12 --layouts 1"
	out := u.run(ownTools.Replace(gate) + "; echo status $?")
	require.Contains(t, out, "\nstatus 1\n")
	require.Regexp(t, `(?m)^regress +mallocs/op `, out)
	require.Contains(t, out, "consensus.(*Host).Propose")
}

// A reader types the commands of a page into a clone of the working tree.
type reader struct {
	t       *testing.T
	dir     string
	env     []string
	printed map[string]string // by the name of a command in expectedStatus
}

// expectedStatus has the commands whose output is checked, each with the exit statuses that the pages allow.
var expectedStatus = map[string]string{"benchstat": "0", "psql": "0", "validate": "0 3", "gate": "0 1 3"}

func newReader(t *testing.T) *reader {
	t.Helper()
	u := &reader{t: t, dir: ".", env: os.Environ(), printed: map[string]string{}}
	if exec.CommandContext(t.Context(), "git", "ls-files", "--error-unmatch", readme).Run() != nil {
		t.Skip("this test copies the files of the repository")
	}
	to := t.TempDir()
	u.env = append(u.env, "CLONE="+to)
	u.run(`git ls-files -z --cached --others --exclude-standard | tar --null --ignore-failed-read -T - -cf - | tar -C "$CLONE" -xf -`)
	u.dir = to
	u.run(`git init -q -b main && git add --all && git -c user.name=reader -c user.email=reader@example.com -c gc.auto=0 commit -q -m clone`)
	if *whole {
		u.env = append(u.env, "GOCACHE="+t.TempDir())
	} else {
		u.env = append(u.env, strings.Split(strings.TrimSpace(u.run(`. .ci/env && env | grep -E '^(GOFLAGS|CGO_CFLAGS)='`)), "\n")...)
	}
	return u
}

// follow runs the shell blocks of a page in order. A comment that asks for a change plants a slowdown.
func (u *reader) follow(page string) {
	for _, block := range codeBlock.FindAllStringSubmatch(read(u.t, page), -1) {
		if block[1] != "sh" {
			continue
		}
		for line := range strings.Lines(block[2]) {
			command, comment, _ := strings.Cut(line, "# ")
			if command = strings.TrimSpace(command); !*whole {
				command = ownTools.Replace(cmp.Or(shortCommands[command], command))
			}
			switch {
			case strings.HasPrefix(comment, "change the code"):
				u.plant()
			case command == "" || strings.HasPrefix(command, "git clone "):
			case strings.Contains(command, " serve "):
				u.serve(command)
			default:
				u.run(command)
			}
			if strings.Contains(command, "benchstat") && page == readme {
				u.run("git checkout .") // what follows is about the code as it was cloned
			}
		}
	}
}

// plant formats each proposal, as a careless log statement would.
func (u *reader) plant() {
	const last = "\treturn h.propose(ctx, g, kind, c)\n"
	file := filepath.Join(u.dir, "consensus", "propose.go")
	require.Contains(u.t, read(u.t, file), last)
	require.NoError(u.t, os.WriteFile(file, []byte(strings.Replace(read(u.t, file), last, "\t_ = fmt.Sprintf(\"%v\", c)\n"+last, 1)), 0o600))
}

func (u *reader) command(line string) *exec.Cmd {
	cmd := exec.Command("bash", "-o", "pipefail", "-c", line) //nolint:noctx // serve stops its own, with all its children
	cmd.Dir, cmd.Env = u.dir, u.env
	return cmd
}

// run runs a line, and returns what it prints. It fails the test on an exit status that the pages do not mention.
func (u *reader) run(line string) string {
	u.t.Helper()
	cmd, began := u.command(line), time.Now()
	out, err := cmd.CombinedOutput()
	require.NotNil(u.t, cmd.ProcessState, "%s: %v", line, err)
	u.t.Logf("%v, CPU %v: %s", time.Since(began).Round(time.Second), (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Round(time.Second), line)
	allowed := "0"
	for word := range strings.FieldsSeq(line) {
		if statuses, ok := expectedStatus[word]; ok {
			allowed, u.printed[word] = statuses, string(out)
		}
	}
	require.Contains(u.t, strings.Fields(allowed), fmt.Sprint(cmd.ProcessState.ExitCode()), "%s\n%s", line, out)
	return string(out)
}

// serve starts a node that runs until the test ends. It gets free ports, because PostgreSQL may have the default one.
func (u *reader) serve(line string) {
	for _, name := range []string{"listen", "http", "sql"} {
		l, err := new(net.ListenConfig).Listen(u.t.Context(), "tcp", "127.0.0.1:0")
		require.NoError(u.t, err)
		require.NoError(u.t, l.Close())
		line += " --" + name + " " + l.Addr().String()
		u.env = append(u.env, fmt.Sprint("PGPORT=", l.Addr().(*net.TCPAddr).Port)) // the last one counts
	}
	cmd := u.command(line + " 2>&1")
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	out, err := cmd.StdoutPipe()
	require.NoError(u.t, err)
	require.NoError(u.t, cmd.Start())
	u.t.Cleanup(func() {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // it may have ended
		_ = cmd.Wait()
	})
	var printed strings.Builder
	for lines := bufio.NewScanner(out); !strings.Contains(printed.String(), "ready"); printed.WriteString(lines.Text() + "\n") {
		require.True(u.t, lines.Scan(), "%s\n%s", line, &printed)
	}
}
