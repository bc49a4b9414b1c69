package serve

import (
	"bytes"
	"fmt"
	"go/ast"
	"go/constant"
	"go/parser"
	"go/printer"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
)

// constantOf returns the value of a constant of the module, given as package.name, or the first field of a variable. Its
// declaration must not refer to other constants.
func constantOf(t *testing.T, name string) int64 {
	t.Helper()
	dir, name, _ := strings.Cut(name, ".")
	files, err := filepath.Glob(filepath.Join("../../../..", dir, "*.go"))
	require.NoError(t, err)
	set := token.NewFileSet()
	for _, path := range files {
		f, err := parser.ParseFile(set, path, nil, parser.SkipObjectResolution)
		require.NoError(t, err)
		for _, d := range f.Decls {
			g, is := d.(*ast.GenDecl)
			if !is || g.Tok != token.CONST && g.Tok != token.VAR {
				continue
			}
			for _, s := range g.Specs {
				v := s.(*ast.ValueSpec) //nolint:forcetypeassert // there is nothing else among constants and variables
				for i, n := range v.Names {
					if n.Name != name {
						continue
					}
					x := v.Values[i]
					if fields, ok := x.(*ast.CompositeLit); ok {
						x = fields.Elts[0]
					}
					var b bytes.Buffer
					require.NoError(t, printer.Fprint(&b, set, x))
					is, err := types.Eval(set, nil, token.NoPos, b.String())
					require.NoError(t, err, name)
					c, exact := constant.Int64Val(is.Value)
					require.True(t, exact, name)
					return c
				}
			}
		}
	}
	t.Fatalf("there is no constant %s in %s", name, dir)
	return 0
}

// The page of limits agrees with the code, and names only existing flags.
func TestLimitsAreAsStated(t *testing.T) {
	page, err := os.ReadFile("../../../../docs/reference/limits.md")
	require.NoError(t, err)
	c := &cli.Console{Out: new(bytes.Buffer), Err: new(bytes.Buffer), Getenv: func(string) string { return "" }}
	s, err := readConfig(c, Command(), []string{"--data", t.TempDir(), "--memory", "8GiB"})
	require.NoError(t, err)
	flags := map[string]int64{"--connections": int64(s.maxConnections), "--message-size": s.maxMessageBytes, "--transaction-size": 256 << 20, "--max-snapshot-age": int64(s.node.MaxSnapshotAge.Hours())}
	row := regexp.MustCompile("(?m)^\\| [^|]+ \\| ([0-9,]+)( [KM]iB)?[^|]* \\| `([^`]+)` \\|( [0-9A-Z]{5} \\|)? [^|]+ \\|$")
	rows := row.FindAllSubmatch(page, -1)
	require.Len(t, rows, strings.Count(string(page), "\n| ")-strings.Count(string(page), "\n|---"), "a row of a table is not understood")
	for _, r := range rows {
		var n int64
		_, err := fmt.Sscan(strings.ReplaceAll(string(r[1]), ",", ""), &n)
		require.NoError(t, err)
		n <<= map[string]int{" KiB": 10, " MiB": 20}[string(r[2])]
		name := string(r[3])
		if len(r[4]) == 0 { // the limits of depth share their package and their SQLSTATE
			name = "query/internal/base/nesting." + name
		}
		want, flag := flags[name]
		if !flag {
			want = constantOf(t, name)
		}
		require.Equal(t, want, n, name)
		delete(flags, name)
	}
	require.Empty(t, flags, "flags that are not on the page")
}
