package sqlstate

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

// maxSuggestions bounds the names in a hint.
const maxSuggestions = 3

// SuggestName returns the error with a hint that lists the candidates most similar to name, or unchanged if none is close.
// Of a qualified candidate it compares the part after the dot.
func (e *Error) SuggestName(name string, candidates []string) *Error {
	near := closestNames(name, candidates)
	if len(near) == 0 {
		return e
	}
	for i, n := range near {
		near[i] = strconv.Quote(n)
	}
	return e.With(e.Detail, "Perhaps you meant "+strings.Join(near, " or ")+".")
}

// closestNames returns up to maxSuggestions candidates with the smallest edit distance to a name, sorted. The distance must
// be at most half of the name's length, rounded up.
func closestNames(name string, candidates []string) []string {
	type near struct {
		name string
		by   int
	}
	var list []near
	for _, c := range candidates {
		if by := editDistance(name, c[strings.LastIndexByte(c, '.')+1:]); by <= (len(name)+1)/2 {
			list = append(list, near{c, by})
		}
	}
	slices.SortFunc(list, func(a, b near) int { return cmp.Or(cmp.Compare(a.by, b.by), strings.Compare(a.name, b.name)) })
	var names []string
	for _, n := range slices.CompactFunc(list, func(a, b near) bool { return a.name == b.name }) {
		if n.by == list[0].by && len(names) < maxSuggestions {
			names = append(names, n.name)
		}
	}
	return names
}

// editDistance returns the Levenshtein distance (1966): the number of letters to replace, insert or delete.
func editDistance(a, b string) int {
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		corner := row[0]
		row[0] = i + 1
		for j := range len(b) {
			next := corner
			if a[i] != b[j] {
				next = 1 + min(corner, row[j], row[j+1])
			}
			corner, row[j+1] = row[j+1], next
		}
	}
	return row[len(b)]
}
