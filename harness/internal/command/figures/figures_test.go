package main

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli/clitest"
	"github.com/phantomdb/phantomdb/harness/internal/judge/baseline"
)

func TestMain(m *testing.M) { harness.Main(m) }

const (
	root   = "../../../.."
	stored = root + "/testdata/figures/"
)

var marked = regexp.MustCompile(`(?s)(<!-- figures (\S+) (\S+) -->\n).*?(<!-- end -->)`)

// The pages show the stored results, and each file of results is shown.
func TestPagesShowTheStoredResults(t *testing.T) {
	pages, shown := []string{root + "/README.md"}, map[string]bool{}
	require.NoError(t, filepath.WalkDir(root+"/docs", func(path string, _ fs.DirEntry, err error) error {
		if filepath.Ext(path) == ".md" {
			pages = append(pages, path)
		}
		return err
	}))
	for _, page := range pages {
		text, err := os.ReadFile(page)
		require.NoError(t, err)
		clitest.Page(t, page, marked.ReplaceAllStringFunc(string(text), func(old string) string {
			m, table := marked.FindStringSubmatch(old), new(strings.Builder)
			require.NoError(t, render(table, stored+m[2]+".md", m[3], stored+m[2]+".txt"), page)
			shown[m[2]] = true
			return m[1] + "\n" + strings.TrimSpace(table.String()) + "\n\n" + m[4]
		}))
	}
	for name, s := range storedResults(t) {
		require.True(t, shown[name], "no page shows %s", name)
		_, err := s.Stamp()
		require.NoError(t, err, name)
	}
}

// storedResults returns the files of testdata/figures by the names that .ci/bench/figures takes.
func storedResults(t *testing.T) map[string]*source {
	files, err := fs.Glob(os.DirFS(stored), "*.txt")
	require.NoError(t, err)
	require.NotEmpty(t, files)
	sources := map[string]*source{}
	for _, file := range files {
		sources[strings.TrimSuffix(file, ".txt")], err = readSource(stored + file)
		require.NoError(t, err)
	}
	return sources
}

// Some file of results has the hash of each picture, so a page's table and its picture are of one run.
func TestPicturesAreOfTheStoredRuns(t *testing.T) {
	want, got := map[string]string{}, map[string]string{}
	for _, s := range storedResults(t) {
		for key, hash := range s.cases[0].Config {
			if name, isPicture := strings.CutPrefix(key, "picture-"); isPicture {
				want[name+".png"] = hash
			}
		}
	}
	files, err := os.ReadDir(root + "/testdata/pictures")
	require.NoError(t, err)
	for _, file := range files {
		picture, err := os.ReadFile(root + "/testdata/pictures/" + file.Name())
		require.NoError(t, err)
		require.LessOrEqual(t, len(picture), 300_000, "%s must load on slow connections too", file.Name())
		got[file.Name()] = fmt.Sprintf("%x", sha256.Sum256(picture))
	}
	require.Equal(t, want, got, "run .ci/bench/figures")
}

func TestNoResultsAreOlderThanTheLatestRelease(t *testing.T) {
	text, err := os.ReadFile(root + "/.ci/compat/releases.txt")
	require.NoError(t, err)
	releases := regexp.MustCompile(`(?m)^(\d\S*) (\w+)`).FindAllStringSubmatch(string(text), -1)
	require.NotEmpty(t, releases)
	version, commit := releases[len(releases)-1][1], releases[len(releases)-1][2]
	isShallow, _ := exec.CommandContext(t.Context(), "git", "rev-parse", "--is-shallow-repository").Output()
	if strings.TrimSpace(string(isShallow)) != "false" {
		t.Skip("the date of a release needs the repository's history")
	}
	out, err := exec.CommandContext(t.Context(), "git", "show", "-s", "--format=%cI", commit).Output()
	require.NoError(t, err, "the commit of release %s", version)
	released, err := time.Parse(time.RFC3339, strings.TrimSpace(string(out)))
	require.NoError(t, err)
	for name, s := range storedResults(t) {
		assert.GreaterOrEqual(t, s.cases[0].Config["date"], released.UTC().Format(time.DateOnly), "older than release %s: run .ci/bench/figures %s", version, name)
	}
}

