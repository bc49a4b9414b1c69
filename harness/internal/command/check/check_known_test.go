package check

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli/clitest"
	"github.com/phantomdb/phantomdb/harness/internal/base/wholefile"
	"github.com/phantomdb/phantomdb/harness/internal/drive/benchtest"
)

const withKnownMiss = `scaling linear
bench: a.b/c Scale/nodes=*
unit: ops/s
law: efficiency
from: 1
to: 10
limit: >= 0.9
known: >= 0.75
modes: standard
reason: more requests | are <remote>

level fast
bench: a.b/c Get
unit: avg-ns
limit: < 5ms
modes: standard
reason: r
`

// knownMissResults returns six samples of each benchmark of withKnownMiss, which cycle through the values. One node
// does 100 ops/s. A benchmark without values is left out.
func knownMissResults(tenNodes, millis []int) string {
	var text strings.Builder
	text.WriteString(benchtest.Head)
	for i := range 6 {
		text.WriteString("BenchmarkScale/nodes=1-2 5000 100 ops/s\n")
		if len(tenNodes) > 0 {
			fmt.Fprintf(&text, "BenchmarkScale/nodes=10-2 5000 %d ops/s\n", tenNodes[i%len(tenNodes)])
		}
		if len(millis) > 0 {
			fmt.Fprintf(&text, "BenchmarkGet-2 5000 %de6 avg-ns\n", millis[i%len(millis)])
		}
	}
	return text.String() + "PASS\n"
}

func TestCheckAllowsOnlyKnownMisses(t *testing.T) {
	const known = "| ⚠️ known miss<br>within its known bound &gt;= 0.75 | `linear` | 0.8 | &gt;= 0.9 | -11 % | 6 | `Scale/nodes=*` |\n"
	for _, c := range []struct {
		name             string
		tenNodes, millis []int
		allowed, plain   int // the statuses with and without --allow-known
		notes            string
	}{
		{"all met", []int{950}, []int{1}, 0, 0, "## Baselines: all baselines that apply are met\n\n2 of 2 checks passed; 2 pass\n"},
		{"within the bound", []int{800}, []int{1}, 0, 3, known},
		{"the reason", []int{800}, []int{1}, 0, 3, "- `linear`: more requests \\| are &lt;remote&gt;\n"},
		{"beyond the bound", []int{700}, []int{1}, 1, 1, "| ❌ miss | `linear` | 0.7 |"},
		{"noise around the bound", []int{740, 800, 800}, []int{1}, 3, 3, "\nlinear: missed, and the interval contains the known bound"},
		{"noise around the limit", []int{910, 800, 800}, []int{1}, 3, 3, "| ⚠️ within noise | `linear` |"},
		{"another miss", []int{800}, []int{6}, 1, 1, known + "| ❌ miss | `fast` | 6 ms |"},
		{"another within noise", []int{800}, []int{4, 4, 6}, 3, 3, "| ⚠️ within noise | `fast` |"},
		{"another missing", []int{800}, nil, 1, 1, "| ⚠️ missing | `fast` |"},
		{"itself missing", nil, []int{1}, 1, 1, "| ⚠️ missing | `linear` |"},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := benchtest.Files(t, knownMissResults(c.tenNodes, c.millis), withKnownMiss)
			notes := filepath.Join(t.TempDir(), "notes.md")
			out, errs, status := phantom(t, clitest.NoGo, "check", f[0], "--baselines", f[1], "--all", "--allow-known", "--notes", notes)
			require.Equal(t, c.allowed, status, out+errs)
			text, err := os.ReadFile(notes)
			require.NoError(t, err)
			require.Contains(t, string(text), c.notes)
			require.NotContains(t, string(text), "✅", "the notes have only what is not met")
			require.False(t, wholefile.Markdown.IsOtherAt(notes))
			_, _, status = phantom(t, clitest.NoGo, "check", f[0], "--baselines", f[1], "--all")
			require.Equal(t, c.plain, status)
		})
	}
}

// A release must not pass without the notes that name its known miss.
func TestCheckFailsWithoutItsNotes(t *testing.T) {
	f := benchtest.Files(t, knownMissResults([]int{800}, []int{1}), withKnownMiss)
	_, errs, status := phantom(t, clitest.NoGo, "check", f[0], "--baselines", f[1], "--allow-known", "--notes", filepath.Join(t.TempDir(), "gone", "notes.md"))
	require.Equal(t, cli.StatusBadInput, status)
	require.Contains(t, errs, "--notes: ")
}
