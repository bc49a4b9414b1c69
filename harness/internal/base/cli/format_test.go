package cli

import (
	"flag"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/wholefile"
)

func TestSpellingsOfAFormat(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, os.WriteFile("old.txt", []byte("BenchmarkPut 1 5 ns/op\n"), 0o600))
	require.NoError(t, os.WriteFile("earlier.json", []byte(`{"status": 0}`), 0o600))
	parse := func(line string, separate bool) string {
		fs := flag.NewFlagSet("x", flag.ContinueOnError)
		fs.String("name", "", "")
		f := new(Format).Define(fs, "json", "JSON", wholefile.ResultJSON)
		if separate {
			f.AcceptSeparateFile(func(word string) bool { return word == "ycsb" })
		}
		rest, err := new(Command).Parse(&Console{Err: io.Discard}, fs, strings.Fields(line))
		if err != nil {
			return "refused"
		}
		return fmt.Sprint(f.Path, rest)
	}
	for line, want := range map[string]string{
		"a": "[a]", "a --json": "-[a]", "--json=false a": "[a]", "--json=true a": "-[a]", "--json=new.json a": "new.json[a]",
		"--json=earlier.json": "earlier.json[]", "--json old.txt a": "-[old.txt a]", "--json --name n a": "-[a]", "--json ycsb": "-[ycsb]",
		"--json new.json a": "new.json[a]", "--json db:5432": "-[db:5432]", "--name --json a": "[a]", "-- --json a": "[--json a]",
		"--json=old.txt a": "refused", "--json=earlier.json earlier.json": "refused", "--json=s3://bucket/a": "refused",
	} {
		require.Equal(t, want, parse(line, false), line)
		require.Equal(t, want, parse(line, true), line)
	}
	for line, want := range map[string]string{"--json new a": "new[a]", "-json earlier.json a": "earlier.json[a]", "--json - a": "-[a]", "--json t a": "./t[a]"} {
		require.Equal(t, want, parse(line, true), line)
	}
	require.Equal(t, "-[new a]", parse("--json new a", false))
}

func TestFormatReplacesTheTextOnlyOnStandardOutput(t *testing.T) {
	t.Chdir(t.TempDir())
	for path, want := range map[string]string{"": "text", "-": "1\n", "file": "text"} {
		var out strings.Builder
		f := &Format{Output: wholefile.Output{Path: path}}
		require.NoError(t, Show(&Console{Out: &out}, func() { out.WriteString("text") }, JSON(f, 1)))
		require.Equal(t, want, out.String())
	}
	written, err := os.ReadFile("file")
	require.NoError(t, err)
	require.Equal(t, "1\n", string(written))
}
