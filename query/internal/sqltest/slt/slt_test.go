package slt_test

import (
	"flag"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/target/postgres"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/corpus"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/memory"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/slt"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

var update = flag.Bool("update", false, "write the answers of PostgreSQL into the files")

// The files of the corpus pass on tables in memory, and with -update on PostgreSQL.
func TestSLTFiles(t *testing.T) {
	paths, err := filepath.Glob("../../../testdata/*.slt")
	require.NoError(t, err)
	require.NotEmpty(t, paths)
	for _, path := range paths {
		t.Run(filepath.Base(path), func(t *testing.T) {
			tables := memory.New(memory.Optimized, 3)
			r := slt.Runner{Engine: "phantomdb", Run: func(sql string) slt.Answer {
				rows, err := tables.Run(t.Context(), sql)
				if err != nil {
					return slt.Answer{Error: string(sqlstate.Of(err))}
				}
				return slt.Answer{Rows: corpus.FormatCopy(rows), Changed: -1}
			}}
			if *update {
				ask := postgres.Need(t).Ask(t)
				r = slt.Runner{Engine: "postgresql", Run: func(sql string) slt.Answer {
					a := ask([]string{sql})[0]
					return slt.Answer{Rows: a.Rows, Changed: -1, Error: a.Error}
				}}
			}
			r.File(t, path, *update)
		})
	}
}

// A fake returns the result that the statement itself has after "return" or "fail".
func fake(sql string) slt.Answer {
	word, rest, _ := strings.Cut(sql, " ")
	switch word {
	case "fail":
		return slt.Answer{Error: rest}
	case "change":
		return slt.Answer{Changed: len(rest)}
	}
	a := slt.Answer{}
	for line := range strings.SplitSeq(rest, "|") {
		if line != "" {
			a.Rows = append(a.Rows, strings.ReplaceAll(line, ",", "\t"))
		}
	}
	return a
}

func TestSLTRunner(t *testing.T) {
	for name, c := range map[string]struct{ file, wrong string }{
		"ok":                   {"# All is well.\n\nstatement ok\nreturn\n", ""},
		"ok fails":             {"statement ok\nfail 42601\n", `is error 42601`},
		"error":                {"statement error\nfail 42601\n\nstatement error 42601\nfail 42601\n", ""},
		"error is another":     {"statement error 42601\nfail 42P01\n", `is error "42P01", expected "42601"`},
		"error is none":        {"statement error\nreturn\n", `is error "", expected ""`},
		"count":                {"statement count 3\nchange xxx\n", ""},
		"count is another":     {"statement count 3\nchange xx\n", "changes 2 rows, expected 3"},
		"types":                {"query IRT\nreturn 1.50,2,x|-0.5,-1.23456,|\\N,\\N,a\tb\n----\n1\n2.000\nx\n0\n-1.235\n(empty)\nNULL\nNULL\na@b\n", "has 4 columns"},
		"values":               {"query IRT\nreturn 1.50,2,x|-0.5,-1.23456,|\\N,\\N,a\\tb\n----\n1\n2.000\nx\n0\n-1.235\n(empty)\nNULL\nNULL\na@b\n", ""},
		"no integer":           {"query I\nreturn x\n----\nx\n", `"x" is no integer`},
		"no sort":              {"query I nosort\nreturn 2|1\n----\n1\n2\n", `is       ["2" "1"]`},
		"row sort":             {"query II rowsort\nreturn 2,1|10,3|1,9\n----\n1\n9\n10\n3\n2\n1\n", ""},
		"value sort":           {"query II valuesort\nreturn 2,1|10,3\n----\n1\n10\n2\n3\n", ""},
		"hash":                 {"query I\nreturn 1|2\n----\n2 values hashing to 6ddb4095eb719e2a9f0a3f95677d24e0\n", ""},
		"hash of others":       {"query I\nreturn 1|3\n----\n2 values hashing to 6ddb4095eb719e2a9f0a3f95677d24e0\n", "is       "},
		"threshold":            {"hash-threshold 1\n\nquery I\nreturn 1|2\n----\n2 values hashing to 6ddb4095eb719e2a9f0a3f95677d24e0\n\nquery I\nreturn 1\n----\n1\n", ""},
		"label":                {"query I nosort x\nreturn 1\n----\n1\n\nquery I nosort x\nreturn 1\n----\n1\n", ""},
		"label with another":   {"query I nosort x\nreturn 1\n----\n1\n\nquery I nosort x\nreturn 2\n----\n2\n", "is not the same as others with the label x"},
		"no results":           {"query I\nreturn \n", ""},
		"skipped":              {"skipif here\nstatement ok\nfail\n", ""},
		"skipped elsewhere":    {"skipif there\nstatement ok\nfail x\n", "is error x"},
		"only elsewhere":       {"onlyif there\nstatement ok\nfail x\n", ""},
		"only here":            {"onlyif here\nstatement ok\nfail x\n", "is error x"},
		"halt":                 {"halt\n\nstatement ok\nfail x\n", ""},
		"halt elsewhere":       {"onlyif there\nhalt\n\nstatement ok\nfail x\n", "is error x"},
		"connection":           {"connection two\nstatement ok\nfail x\n", "is error x"},
		"lines end like DOS":   {"query I\r\nreturn 1\r\n----\r\n1\r\n", ""},
		"SQL of several lines": {"query T\nreturn a\nb\n----\na@b\n", ""},
	} {
		t.Run(name, func(t *testing.T) {
			records, err := slt.Parse(c.file)
			require.NoError(t, err)
			r := slt.Runner{Engine: "here", Run: fake}
			right, wrong := r.Records(records)
			if c.wrong != "" {
				require.Len(t, wrong, 1)
				require.Contains(t, wrong[0].String(), c.wrong)
				return
			}
			require.Empty(t, wrong)
			if !strings.Contains(c.file, "\r") && !strings.Contains(c.file, "error\n") && !strings.Contains(c.file, "return \n") {
				require.Equal(t, c.file, right, "what is right stays as it is")
			}
		})
	}
}

// Updating a file replaces wrong results by the actual ones.
func TestSLTRewrite(t *testing.T) {
	records, err := slt.Parse("# Two.\nquery I rowsort\nreturn 2|1\n----\n5\n\nstatement error\nfail 42601\n")
	require.NoError(t, err)
	right, wrong := (&slt.Runner{Run: fake}).Records(records)
	require.Len(t, wrong, 1)
	require.Equal(t, "# Two.\nquery I rowsort\nreturn 2|1\n----\n1\n2\n\nstatement error 42601\nfail 42601\n", right)
}

func TestSLTMalformed(t *testing.T) {
	for text, want := range map[string]string{
		"select 1":                    "slt: line 1: \"select 1\" is no record",
		"\n\nstatement":               "line 3: statement: expected ok, error or count",
		"statement count x\nselect 1": "invalid syntax",
		"statement maybe\nselect 1":   "statement maybe: expected",
		"statement ok":                "expected SQL",
		"query X\nselect 1":           "expected a letter",
		"query I sometimes\nselect 1": `sort mode "sometimes"`,
		"skipif":                      "expected an engine",
		"hash-threshold":              "expected a number",
	} {
		_, err := slt.Parse(text)
		require.ErrorContains(t, err, want)
	}
}
