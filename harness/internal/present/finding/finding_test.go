package finding_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/present/document"
	"github.com/phantomdb/phantomdb/harness/internal/present/finding"
)

func TestOnlyTheFirstFindingsHaveTheirNextStep(t *testing.T) {
	var out strings.Builder
	document.Print(&cli.Console{Out: &out}, document.Findings([]finding.Finding{
		{Summary: "A scan.", Evidence: []string{"1000 rows"}, Next: "Add an index.", Test: finding.Test{Command: "tune", Expect: "a gain"}},
		{Subject: "queries", Next: "Add CPUs.", Evidence: []string{"99 % busy"}, Test: finding.Test{Command: "go test"}},
		{Summary: "Locks.", Evidence: []string{"half of the time"}, Next: "Lock less.", Test: finding.Test{Command: "load"}},
	}, 2))
	require.Equal(t, `bottleneck: A scan.
            1000 rows
next step:  Add an index.
test:       tune
expect:     a gain
next step:  queries: Add CPUs.
            99 % busy
test:       go test
also:       Locks.
            half of the time
`, out.String())
}
