package workload_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/drive/pgbench"
	"github.com/phantomdb/phantomdb/harness/internal/drive/workload"
)

// Every table of the standard workloads gets rows with as many columns each, the same ones every time.
func TestStandardWorkloadsMakeTheirRows(t *testing.T) {
	require.NotEmpty(t, workload.Standard())
	for _, name := range workload.Standard() {
		w, err := workload.OpenStandard(name)
		require.NoError(t, err)
		require.NotEmpty(t, w.About, name)
		c := pgbench.NewClients(1, pgbench.Options{Scale: 2})[0]
		require.NoError(t, c.Define(w.Define))
		for _, table := range w.Tables {
			count, err := c.Evaluate(table.Count)
			require.NoError(t, err)
			if count == 0 {
				continue
			}
			columns := 0
			for _, i := range []int64{1, 2, count} {
				rows, err := c.Generate(nil, table.Rows, 5, i)
				require.NoError(t, err)
				again, err := c.Generate(nil, table.Rows, 5, i)
				require.NoError(t, err)
				require.Equal(t, string(rows), string(again))
				for line := range strings.Lines(string(rows)) {
					n := strings.Count(line, "\t")
					require.True(t, columns == 0 || n == columns, "%s %s: %s", name, table.Name, line)
					columns = n
					require.NotRegexp(t, `:[a-z]`, line, "%s %s: what is no variable", name, table.Name)
				}
			}
		}
	}
}

// Drop removes only the tables with a part [rows]. Another one would fail the next setup.
func TestStandardWorkloadsDropAllTheirTables(t *testing.T) {
	for _, name := range workload.Standard() {
		text, err := os.ReadFile(filepath.Join("standard", name+workload.Ending))
		require.NoError(t, err)
		require.Equal(t, strings.Count(string(text), "create table "), strings.Count(string(text), "\n[rows "), name)
	}
}

func TestWrongWorkloads(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"About.":                                   "w.load: no [script NAME]",
		"[script a]\n\nselect 1;\n[mix]\nb 1":      `w.load:4: [mix]: "b 1": expected the name of a script above and a weight, such as order 90`,
		"[script]\nselect 1;":                      "w.load:1: [script]: expected a name that no other script has",
		"[script a]\nselect 1;\n\\sleep x":         `w.load:3: \sleep: "x": expected a whole number with the unit us, ms or s`,
		"[rows t 5]\n\\letters a\n":                `w.load:2: \letters: expected an expression without blanks`,
		"[rows t 5]\n:i\n\\repeat a 5\n:a\n":       `w.load:3: \repeat without \endrepeat`,
		"[rows t]\n:i":                             "w.load:1: [rows]: expected a table and its number of rows, such as [rows account 1000 * :scale]",
		"[define]\n\\set a 1\n[define]\n\\set b 1": "w.load:3: [define]: there was one before",
		"[tables]\n":                               "w.load:1: [tables]: expected define, setup, rows, finish, start, script, mix, terminals, phases, levels or checks",
		"[terminals]":                              "w.load:1: [terminals]: expected their number, such as [terminals 10 * :scale]",
		"[terminals 5]\na 1 0s 0s":                 `w.load:1: [terminals]: "a 1 0s 0s": expected two times such as 18s 12s, the longer one from 1ms to 24h`,
		"[terminals 5]\na 1 1s 1s":                 `w.load:1: [terminals]: "a 1": expected the name of a script above and a weight, such as order 90`,
	} {
		_, err := workload.Parse("w.load", text)
		assert.EqualError(t, err, want, "%q", text)
	}
}

func ExampleParse() {
	w, err := workload.Parse("shop.load", `Orders of a shop.

[rows customer 3]
\letters name 5 5
\pick city :i%2 Berlin Paris
:i | :name | :city | null

[script order]
select 1;
`)
	fmt.Println(w.Name, w.About, err)
	rows, err := pgbench.NewClients(1, pgbench.Options{})[0].Generate(nil, w.Tables[0].Rows, 1, 3)
	fmt.Println(strings.ReplaceAll(string(rows), "\t", " "), err)
	// Output:
	// shop Orders of a shop. <nil>
	// 3 jpyvk Paris \N
	//  <nil>
}
