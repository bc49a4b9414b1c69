package inheritance

import (
	"cmp"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/value"
)

// A Family is a parent as one statement sees it, with the tables whose rows the statement can meet.
type Family struct {
	Parent *catalog.Table
	// Table has the columns of Parent, and then hidden ones: the OID of a row's table, and room for the columns that only members have.
	// So a row of it holds a whole row of any member.
	Table   *catalog.Table
	Members []*Member
	byOID   map[int64]*Member
}

// A Member is a table that stores rows of a family.
type Member struct {
	Table *catalog.Table
	OID   value.Value
	// Places has the column of Family.Table for each of its own. It is -1 for an own column of a result of Family.MemberFor.
	Places []int
	family *Family
}

// NewFamily returns the family of a parent with some members. oid is the column for their OIDs.
func NewFamily(parent *catalog.Table, members []*catalog.Table, oid catalog.Column) *Family {
	f := &Family{Parent: parent, Table: parent.Copy(), byOID: map[int64]*Member{}}
	f.Table.Columns, f.Table.Indexes = append(f.Table.Columns, oid), nil
	for _, t := range members {
		m := f.MemberFor(t)
		for i, place := range m.Places {
			if place < 0 {
				m.Places[i] = f.spareColumn(t.Columns[i].Type, m.Places)
			}
		}
		f.Members = append(f.Members, m)
		f.byOID[m.OID.Int()] = m
	}
	return f
}

// spareColumn returns a hidden column of a type that is not taken. Members share these, so the width does not grow with their number.
func (f *Family) spareColumn(t value.Type, taken []int) int {
	for i := f.OIDColumn() + 1; i < len(f.Table.Columns); i++ {
		if f.Table.Columns[i].Type == t && !slices.Contains(taken, i) {
			return i
		}
	}
	f.Table.Columns = append(f.Table.Columns, catalog.Column{Type: t, Hidden: true, WasKey: true})
	return len(f.Table.Columns) - 1
}

// OIDColumn returns the position of the OID in f.Table.
func (f *Family) OIDColumn() int { return len(f.Parent.Columns) }

// MemberOf returns the member from which a row was read.
func (f *Family) MemberOf(row []value.Value) *Member { return f.byOID[row[f.OIDColumn()].Int()] }

// MemberFor returns a table as a member, also if the statement only inserts into it.
func (f *Family) MemberFor(t *catalog.Table) *Member {
	oid := int64(catalog.FirstOID + cmp.Or(t.Number, t.ID)*catalog.OIDsPerObject)
	if m := f.byOID[oid]; m != nil {
		return m
	}
	m := &Member{Table: t, OID: value.NewInt(value.Int8, oid), family: f}
	for _, c := range t.Columns {
		m.Places = append(m.Places, slices.IndexFunc(f.Parent.Columns, func(o catalog.Column) bool { return !c.Hidden && !o.Hidden && o.Name == c.Name }))
	}
	return m
}

// Own returns a row of the family as one of the member, nil for nil. Columns without a place come from base, unless that is nil.
func (m *Member) Own(row, base []value.Value) []value.Value {
	if row == nil {
		return nil
	}
	own := make([]value.Value, len(m.Places))
	copy(own, base)
	for i, place := range m.Places {
		if place >= 0 {
			own[i] = row[place]
		}
	}
	return own
}

// Shared is the inverse of Own.
func (m *Member) Shared(own []value.Value) []value.Value {
	row := make([]value.Value, len(m.family.Table.Columns))
	row[m.family.OIDColumn()] = m.OID
	for i, place := range m.Places {
		if place >= 0 {
			row[place] = own[i]
		}
	}
	return row
}
