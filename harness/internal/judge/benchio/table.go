package benchio

import (
	"fmt"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
)

// maxTableRows is the maximum number of rows of a table that is not shortened. They fit in a terminal, with the text
// below them.
const maxTableRows = 15

// AllRowsHint tells the reader of a terminal how to get the rows that SelectRows folds.
const AllRowsHint = "--all shows every row"

// SelectRows shortens a table of more than maxTableRows rows, unless all is set. It shows the rows for which kept
// returns true, and those that are not Equivalent until it has maxTableRows. summary counts the folded rows by their label. rows
// must be sorted, worst first.
func SelectRows[R any](rows []R, all bool, labelOf func(R) string, kept func(R) bool) (shown, folded []R, summary string) {
	if all || len(rows) <= maxTableRows {
		return rows, nil, ""
	}
	var labels []string
	count := map[string]int{}
	for _, r := range rows {
		label := labelOf(r)
		if kept(r) || (label != string(verdict.Equivalent) && len(shown) < maxTableRows) {
			shown = append(shown, r)
			continue
		}
		if count[label] == 0 {
			labels = append(labels, label)
		}
		count[label]++
		folded = append(folded, r)
	}
	if len(folded) == 0 {
		return shown, nil, ""
	}
	for i, label := range labels {
		labels[i] = fmt.Sprintf("%d %s", count[label], label)
	}
	return shown, folded, "more rows: " + strings.Join(labels, ", ")
}

// ListSome lists the first few names, and the number of the others.
func ListSome(names []string) string {
	const most = 5
	if more := len(names) - most; more > 0 {
		names = append(names[:most:most], fmt.Sprintf("%d more", more))
	}
	return strings.Join(names, ", ")
}
