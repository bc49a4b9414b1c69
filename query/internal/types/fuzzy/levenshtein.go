package fuzzy

import (
	"unicode/utf8"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

const maxLevenshteinRunes = 255

// Costs are the costs of editing one character.
type Costs struct{ Insert, Delete, Substitute int }

// Levenshtein returns the least cost of editing a into b, by the Wagner-Fischer algorithm.
// Unless limit is negative, a cost above limit may be reported as any number above limit.
func Levenshtein(a, b string, c Costs, limit int) (int, error) {
	m, n := utf8.RuneCountInString(a), utf8.RuneCountInString(b)
	least := c.resize(n - m)
	if m == 0 || n == 0 {
		return least, nil
	}
	if max(m, n) > maxLevenshteinRunes {
		return 0, sqlstate.New(sqlstate.InvalidParameterValue,
			"levenshtein argument exceeds maximum length of %d characters", maxLevenshteinRunes)
	}
	width := m + 1
	if limit >= 0 {
		c.Substitute = min(c.Substitute, c.Insert+c.Delete)
		switch {
		case least > limit:
			return limit + 1, nil
		case least+c.Substitute*min(m, n) <= limit:
			limit = -1
		case c.Insert+c.Delete > 0:
			width = min(width, max(m-n, 0)+(limit-least)/(c.Insert+c.Delete)+1)
		}
	}
	return c.distance([]rune(a), []rune(b), limit, width), nil
}

// resize returns the cost of changing a string's length by growth.
func (c Costs) resize(growth int) int { return max(growth, 0)*c.Insert + max(-growth, 0)*c.Delete }

// distance computes only the columns [low, high) of each row that can still meet the limit (Ukkonen's cutoff).
func (c Costs) distance(a, b []rune, limit, high int) int {
	row, above := make([]int, len(a)+1), make([]int, len(a)+1)
	for i := range high {
		row[i] = i * c.Delete
	}
	low := 0
	for j, r := range b {
		row, above = above, row
		if high <= len(a) {
			above[high] = limit + 1
			high++
		}
		if low == 0 {
			row[0] = (j + 1) * c.Insert
		}
		for i := max(low, 1); i < high; i++ {
			diagonal := above[i-1]
			if a[i-1] != r {
				diagonal += c.Substitute
			}
			row[i] = min(diagonal, above[i]+c.Insert, row[i-1]+c.Delete)
		}
		if limit < 0 {
			continue
		}
		exceeds := func(i int) bool { return low < high && row[i]+c.resize((len(b)-j-1)-(len(a)-i)) > limit }
		for exceeds(high - 1) {
			high--
		}
		for exceeds(low) {
			row[low], above[low] = limit+1, limit+1
			low++
		}
		if low >= high {
			return limit + 1
		}
	}
	return row[len(a)]
}
