package tune

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/read/redact"
	"github.com/phantomdb/phantomdb/harness/internal/read/statementtimes"
)

func TestReportHidesValuesButKeepsChanges(t *testing.T) {
	c := change{Apply: "CREATE INDEX ON t ((data ->> 'ref'));"}
	r := &report{
		Findings:  []finding{{change: c, Reason: `it cannot be built: ERROR: invalid input syntax for type integer: "swordfish" (SQLSTATE 22P02)`}},
		Notes:     []string{"it fails with sampled values: ERROR: no swordfish (SQLSTATE P0001)"},
		StillSlow: []slowStatement{{Text: shownText(statementtimes.Key{Text: "select login($$swordfish$$)"})}},
	}
	r.redact(redact.New(false))
	require.NotContains(t, fmt.Sprint(r), "swordfish")
	require.Equal(t, c, r.Findings[0].change)
}
