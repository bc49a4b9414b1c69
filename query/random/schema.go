package random

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/query/value"
)

// A column is a column of a generated table.
type column struct {
	name, typ string
	kind      value.Kind
	// padded marks a text column whose values end in blanks. Whether these count depends on the type, so such
	// columns are only compared with one another.
	padded bool
}

// A table is a generated table with its rows as literals.
type table struct {
	name         string
	columns      []column
	key          []int // nil without a primary key
	distribution string
	unique       []int   // columns of a unique constraint, nil without one
	indexes      [][]int // columns of the secondary indexes
	rows         [][]string
	children     []child
}

// A Schema is a set of generated tables with their rows.
type Schema struct {
	tables []table
	// large says that the first table has more rows than the executor processes in one batch.
	large bool
	// edge says that values are at the limits of their types.
	edge bool
	// inherited says that tables may have children.
	inherited bool
	// logsCalls says that statements call the function note: see Calls.
	logsCalls bool
}

var tableNames = []string{"p", "q", "r", "s"}

// kinds are the kinds of columns, weighted by repetition.
var kinds = []value.Kind{
	value.Int2, value.Int4, value.Int4, value.Int8, value.Numeric, value.Float8, value.Text, value.Text, value.Bool, value.Date, value.Timestamp, value.TimestampTZ, value.UUID,
}

// newSchema generates two to four tables with few small values, so that many are equal and nothing overflows.
// One in twelve schemas has a large table.
func newSchema(r *rand.Rand) *Schema {
	s := &Schema{large: r.IntN(12) == 0}
	for i := range 2 + r.IntN(3) {
		t := table{name: tableNames[i]}
		for j := range 2 + r.IntN(5) {
			t.columns = append(t.columns, newColumn(r, string(rune('a'+j)), kinds[r.IntN(len(kinds))]))
		}
		plain := len(t.columns)
		if r.IntN(3) > 0 {
			typ := pick(r, []string{"char(4)", "char(6)", "varchar(5)", "varchar", "text"})
			t.columns = append(t.columns, column{name: "w", typ: typ, kind: value.Text, padded: true})
		}
		randomColumns := func() []int {
			list := r.Perm(plain)[:1+r.IntN(2)]
			for _, k := range list {
				t.columns[k].typ = typeNames[t.columns[k].kind] // without a precision, which could round two values to the same
			}
			return list
		}
		rows := []int{0, 2, 5, 7, 8, 9, 9}[r.IntN(7)]
		if s.large && i == 0 {
			rows = 1000 + r.IntN(2000)
			t.columns = append(t.columns, column{name: "n", typ: "int", kind: value.Int4})
			t.key = []int{len(t.columns) - 1}
		} else if r.IntN(4) > 0 {
			t.key = randomColumns()
		}
		if t.key != nil {
			t.distribution = randomDistribution(r, &t)
		}
		if r.IntN(5) == 0 && rows < 10 {
			t.unique = randomColumns()
		}
		for range r.IntN(3) {
			t.indexes = append(t.indexes, r.Perm(plain)[:1+r.IntN(2)])
		}
		t.insertRandomRows(r, rows, false)
		s.tables = append(s.tables, t)
	}
	return s
}

// newEdgeSchema generates one table with a column of each kind and values at the limits of their types, to test
// expressions.
func newEdgeSchema(r *rand.Rand) *Schema {
	t := table{name: tableNames[0]}
	for i, k := range []value.Kind{value.Int2, value.Int4, value.Int8, value.Numeric, value.Float8, value.Text, value.Bool, value.Date, value.Timestamp, value.TimestampTZ, value.UUID} {
		t.columns = append(t.columns, newColumn(r, string(rune('a'+i)), k))
	}
	t.insertRandomRows(r, 4, true)
	return &Schema{tables: []table{t}, edge: true}
}

// newColumn returns a column of kind k, sometimes with a random length or precision.
func newColumn(r *rand.Rand, name string, k value.Kind) column {
	c := column{name: name, typ: typeNames[k], kind: k}
	switch {
	case k == value.Numeric && r.IntN(3) > 0:
		scale := r.IntN(4)
		c.typ = fmt.Sprintf("numeric(%d,%d)", scale+3+r.IntN(8), scale)
	case k == value.Text && r.IntN(4) == 0:
		c.typ = fmt.Sprintf("varchar(%d)", 10+r.IntN(5))
	}
	return c
}

// randomDistribution returns a random SHARD BY clause for a table with a primary key, or "" for the default.
func randomDistribution(r *rand.Rand, t *table) string {
	switch r.IntN(5) {
	case 0:
		return " shard by range"
	case 1:
		return " shard by reference"
	case 2:
		return fmt.Sprintf(" shard by hash (%s) buckets %d", t.columns[t.key[r.IntN(len(t.key))]].name, 1+r.IntN(4))
	}
	return ""
}

