package table

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// accented matches a Latin letter with a mark, composed or not.
var accented = regexp.MustCompile(`[\x{c0}-\x{24f}\x{1e00}-\x{1eff}]\pM*|[A-Za-z]\pM+`)

// Respell corrects the slips of typing in a column of names. A spelling that differs from one ten times as frequent only in case, in the
// encoding of its letters or in a final period would otherwise begin a series of its own.
func (t *Table) Respell(column int) {
	counts, usual := map[string]int{}, map[string]string{}
	for _, r := range t.Rows {
		counts[r.Cell(column)]++
	}
	folded := func(name string) string {
		return strings.ToLower(strings.TrimSuffix(accented.ReplaceAllString(plainText(name), "?"), "."))
	}
	for _, r := range t.Rows {
		name := r.Cell(column)
		if other, ok := usual[folded(name)]; !ok || counts[name] > counts[other] {
			usual[folded(name)] = name
		}
	}
	for _, r := range t.Rows {
		if name := r.Cell(column); name != "" && counts[usual[folded(name)]] >= 10*counts[name] {
			r.cells[column] = usual[folded(name)]
		}
	}
}

// Group returns the rows that agree in the columns, in the order of their first rows. Times agree in any spelling.
func (t *Table) Group(columns []int) (groups [][]Row) {
	index := map[string]int{}
	for _, r := range t.Rows {
		var key strings.Builder
		for _, c := range columns {
			if c == t.TimeColumn {
				key.WriteString(strconv.FormatInt(r.At.UnixNano(), 10))
			} else {
				key.WriteString(r.Cell(c))
			}
			key.WriteByte(0)
		}
		i, ok := index[key.String()]
		if !ok {
			i, index[key.String()], groups = len(groups), len(groups), append(groups, nil)
		}
		groups[i] = append(groups[i], r)
	}
	return groups
}

// Labels returns the columns that tell apart rows of one time which agree in the key columns, as the host does in a long table. It
// considers the columns for which mayBeLabel is true, texts before numbers. A column of remarks tells few rows apart, or has as many
// texts as rows.
func (t *Table) Labels(key []int, mayBeLabel func(column int) bool) (labels []int) {
	key = append(slices.Clone(key), t.TimeColumn)
	distinct := len(t.Group(key))
	for _, isNumeric := range []bool{false, true} {
		for i, c := range t.Columns {
			if distinct == len(t.Rows) || c.IsNumeric != isNumeric || slices.Contains(key, i) || !mayBeLabel(i) || !t.repeats(i) {
				continue
			}
			if n := len(t.Group(append(key, i))); 10*(n-distinct) >= len(t.Rows) {
				t.Respell(i)
				key, labels, distinct = append(key, i), append(labels, i), n
			}
		}
	}
	return labels
}

// repeats reports whether a column has several texts or integers, each of them twice on average.
func (t *Table) repeats(column int) bool {
	if t.Columns[column].IsNumeric && slices.ContainsFunc(t.Rows, func(r Row) bool { _, err := strconv.Atoi(r.Cell(column)); return err != nil }) {
		return false
	}
	n := len(t.Group([]int{column}))
	return n > 1 && 2*n <= len(t.Rows)
}
