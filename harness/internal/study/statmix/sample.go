package statmix

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
)

const (
	// sampledRows are read from a table. A script keeps up to keptRows of them, in up to keptBytes.
	sampledRows, keptRows, keptBytes = 10_000, 300, 24 << 10
	// From manyStatements on, samples are smaller by the factor thrift. cachedBytes bounds those that are kept for other statements.
	manyStatements, thrift, cachedBytes = 300, 4, 64 << 20
	// rangeShare of a table is in a range whose size the statement's result does not tell.
	rangeShare = 0.01
	// pieceRunes is the length of a part of a string in a pattern.
	pieceRunes = 5
)

// A sample has random rows of a table, with a value for each key. A null is nil.
type sample struct {
	keys      []string
	rows      [][]*string
	tableRows float64 // those that the rows stand for
	thrift    int
}

// query runs a query of the copy's rows, which do not change, or returns its earlier result.
func (b *builder) query(ctx context.Context, sql string) ([]sqlrows.Row, error) {
	if rows, ok := b.results[sql]; ok {
		return rows, nil
	}
	rows, err := sqlrows.Query(ctx, b.conn, sql)
	if err != nil {
		return nil, err
	}
	if b.results == nil || b.resultBytes > cachedBytes {
		b.results, b.resultBytes = map[string][]sqlrows.Row{}, 0
	}
	const headerBytes = 32
	for _, row := range rows {
		for _, value := range row {
			b.resultBytes += headerBytes + len(value)
		}
	}
	b.results[sql] = rows
	return rows, nil
}

// readSample reads the keys of a reference, in the order of the first one that has a bound. With isNarrow the rows are neighbours.
func (b *builder) readSample(ctx context.Context, r *reference, isNarrow bool) (*sample, error) {
	s, order, wanted := &sample{thrift: b.thrift}, "random()", sampledRows/b.thrift
	var outputs []string
	conditions := []string{"true"}
	for _, x := range r.bindings {
		if x.isBound() && order == "random()" {
			order = x.key
		}
		if !slices.Contains(s.keys, x.key) {
			s.keys, outputs = append(s.keys, x.key), append(outputs, x.key+"::text, "+x.key+" is null")
		}
		if x.use == asStored { // such rows are wide
			wanted = sampledRows / thrift
		} else if condition := x.key + " is not null"; !slices.Contains(conditions, condition) {
			conditions = append(conditions, condition)
		}
	}
	tableRows := r.table.Rows
	if tableRows <= sampledRows { // statistics may be missing
		count, err := b.query(ctx, "select count(*) from "+r.table.SQL)
		if err != nil {
			return nil, err
		}
		tableRows = count[0].Number(0)
	}
	read := func(share float64, filters []string) ([]sqlrows.Row, error) {
		from, where, limit := r.table.SQL, strings.Join(slices.Concat(conditions, filters), " and "), 10*wanted
		switch {
		case share == 1:
			limit = wanted
		case share < 0.01 && !b.schema.IsPhantomDB: // it reads only some pages
			from += fmt.Sprintf(" tablesample system (%g)", 100*share)
		default:
			where = fmt.Sprintf("random() < %g and %s", share, where)
		}
		direction := ""
		if r.hasUse(asLowerBound) { // a limit keeps the newest
			direction = "desc"
		}
		// The outputs have the names of their columns, and would be sorted as text.
		rows, err := b.query(ctx, fmt.Sprintf("select %s from %s where %s order by coalesce(%s) %s limit %d", strings.Join(outputs, ", "), from, where, order, direction, limit))
		s.tableRows = float64(len(rows)) / share
		return rows, err
	}
	share := min(float64(wanted)/max(tableRows, 1), 1)
	rows, err := read(share, r.filters)
	if err == nil && (len(rows) < keptRows/thrift || (isNarrow && order != "random()")) {
		rows, err = read(1, r.filters)
	}
	if len(rows) == 0 {
		rows, err = read(share, nil)
	}
	for _, row := range rows {
		values := make([]*string, len(s.keys))
		for i := range values {
			if row[2*i+1] != "t" {
				values[i] = &row[2*i]
			}
		}
		s.rows = append(s.rows, values)
	}
	if r.hasUse(asLowerBound) {
		slices.Reverse(s.rows)
	}
	return s, err
}

func (b binding) isBound() bool { return b.use == asLowerBound || b.use == asUpperBound }

// denseRange returns the bounds of the only key if its values are nearly all integers between them, each once.
func (s *sample) denseRange() (low, high int64, ok bool) {
	seen := map[int64]bool{}
	for i, row := range s.rows {
		v, err := strconv.ParseInt(*row[0], 10, 64)
		if err != nil || seen[v] {
			return 0, 0, false
		}
		if seen[v] = true; i == 0 {
			low, high = v, v
		}
		low, high = min(low, v), max(high, v)
	}
	return low, high, low >= 0 && float64(high-low) <= 1.1*s.tableRows
}

// A chooser makes the rows of \sample for a reference.
type chooser struct {
	*sample
	*reference
	a *analysis
	// width is the number of sampled rows in a range.
	width int
}

// choose returns rows with the SQL of a value for each binding.
func (a *analysis) choose(r *reference, s *sample) (rows [][]string) {
	c, share := &chooser{sample: s, reference: r, a: a}, rangeShare
	if !a.hasLimit && !a.aggregates && !c.hasUse(asValue) {
		share = a.rowsPerCall / max(s.tableRows, 1)
	}
	c.width = int(min(math.Ceil(share*math.Exp(a.growth)*float64(len(s.rows))), float64(len(s.rows)-1)))
	starts, bytes := c.starts(), 0
	rand.New(rand.NewPCG(1, 1)).Shuffle(len(starts), func(i, j int) { starts[i], starts[j] = starts[j], starts[i] })
	// Lists that do not wrap around lock their rows in one order.
	longest := slices.MaxFunc(r.bindings, func(x, y binding) int { return x.offset - y.offset }).offset
	for n := 0; n < min(max(len(starts)-longest, 1), keptRows/s.thrift) && bytes < keptBytes/s.thrift; n++ {
		var row []string
		for _, b := range r.bindings {
			row = append(row, c.valueOf(b, starts, n))
			bytes += len(row[len(row)-1])
		}
		rows = append(rows, row)
	}
	return rows
}