// insertRandomRows appends up to rows random rows to t: it drops those that violate a constraint. With more than 10 rows,
// the last column must be the integer key of a large table, and gets the row number.
func (t *table) insertRandomRows(r *rand.Rand, rows int, edge bool) {
	seen := map[string]bool{}
	for n := range rows {
		row := make([]string, len(t.columns))
		for i, c := range t.columns {
			if row[i] = literal(r, c.kind, edge); c.padded {
				row[i] = "'" + pick(r, []string{"a", "b", "ab", ""}) + pick(r, []string{"", " ", "  "}) + "'"
			}
			if r.IntN(7) == 0 && !slices.Contains(t.key, i) {
				row[i] = "null"
			}
		}
		if rows > 10 { // the last column is a unique number
			row[len(row)-1] = strconv.Itoa(n)
		}
		key, unique := "key", "unique"
		for _, i := range t.key {
			key += " " + row[i]
		}
		for _, i := range t.unique {
			if unique += " " + row[i]; row[i] == "null" { // nulls are distinct in a unique constraint
				unique += strconv.Itoa(n)
			}
		}
		if t.key != nil && seen[key] || t.unique != nil && seen[unique] {
			continue
		}
		seen[key], seen[unique] = true, true
		t.rows = append(t.rows, row)
	}
}

var (
	texts      = []string{"", "a", "b", "ab", "ba", "abc", "a b", "B", "a%", "b_"}
	edgeTexts  = []string{"", " ", "a", "12", "-3.5", " 7 ", "true", "2000-02-29", "a\\b", "%", "it''s", "x|y, z", "\u65e5\u672c", "ab  "}
	uuids      = []string{"00000000-0000-0000-0000-000000000001", "00000000-0000-0000-0000-000000000002", "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11", "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a00"}
	edgeUUIDs  = []string{"00000000-0000-0000-0000-000000000000", "ffffffff-ffff-ffff-ffff-ffffffffffff", "{A0EEBC99-9C0B-4EF8-BB6D-6BB9BD380A11}", "a0eebc999c0b4ef8bb6d6bb9bd380a11"}
	days       = []string{"2000-01-01", "2000-01-02", "2000-02-29", "1999-12-31", "2001-03-01"}
	edgeDays   = []string{"1600-01-01", "2400-12-31", "1900-02-28", "2000-02-29", "1970-01-01", "1969-12-31"}
	times      = []string{" 00:00:00", " 00:00:00", " 12:30:00", " 23:59:59.5"}
	edgeTimes  = []string{" 00:00:00", " 00:00:00.000001", " 23:59:59.999999"}
	edgeInts   = map[value.Kind]int64{value.Int2: 1<<15 - 1, value.Int4: 1<<31 - 1, value.Int8: 1<<63 - 1}
	edgeFloats = []string{"0", "1e300", "'-1e-300'", "1e15", "123456789012345678", "0.1", "-0.5", "2.5", "1e-5", "'infinity'", "'-infinity'", "'nan'"}
)

// literal returns a random value of kind k as a literal whose type is inferred in an INSERT. With edge it often
// chooses values at the limits of the type.
func literal(r *rand.Rand, k value.Kind, edge bool) string {
	pick := func(tame, strange []string) string {
		if edge && r.IntN(3) > 0 {
			tame = strange
		}
		return tame[r.IntN(len(tame))]
	}
	switch k {
	case value.Int2, value.Int4, value.Int8:
		if edge && r.IntN(3) == 0 {
			return strconv.FormatInt([]int64{edgeInts[k], -edgeInts[k], edgeInts[k]/2 + 1, edgeInts[k] - 1}[r.IntN(4)], 10)
		}
		return strconv.Itoa(r.IntN(9) - 2)
	case value.Numeric:
		return []string{"0", "1", "2", "1.5", "2.25", "-1.5", "0.125", "-3", "99.5"}[r.IntN(9)]
	case value.Float8:
		return pick([]string{"0", "1", "2", "1.5", "2.25", "-1.5", "0.125", "-3"}, edgeFloats)
	case value.Bool:
		return strconv.FormatBool(r.IntN(2) == 0)
	case value.Text:
		return "'" + pick(texts, edgeTexts) + "'"
	case value.UUID:
		return "'" + pick(uuids, edgeUUIDs) + "'"
	case value.Date:
		return "'" + pick(days, edgeDays) + "'"
	}
	return "'" + pick(days, edgeDays) + pick(times, edgeTimes) + "'"
}

