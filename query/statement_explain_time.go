package query

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/consensus/account"
)

// largestFirst returns the parts of an account by their time.
func largestFirst(parts account.Parts) account.Parts {
	parts = slices.Clone(parts)
	slices.SortStableFunc(parts, func(a, b account.Part) int { return cmp.Compare(b.Time, a.Time) })
	return parts
}

// shownParts bounds the parts in the text of EXPLAIN ANALYZE.
const shownParts = 6

// describeParts lists where a statement has spent its time.
func describeParts(parts account.Parts) string {
	if parts = largestFirst(parts); len(parts) == 0 {
		return formatMillis(0)
	}
	var list []string
	for _, p := range parts[:min(len(parts), shownParts)] {
		list = append(list, fmt.Sprintf("%s on node %d %s", p.State, p.Node, formatMillis(p.Time)))
	}
	if len(parts) > shownParts {
		list = append(list, "others "+formatMillis(parts[shownParts:].Total()))
	}
	return strings.Join(list, ", ")
}

// A partDocument is a part of the account in EXPLAIN's JSON.
type partDocument struct {
	State  string  `json:"state"`
	Node   uint64  `json:"node"`
	Millis float64 `json:"millis"`
}

func partDocuments(parts account.Parts) (list []partDocument) {
	for _, p := range largestFirst(parts) {
		list = append(list, partDocument{p.State.String(), p.Node, float64(p.Time) / 1e6})
	}
	return list
}
