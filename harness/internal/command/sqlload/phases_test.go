package sqlload

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/present/livepage"
	"github.com/phantomdb/phantomdb/harness/internal/read/benchtext"
)

const phasesWorkload = `Questions.

[script read]
select 1;

[phases]
warm 5s 10
calm 10s 10
rush 10s 60..10
night 10s sine:0..10x2

[levels]
p99 < 150ms
rush: p99 < 10s
errors < 1%
`

// Each phase has its line and its levels. The user can ask for others.
func TestPhasesOfAWorkload(t *testing.T) {
	file := filepath.Join(t.TempDir(), "read.load")
	require.NoError(t, os.WriteFile(file, []byte(phasesWorkload), 0o600))
	page := filepath.Join(t.TempDir(), "page.html")
	out, status := loadCrowded(t, file, "--page="+page)
	require.Equal(t, cli.StatusMissing, status, out)
	var lines []string
	for line := range strings.Lines(out) {
		if name, rest, ok := strings.Cut(line, "/s  "); ok {
			require.Contains(t, rest, "not judged: p99 needs 1000 transactions")
			lines = append(lines, name)
		} else if strings.HasPrefix(line, "Benchmark") && !strings.Contains(line, benchtext.BatchSuffix) {
			lines = append(lines, line[strings.Index(line, "phase="):strings.Index(line, "\t")])
		}
	}
	require.Equal(t, []string{"calm, 10", "rush, 60..10", "night, sine:0..10x2", "phase=calm/rate=10", "phase=rush/rate=60..10", "phase=night/rate=sine=0..10x2"}, lines)

	shown, err := livepage.ReadEarlier(page)
	require.NoError(t, err)
	var marks []string
	for _, m := range shown.About.Marks {
		if m.Kind == livepage.Phase {
			marks = append(marks, fmt.Sprintf("%s from %.0f", m.Text, m.From))
		}
	}
	require.Equal(t, []string{"warm, 10/s from 0", "calm, 10/s from 5", "rush, 60..10/s from 15", "night, sine:0..10x2/s from 25"}, marks)

	out, status = loadCrowded(t, file, "--phase=one 12h 10", "--phase=two 12h 60..10", "--for=20s", "--level=one: p99 < 1s")
	require.Equal(t, cli.StatusMiss, status, out)
	require.Regexp(t, `one, 10/s .* not judged.*\ntwo, 60..10/s .*p99 < 150ms: measured`, out)
}