// typedLiteral returns a random value of kind k as a literal whose type is explicit. edge is as for literal.
func typedLiteral(r *rand.Rand, k value.Kind, edge bool) string {
	if k == value.Interval {
		return "interval '" + []string{"1 day", "1 month", "90 minutes", "-2 days", "1 year 3 days"}[r.IntN(5)] + "'"
	}
	text := literal(r, k, edge)
	switch {
	case k == value.Int4 && text[0] != '-', k == value.Bool, k == value.Text && r.IntN(3) > 0:
		return text
	case k == value.Numeric && strings.Contains(text, ".") && text[0] != '-':
		return text
	case k == value.TimestampTZ:
		return typeNames[k] + " " + text[:len(text)-1] + pick(r, []string{"", "+00", "+02", "-05:30"}) + "'"
	case k == value.Date || k == value.Timestamp:
		return typeNames[k] + " " + text
	}
	return "(" + text + ")::" + typeNames[k]
}

// Script returns the statements that create the tables and insert their rows.
func (s *Schema) Script() (list []string) {
	for i := range s.tables {
		t := &s.tables[i]
		parts := make([]string, len(t.columns))
		for j, c := range t.columns {
			parts[j] = c.name + " " + c.typ
		}
		constraint := func(what string, columns []int) {
			if columns != nil {
				of := make([]string, len(columns))
				for j, k := range columns {
					of[j] = t.columns[k].name
				}
				parts = append(parts, what+" ("+strings.Join(of, ", ")+")")
			}
		}
		constraint("primary key", t.key)
		constraint("unique", t.unique)
		list = append(list, "create table "+t.name+" ("+strings.Join(parts, ", ")+")"+t.distribution)
		for _, x := range t.indexes {
			of := make([]string, len(x))
			for j, k := range x {
				of[j] = t.columns[k].name
			}
			list = append(list, "create index on "+t.name+" ("+strings.Join(of, ", ")+")")
		}
		list = slices.Concat(list, insertScript(t.name, t.rows), t.childScript())
	}
	if s.logsCalls {
		list = append(append(list, logScript()...), "analyze") // or PostgreSQL may take a join for too large to hash its rows
	}
	return list
}

// insertScript returns the statement that inserts rows into a table, or none without rows.
func insertScript(table string, rows [][]string) []string {
	if len(rows) == 0 {
		return nil
	}
	values := make([]string, len(rows))
	for i, r := range rows {
		values[i] = "(" + strings.Join(r, ", ") + ")"
	}
	return []string{"insert into " + table + " values " + strings.Join(values, ", ")}
}

// names returns the names of the tables.
func (s *Schema) names() (list []string) {
	for i := range s.tables {
		list = append(list, s.tables[i].name)
	}
	return list
}

// eachReduction calls yield for each schema with a table, a child, a constraint, some rows or a column removed. It stops
// when yield returns false.
func (s *Schema) eachReduction(yield func(*Schema) bool) {
	with := func(i int, t ...table) bool {
		return yield(&Schema{tables: slices.Concat(s.tables[:i], t, s.tables[i+1:]), edge: s.edge, inherited: s.inherited, logsCalls: s.logsCalls})
	}
	for i, t := range s.tables {
		if !with(i) || !t.eachChildReduction(func(less table) bool { return with(i, less) }) {
			return
		}
		for _, plain := range []table{{}, {key: t.key, unique: t.unique, distribution: t.distribution}, {key: t.key, unique: t.unique, indexes: t.indexes}, {key: t.key, distribution: t.distribution, indexes: t.indexes}} {
			plain.name, plain.columns, plain.rows, plain.children = t.name, t.columns, t.rows, t.children
			if (plain.distribution != t.distribution || len(plain.key) != len(t.key) || len(plain.unique) != len(t.unique) || len(plain.indexes) != len(t.indexes)) && !with(i, plain) {
				return
			}
		}
		for n := (len(t.rows) + 1) / 2; n > 0; n /= 2 {
			for j := 0; j < len(t.rows); j += n {
				c := t
				c.rows = slices.Delete(slices.Clone(t.rows), j, min(j+n, len(t.rows)))
				if !with(i, c) {
					return
				}
			}
		}
		for j := range t.columns {
			if len(t.columns) == 1 || t.key != nil || t.unique != nil || t.indexes != nil || len(t.children) > 0 {
				break
			}
			c := t
			c.columns = slices.Delete(slices.Clone(t.columns), j, j+1)
			c.rows = make([][]string, len(t.rows))
			for k, r := range t.rows {
				c.rows[k] = slices.Delete(slices.Clone(r), j, j+1)
			}
			if !with(i, c) {
				return
			}
		}
	}
}
