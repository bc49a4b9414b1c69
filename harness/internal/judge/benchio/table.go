package benchio

import (
	"fmt"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
)

// maxTableRows is the maximum number of rows of a table that is not shortened. They fit in a terminal, with the text
// below them.
const maxTableRows = 15

// SelectRows shortens a table of more than maxTableRows rows, unless all is set. It keeps the rows for which kept
// returns true, and those that are not Equivalent until it has maxTableRows. others counts the rest by verdict. rows
// must be sorted, worst first.
func SelectRows[R any](rows []R, all bool, verdictOf func(R) verdict.Change, kept func(R) bool) (shown []R, others string) {
	if all || len(rows) <= maxTableRows {
		return rows, ""
	}
	var order []verdict.Change
	count := map[verdict.Change]int{}
	for _, r := range rows {
		v := verdictOf(r)
		if kept(r) || v != verdict.Equivalent && len(shown) < maxTableRows {
			shown = append(shown, r)
			continue
		}
		if count[v]++; count[v] == 1 {
			order = append(order, v)
		}
	}
	var parts []string
	for _, v := range order {
		parts = append(parts, fmt.Sprintf("%d %s", count[v], v))
	}
	if len(parts) == 0 {
		return shown, ""
	}
	return shown, fmt.Sprintf("not shown: %s; --all shows every row", strings.Join(parts, ", "))
}

// VerdictPaint has the colours of the verdicts in a table.
var VerdictPaint = map[verdict.Change]cli.Paint{
	verdict.Regress: cli.Red, verdict.Improve: cli.Green, verdict.Inconclusive: cli.Yellow, verdict.Unstable: cli.Yellow, verdict.Invalid: cli.Red, verdict.Gone: cli.Red,
}

// ListSome lists the first few names, and the number of the others.
func ListSome(names []string) string {
	const most = 5
	if more := len(names) - most; more > 0 {
		names = append(names[:most:most], fmt.Sprintf("%d more", more))
	}
	return strings.Join(names, ", ")
}