func TestPrintedSelectsComments(t *testing.T) {
	s := &source{path: "a.txt", text: "# verdict  effect\r\n#\n# regress  +3 %\nBenchmarkA 1 1 ns/op\n#   indented\n# \n"}
	text, err := s.Printed("")
	require.NoError(t, err)
	require.Equal(t, "verdict  effect\n\nregress  +3 %\n  indented", text)
	text, err = s.Printed("^regress|ns/op")
	require.NoError(t, err)
	require.Equal(t, "regress  +3 %", text)
	_, err = s.Printed("improve")
	require.ErrorContains(t, err, "no comment matches")
}

// The gate measures no rates, so the stored results say which limits are met. A bound that outlives its miss would hide a regression.
func TestNoKnownBoundIsStale(t *testing.T) {
	entries, err := baseline.Load(root + "/testdata/baselines")
	require.NoError(t, err)
	s, err := readSource(stored + "validate.txt")
	require.NoError(t, err)
	for _, f := range baseline.Judge(entries, s.set) {
		require.False(t, f.Stale && f.Entry.Known.Op != "", "%s: %s", f.Entry.Name, f.Note)
	}
}

// A goal of .ci/bench/pgbench has a known: bound if the stored results miss it, and none if they clearly meet it.
func TestGoalsFitTheStoredResults(t *testing.T) {
	script, err := os.ReadFile(root + "/.ci/bench/pgbench")
	require.NoError(t, err)
	s, err := readSource(stored + "pgbench.txt")
	require.NoError(t, err)
	rows := regexp.MustCompile(`(?m)^(\S+) +\|([<>]= [^|]*?) *\|`).FindAllStringSubmatch(string(script), -1)
	require.NotEmpty(t, rows)
	for _, row := range rows {
		t.Run(row[1], func(t *testing.T) {
			b, err := s.Case("row="+row[1], "server=phantomdb")
			require.NoError(t, err)
			r, err := b.Ratio(b.samples[0].Values[0].Unit, b.With("server", "postgres"))
			require.NoError(t, err)
			verdict, err := r.Judge(row[2])
			require.NoError(t, err)
			require.NotRegexp(t, `\*\*|within noise`, verdict, "the ratio is %v", r)
		})
	}
}

// pgbenchRow returns the row of the table that .ci/bench/pgbench prints for a goal, if PostgreSQL does 1,000 transactions per second.
func pgbenchRow(t *testing.T, goal string, rates ...float64) (string, error) {
	text := "commit: 0123456789\ndate: 2026-01-02\ncores: 2\ncpu: A CPU\ntitle: reads\ngoal: " + goal + "\n"
	for _, rate := range rates {
		text += fmt.Sprintf("BenchmarkPgbench/row=select/server=postgres 1 1000 ops/s 45000 cpu-ns/op\nBenchmarkPgbench/row=select/server=phantomdb 1 %g ops/s 31000 cpu-ns/op\n", rate)
	}
	path, table := filepath.Join(t.TempDir(), "results.txt"), new(strings.Builder)
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	err := render(table, stored+"pgbench.md", "goals", path)
	return regexp.MustCompile(`(?m)^\| reads.*`).FindString(table.String()), err
}

func TestGoals(t *testing.T) {
	row, err := pgbenchRow(t, ">= 1.3", 1400, 1500, 1600)
	require.NoError(t, err)
	require.Equal(t, "| reads | 1,000 | 1,500 | 1.50 (1.27 to 1.77) | 45 | 31 | at least 1.3 |", row)
	for goal, want := range map[string]string{
		">= 1.6": "at least 1.6: within noise", ">= 1.8": "at least 1.8: **missed**", ">= 3 known: 1.4": "at least 3: known miss",
		">= 3 known: 2": "at least 3: **missed**", "<= 2": "at most 2", "<= 1.4": "at most 1.4: within noise", "<= 1.2": "at most 1.2: **missed**", "": "",
		">= 1.2 known: 1": "at least 1.2: **met, so remove its known: bound**", ">= 1.4 known: 1": "at least 1.4",
	} {
		row, err := pgbenchRow(t, goal, 1400, 1500, 1600)
		require.True(t, strings.HasSuffix(row, "| "+want+" |"), "%s: %s", goal, row)
		require.Equal(t, strings.Contains(want, "**"), err != nil, goal)
	}
	row, err = pgbenchRow(t, ">= 1.8", 1500)
	require.NoError(t, err)
	require.Contains(t, row, "| 1.50 |", "one round has no interval")
	_, err = pgbenchRow(t, "> 2", 1500)
	require.ErrorContains(t, err, `goal "> 2"`)
}