func (r *reference) hasUse(u use) bool {
	return slices.ContainsFunc(r.bindings, func(b binding) bool { return b.use == u })
}

// starts returns the positions of the rows that may give values.
func (c *chooser) starts() (list []int) {
	from, to := 0, len(c.rows)
	// A single bound usually selects the newest or the oldest rows, unless it begins a page or narrows a search by another key.
	switch hasLower, hasUpper, isAlone := c.hasUse(asLowerBound), c.hasUse(asUpperBound), !c.a.hasLimit && !c.hasUse(asValue); {
	case hasLower && hasUpper && !c.hasUse(asValue):
		to -= c.width
	case hasLower && isAlone:
		from, to = max(to-1-3*c.width/2, 0), to-c.width/2
	case hasUpper && isAlone:
		from, to = c.width/2, min(1+3*c.width/2, to)
	}
	var searched []int
	for i, key := range c.keys {
		if slices.ContainsFunc(c.bindings, func(b binding) bool { return b.key == key && b.use != asStored }) {
			searched = append(searched, i)
		}
	}
	counts, texts := map[string]int{}, make([]string, len(c.rows))
	for i := from; i < to; i++ {
		for _, key := range searched {
			texts[i] += *c.rows[i][key] + "\x00"
		}
		counts[texts[i]]++
		if counts[texts[i]] == 1 || len(searched) == 0 { // an application asks for a rare state as often as for a common one
			list = append(list, i)
		}
	}
	if c.a.rowsPerValue > 0 {
		distance := func(i int) float64 {
			return math.Abs(math.Log2(float64(counts[texts[i]]) * c.tableRows / float64(len(c.rows)) / c.a.rowsPerValue))
		}
		least := distance(slices.MinFunc(list, func(i, j int) int { return cmp.Compare(distance(i), distance(j)) }))
		return slices.DeleteFunc(list, func(i int) bool { return distance(i) >= least+1 })
	}
	// A value with far more rows than the statement returns is not one that it has asked for.
	const implausible = 20
	plausible := slices.DeleteFunc(slices.Clone(list), func(i int) bool {
		n := counts[texts[i]]
		return n > implausible && float64(n)*c.tableRows/float64(len(c.rows)) > implausible*max(c.a.rowsPerCall, 1)
	})
	if len(plausible) > 0 && !c.isWritten && !c.a.hasLimit && !c.a.aggregates {
		return plausible
	}
	return list
}

var (
	patternEscapes = strings.NewReplacer(`\`, `\\`, "%", `\%`, "_", `\_`)
	elementEscapes = strings.NewReplacer(`\`, `\\`, `"`, `\"`)
	word           = regexp.MustCompile(`\pL{4,}`)
)

// valueOf returns the value of a binding for the nth of some rows.
func (c *chooser) valueOf(b binding, starts []int, n int) string {
	at := func(offset int) int { return starts[(n+offset)%len(starts)] }
	key, row := slices.Index(c.keys, b.key), at(b.offset)
	switch {
	case b.use == asUpperBound && (c.hasUse(asLowerBound) || c.hasUse(asValue)):
		row = min(row+c.width, len(c.rows)-1)
	case b.use == asLowerBound && c.hasUse(asValue):
		row = max(row-c.width, 0)
	case b.isNegated && c.a.rowsPerCall >= 0.5: // its own value would exclude the row
		row = at(b.offset + 1)
	}
	if c.rows[row][key] == nil {
		return "null"
	}
	text := *c.rows[row][key]
	piece := func(from int) string {
		runes := []rune(text)
		if c.a.trimmed > 0 {
			return patternEscapes.Replace(string(runes[:max(len(runes)+1-c.a.trimmed, 0)]))
		}
		return patternEscapes.Replace(string(runes[min(from, len(runes)):min(from+pieceRunes, len(runes))]))
	}
	switch b.use {
	case asLowerBound, asUpperBound:
		if c.a.isOpen {
			text = c.outerBound(b, text)
		}
	case asArray:
		var elements []string
		for i := range c.a.listLength(c.a.rowsPerCall) {
			elements = append(elements, `"`+elementEscapes.Replace(*c.rows[at(i)][key])+`"`)
		}
		text = "{" + strings.Join(elements, ",") + "}"
	case asPrefix, asInfix:
		if (b.use == asPrefix) != c.a.flipsPattern {
			text = piece(0) + "%"
		} else {
			text = "%" + piece(max(len([]rune(text))-pieceRunes, 0)/2) + "%"
		}
	case asPiece:
		text = piece(0)
	case asKeyword:
		text = word.FindString(text)
	}
	return literal(text)
}

// outerBound returns a bound that a value meets even if the comparison is strict.
func (c *chooser) outerBound(b binding, value string) string {
	step, endless := 1.0, "infinity"
	if b.use == asLowerBound {
		step, endless = -1, "-infinity"
	}
	if c.categoryOf(b.key) == "D" {
		return endless
	}
	if number, err := strconv.ParseFloat(value, 64); err == nil {
		return strconv.FormatFloat(number+step, 'f', -1, 64)
	}
	return value
}

func literal(text string) string {
	return sqlrows.Literal(strings.Map(func(r rune) rune { // a line of a script must not break
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, text))
}
