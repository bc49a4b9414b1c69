package answers_test

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/target/postgres"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/answers"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/corpus"
)

var (
	compare = flag.Bool("postgres", false, "compare the recorded answers with those of PostgreSQL 15")
	update  = flag.Bool("update", false, "record the answers of PostgreSQL 15")
)

var dirs = []string{"../../../testdata", "../../../testdata/schema"}

func TestMain(m *testing.M) { harness.Main(m) }

// The recorded answers are those of PostgreSQL 15.
func TestPostgreSQL(t *testing.T) {
	if !*compare && !*update {
		t.Skip("this test needs -postgres or -update")
	}
	t.Setenv("PHANTOM_POSTGRES", "1") // a missing server is a failure
	// An automatic ANALYZE would change plans, and with them the order of equal rows.
	ask := postgres.Need(t, "autovacuum=off", "jit=off").Ask(t)
	version := ask([]string{"select current_setting('server_version_num')::int / 10000"})[0].Rows
	require.Equal(t, []string{"15"}, version, "put the programs of PostgreSQL 15 first in PATH")
	for _, dir := range dirs {
		for _, script := range corpus.Read(t, dir, ask) {
			t.Run(script.Name, func(t *testing.T) {
				path, want := answers.PathOf(dir, &script), answers.Format(&script)
				if *update {
					require.NoError(t, os.WriteFile(path, []byte(want), 0o600))
				}
				text, err := os.ReadFile(path)
				require.NoError(t, err)
				require.Equal(t, want, strings.ReplaceAll(string(text), "\r\n", "\n"), "%s is not PostgreSQL's; record it with: %s", path, answers.RecordCommand)
			})
		}
	}
}

// Each script has current answers, and no answers outlive their script.
func TestScriptsHaveAnswers(t *testing.T) {
	for _, dir := range dirs {
		var want []string
		for _, script := range answers.Scripts(t, dir) {
			want = append(want, answers.PathOf(dir, &script))
		}
		found, err := filepath.Glob(filepath.Join(dir, "*.answers"))
		require.NoError(t, err)
		require.ElementsMatch(t, want, found, "delete the answers of a deleted script")
	}
}

// example has each kind of line, and values that resemble them.
var example = corpus.File{
	Name:       "example",
	Statements: []string{"create table t (a text)", "select a,\n\n  '> x' from t order by 1", "select 1 / 0"},
	Want:       []corpus.Answer{{}, {Rows: []string{"| b\t\\N", "", " ", "! 1", "# a"}}, {Error: "22012"}},
}

func TestLineEnds(t *testing.T) {
	for _, end := range []string{"\n", "\r\n"} {
		dir := t.TempDir()
		script := "-- A comment;\n" + strings.Join(example.Statements, ";\n") + ";\n"
		for name, text := range map[string]string{"example.sql": script, "example.answers": answers.Format(&example)} {
			require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(strings.ReplaceAll(text, "\n", end)), 0o600))
		}
		require.Equal(t, []corpus.File{example}, answers.Scripts(t, dir), "%q", end)
	}
}

func TestChangedScriptIsRefused(t *testing.T) {
	dir, s := t.TempDir(), example.Statements
	require.ErrorContains(t, answers.Load(dir, &corpus.File{Name: example.Name}), "example.sql has no answers")
	require.NoError(t, os.WriteFile(answers.PathOf(dir, &example), []byte(answers.Format(&example)), 0o600))
	for want, statements := range map[string][]string{
		"no answer to statement 2 of the script: select 2":     {s[0], "select 2", s[2]},
		"no answer to statement 4 of the script: select 4":     {s[0], s[1], s[2], "select 4"},
		"the script no longer has the statement: select 1 / 0": s[:2],
	} {
		require.ErrorContains(t, answers.Load(dir, &corpus.File{Name: example.Name, Statements: statements}), want)
	}
}

func TestMalformedAnswers(t *testing.T) {
	for text, want := range map[string]string{"| 1": "1: expected", "! 22012": "1: expected", "> select 1\n<<<<<<< HEAD": "2: expected"} {
		_, err := answers.Parse(text)
		require.ErrorContains(t, err, want)
	}
}
