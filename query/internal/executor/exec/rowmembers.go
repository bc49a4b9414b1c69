package exec

import (
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/value"
)

// rowMembers answers (a, b) IN a set of rows. The result is true if a member is equal, and otherwise null if a member is equal in all the
// columns where neither has a null.
//
// Nulls need no scan. A row with nulls is searched in a projection of the members to its other columns. It is searched once for each pattern
// of nulls among these members, with its own values replaced by nulls in that pattern.
type rowMembers struct {
	all *projectedMembers
	// projections are made when a row first needs them. Their keys are the patterns of such rows.
	projections map[nullPattern]*projectedMembers
	found       []bool // by row of a batch
}

// maxProjections is how many projections rowMembers keeps: all that rows of 5 columns can need. Further ones are made for each batch.
const maxProjections = 30

// A nullPattern has a byte for each column of a row, which is 1 for a null and otherwise 0.
type nullPattern string

// appendPattern appends the nullPattern of a row.
func appendPattern(to []byte, columns []*batch.Vector, row int32) []byte {
	for _, v := range columns {
		to = append(to, 0)
		if v.Null(int(row)) {
			to[len(to)-1] = 1
		}
	}
	return to
}

// withoutNulls returns the elements of a list for the columns that are not null in a pattern.
func withoutNulls[T any](list []T, pattern nullPattern) (kept []T) {
	for i, element := range list {
		if pattern[i] == 0 {
			kept = append(kept, element)
		}
	}
	return kept
}

// projectedMembers are the distinct members in some of their columns.
type projectedMembers struct {
	keys *keySet
	// patterns are those of the members that have a null. memory is reserved for them.
	patterns map[nullPattern]bool
	memory   reservation
}

func newRowMembers(r *run, kinds []value.Kind) *rowMembers {
	return &rowMembers{all: newProjectedMembers(r, kinds)}
}

func newProjectedMembers(r *run, kinds []value.Kind) *projectedMembers {
	return &projectedMembers{keys: newKeySet(r, kinds), patterns: map[nullPattern]bool{}, memory: reservation{r: r}}
}

func (p *projectedMembers) add(columns []*batch.Vector, rows []int32) error {
	const entryBytes = 40
	if complete := nonNull(rows, columns...); len(complete) < len(rows) {
		var pattern []byte
		for _, i := range exclude(rows, complete) {
			pattern = appendPattern(pattern[:0], columns, i)
			if !p.patterns[nullPattern(pattern)] { // an assignment would allocate the key
				p.patterns[nullPattern(pattern)] = true
			}
		}
		p.memory.setReserved(int64(len(p.patterns) * (len(columns) + entryBytes)))
	}
	return p.keys.add(columns, rows)
}

// findWithNulls marks the rows, which have no null, that equal a member with nulls in its other columns.
func (p *projectedMembers) findWithNulls(columns []*batch.Vector, rows []int32, found []bool) error {
	if len(p.patterns) == 0 {
		return nil
	}
	rows = slices.Clone(rows)
	masked := make([]*batch.Vector, len(columns))
	for pattern := range p.patterns {
		if rows = slices.DeleteFunc(rows, func(i int32) bool { return found[i] }); len(rows) == 0 {
			break
		}
		for i, v := range columns {
			masked[i] = v
			if pattern[i] == 1 {
				masked[i] = new(v.Slice(0, v.Len()))
				masked[i].Nulls = slices.Repeat([]bool{true}, v.Len())
			}
		}
		if err := p.keys.find(masked, rows, found); err != nil {
			return err
		}
		if err := p.keys.r.ctx.Err(); err != nil {
			return err
		}
	}
	return nil
}

// anyEqual sets the results that are true or null. There must be a member.
func (m *rowMembers) anyEqual(operands []*batch.Vector, rows []int32, out *batch.Vector) error {
	m.found = append(m.found[:0], make([]bool, out.Len())...)
	complete := nonNull(rows, operands...)
	if err := m.all.keys.find(operands, complete, m.found); err != nil {
		return err
	}
	for _, i := range complete {
		if m.found[i] {
			out.Ints[i] = 1
		}
	}
	if len(complete) == len(rows) && len(m.all.patterns) == 0 {
		return nil
	}
	if err := m.all.findWithNulls(operands, complete, m.found); err != nil {
		return err
	}
	byPattern := map[nullPattern][]int32{}
	var pattern []byte
	for _, i := range exclude(rows, complete) {
		pattern = appendPattern(pattern[:0], operands, i)
		byPattern[nullPattern(pattern)] = append(byPattern[nullPattern(pattern)], i)
	}
	for pattern, rows := range byPattern {
		if err := m.findIncomplete(pattern, operands, rows); err != nil {
			return err
		}
	}
	for _, i := range rows {
		if m.found[i] && out.Ints[i] == 0 {
			out.SetNull(int(i))
		}
	}
	return nil
}

// findIncomplete marks the rows, which have one pattern of nulls, that are not unequal to all members.
func (m *rowMembers) findIncomplete(pattern nullPattern, operands []*batch.Vector, rows []int32) error {
	if !strings.Contains(string(pattern), "\x00") {
		for _, i := range rows {
			m.found[i] = true
		}
		return nil
	}
	p, err := m.projection(pattern)
	if err != nil {
		return err
	}
	if m.projections[pattern] == nil {
		defer p.keys.setReserved(0)
		defer p.memory.setReserved(0)
	}
	columns := withoutNulls(operands, pattern)
	if err := p.keys.find(columns, rows, m.found); err != nil {
		return err
	}
	return p.findWithNulls(columns, rows, m.found)
}

// projection returns the members in the columns that are not null in a pattern.
func (m *rowMembers) projection(pattern nullPattern) (*projectedMembers, error) {
	if p := m.projections[pattern]; p != nil {
		return p, nil
	}
	all := m.all.keys
	p := newProjectedMembers(all.r, withoutNulls(all.layout.kinds, pattern))
	if err := all.each(func(columns []*batch.Vector, rows []int32) error { return p.add(withoutNulls(columns, pattern), rows) }); err != nil {
		return nil, err
	}
	if m.projections == nil {
		m.projections = map[nullPattern]*projectedMembers{}
	}
	if len(m.projections) < maxProjections {
		m.projections[pattern] = p
	}
	return p, p.keys.finish()
}
