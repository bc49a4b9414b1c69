package binder

import (
	"cmp"
	"context"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/inheritance"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/value"
)

// A statement on a partitioned or inherited table is bound twice. Without an Environment it scans the table of an inheritance.Family, which
// no plan can run. That result has the types and the conditions, by which the session chooses the members. With these the scan becomes
// their UNION ALL.

// An Environment has what binding depends on besides the schema. Only statements on some tables need one.
type Environment struct {
	// Members are the tables to read for a parent, by its ID. A parent that is missing has all. If the map is nil, no parent is expanded.
	Members map[uint32][]*catalog.Table
	// Inserted is the partition that gets all rows of an INSERT, nil if that is unknown.
	Inserted *catalog.Table
	// Security may be nil.
	Security *Security
	// IsWithQuery is true if the statement is a query of another statement's WITH clause, whose other parts get its rows.
	IsWithQuery bool
}

type environmentKey struct{}

// WithEnvironment returns a context in which statements are bound for env.
func WithEnvironment(ctx context.Context, env Environment) context.Context {
	return context.WithValue(ctx, environmentKey{}, env)
}

// EnvironmentOf returns the Environment of a context, which may be nil.
func EnvironmentOf(ctx context.Context) (env Environment) {
	if ctx != nil {
		env, _ = ctx.Value(environmentKey{}).(Environment)
	}
	return env
}

// newFamily returns the family of a parent, and adds its members to the statement's tables.
func (b *binder) newFamily(t *catalog.Table, members []*catalog.Table) *inheritance.Family {
	for _, m := range members {
		if !slices.Contains(b.tables, m) {
			b.tables = append(b.tables, m)
		}
	}
	return inheritance.NewFamily(t, members, catalog.Column{Name: tableOID, Type: mustType("oid"), Hidden: true})
}

// familyToRead returns the family whose rows r, a name of t, shows. It is nil if these are just the rows of t.
func (b *binder) familyToRead(t *catalog.Table, r *pgquery.RangeVar) *inheritance.Family {
	if !t.IsParent() || !r.Inh {
		return nil
	}
	chosen := EnvironmentOf(b.ctx).Members
	members, ok := chosen[t.ID]
	if !ok && chosen != nil {
		members = inheritance.Storing(b.schema, t)
	}
	return b.newFamily(t, members)
}

// familyToFill returns the family of the table of an INSERT, nil if the table stores the rows itself.
func (b *binder) familyToFill(t *catalog.Table) *inheritance.Family {
	if !t.IsPartitioned() {
		return nil
	}
	if only := EnvironmentOf(b.ctx).Inserted; only != nil {
		return b.newFamily(t, []*catalog.Table{only})
	}
	return b.newFamily(t, nil)
}

// shapeOf returns the table that describes the rows of t in a plan. f is its family, and may be nil.
func shapeOf(t *catalog.Table, f *inheritance.Family) *catalog.Table {
	if f == nil {
		return t
	}
	return f.Table
}

// newColumn returns column i of a table with a new ID.
func (b *binder) newColumn(t *catalog.Table, i int) namedColumn {
	c := &t.Columns[i]
	if c.Hidden && c.Name == tableOID {
		return namedColumn{name: c.Name, id: b.newID(), typ: c.Type, hidden: true, system: true}
	}
	return namedColumn{name: c.Name, id: b.newID(), typ: b.columnType(c), hidden: c.Hidden, from: system.PlaceOf(t, i)}
}

// scanRows returns the rows of a table, or of its family unless that is nil.
func (b *binder) scanRows(t *catalog.Table, f *inheritance.Family) (plan.Rel, []namedColumn) {
	t = shapeOf(t, f)
	row, ids := make([]namedColumn, len(t.Columns)), make([]plan.ID, len(t.Columns))
	for i := range row {
		row[i] = b.newColumn(t, i)
		ids[i] = row[i].id
	}
	if f == nil || EnvironmentOf(b.ctx).Members == nil {
		return &plan.Scan{Table: t, Columns: ids}, row
	}
	return b.unionOf(f, f.Members, ids), row
}

// unionOf returns the rows of some members as the columns ids. The tree is balanced, so a batch passes few operators.
func (b *binder) unionOf(f *inheritance.Family, members []*inheritance.Member, ids []plan.ID) plan.Rel {
	switch len(members) {
	case 0:
		empty := &plan.Values{Columns: ids}
		for _, c := range f.Table.Columns {
			empty.Types = append(empty.Types, c.Type)
		}
		return empty
	case 1:
		m := members[0]
		p := &plan.Project{Input: &plan.Scan{Table: m.Table, Columns: inMemberOrder(m, ids)}}
		for i, id := range ids {
			p.Columns = append(p.Columns, plan.Computed{ID: id, Expr: cmp.Or(absentColumn(f, m, i), plan.ColumnRef(id, f.Table.Columns[i].Type))})
		}
		return p
	}
	side := func(members []*inheritance.Member) plan.Rel {
		own := make([]plan.ID, len(ids))
		for i := range own {
			own[i] = b.newID()
		}
		return b.unionOf(f, members, own)
	}
	half := len(members) / 2
	return &plan.Set{Kind: plan.Union, Left: side(members[:half]), Right: side(members[half:]), Columns: ids}
}

// absentColumn returns the constant for a column of a family that a member does not store, and nil for the others.
func absentColumn(f *inheritance.Family, m *inheritance.Member, column int) *plan.Expr {
	if slices.Contains(m.Places, column) {
		return nil
	}
	e := orNull(nil, &f.Table.Columns[column])
	if column == f.OIDColumn() {
		e.Value = m.OID
	}
	return e
}

// inMemberOrder returns what a list has for each column of a family, for the columns of a member. It returns nil for nil.
func inMemberOrder[T any](m *inheritance.Member, list []T) (own []T) {
	for i := 0; list != nil && i < len(m.Places); i++ {
		own = append(own, list[m.Places[i]])
	}
	return own
}

// asFamilyRow returns the row of a member as one of the changed family. It passes the columns that the member lacks to define.
func (b *binder) asFamilyRow(m *inheritance.Member, own []namedColumn, define func(plan.Computed)) (row []namedColumn) {
	for i := range b.family.Table.Columns {
		c := b.newColumn(b.family.Table, i)
		if e := absentColumn(b.family, m, i); e != nil {
			define(plan.Computed{ID: c.id, Expr: e})
		} else {
			c.id = own[slices.Index(m.Places, i)].id
		}
		row = append(row, c)
	}
	return row
}

// soleMember returns the member that a change of a family can write as if the statement had named it, nil if its rows must be routed.
func (b *binder) soleMember(e catalog.Event) *inheritance.Member {
	if b.family == nil || len(b.family.Members) != 1 {
		return nil
	}
	m := b.family.Members[0]
	seesStatement := func(g catalog.Trigger) bool { return !g.EachRow || g.OldTable+g.NewTable != "" }
	if m.Table != b.family.Parent && slices.ContainsFunc(slices.Concat(b.family.Parent.Triggers, m.Table.Triggers), seesStatement) {
		return nil
	}
	if e == catalog.Update && !b.upserts && MayLeaveBounds(b.schema, m.Table, m.Table.ColumnsOf(b.family.Parent, b.assigned)) {
		return nil
	}
	return m
}

// MayLeaveBounds reports whether an UPDATE of some columns can make a row one of another partition.
func MayLeaveBounds(schema *catalog.Schema, t *catalog.Table, sets []int) bool {
	return t.IsPartition() && (len(t.TriggersFor(catalog.Update, true, true, sets)) > 0 ||
		slices.ContainsFunc(inheritance.BoundColumns(schema, t), func(i int) bool { return slices.Contains(sets, i) }))
}

// RoutedFamily returns the family over whose members the session must distribute the rows of a change, nil if c.Table stores them.
func RoutedFamily(c *Change) *inheritance.Family {
	if c == nil || c.family == nil || c.Table != c.family.Table {
		return nil
	}
	return c.family
}

// NamesFamily reports whether the statement of a change names a table with partitions or children.
func NamesFamily(c *Change) bool { return c.family != nil }

// CopyChange returns the change that a COPY into t makes, which has no plan.
func CopyChange(t *catalog.Table) Change {
	f := new(binder).familyToFill(t)
	return Change{Table: shapeOf(t, f), New: true, Once: true, Rows: rowsOf(shapeOf(t, f)), family: f}
}

// rowsOf returns a query without a plan, which describes the rows of a table.
func rowsOf(t *catalog.Table) *plan.Query {
	q := &plan.Query{Columns: make([]plan.Output, len(t.Columns))}
	for i := range t.Columns {
		q.Columns[i].Type = t.Columns[i].Type
	}
	return q
}

// MemberChange returns the part of a routed change that does one thing to one member. Its rows have only the versions.
func MemberChange(c *Change, t *catalog.Table, e catalog.Event) (own *Change, err error) {
	own = &Change{Table: t, Old: e != catalog.Insert, New: e != catalog.Delete, Once: true, Rows: rowsOf(t), Cursor: c.Cursor}
	if e == catalog.Update {
		own.Rows.Columns = slices.Repeat(own.Rows.Columns, 2)
		own.Sets, err = (&binder{assigned: t.ColumnsOf(c.Table, c.Sets)}).updatedColumns(t, nil)
	}
	if c.Conflict != nil {
		own.Conflict, own.Rows.Params = new(Conflict), c.Rows.Params
		if c.Conflict.Update != nil {
			own.Conflict.Update, err = MemberChange(c.Conflict.Update, t, catalog.Update)
		}
	}
	return own, cmp.Or(err, refuseWhileMoving(t))
}

// NamesParent reports whether the statement of a change names a parent, although c.Table may be its only member.
func NamesParent(c *Change) bool { return c.family != nil }

// OldRowKey returns the key of the stored row that a row of a change replaces.
func OldRowKey(c *Change, row []value.Value) string {
	if f := RoutedFamily(c); f != nil {
		m := f.MemberOf(row)
		return m.Table.RowKey(m.Own(row, nil))
	}
	return c.Table.RowKey(row[:len(c.Table.Columns)])
}

// A storedKey is the primary key of one of the tables whose rows a source shows. It has a null in the rows of the others.
type storedKey struct {
	table *catalog.Table
	parts []*plan.Expr
}

// storedKeys returns the keys of a source, whose first columns are those of t or of its family.
func (s *source) storedKeys(t *catalog.Table) (list []storedKey) {
	keyOf := func(t *catalog.Table, row []namedColumn) storedKey {
		k := storedKey{t, make([]*plan.Expr, len(t.Key))}
		for i, column := range t.Key {
			k.parts[i] = plan.ColumnRef(row[column].id, row[column].typ)
		}
		return k
	}
	if s.family == nil {
		return []storedKey{keyOf(t, s.columns)}
	}
	for _, m := range s.family.Members {
		k := keyOf(m.Table, inMemberOrder(m, s.columns))
		if len(s.family.Members) > 1 {
			k.parts[0] = s.ifMember(m, k.parts[0])
		}
		list = append(list, k)
	}
	return list
}

// ifMember returns e for the rows of one member, and null for the others.
func (s *source) ifMember(m *inheritance.Member, e *plan.Expr) *plan.Expr {
	oid := s.columns[s.family.OIDColumn()]
	isOwn := &plan.Expr{Op: plan.Compare, Type: plan.Boolean, Args: []*plan.Expr{plan.ColumnRef(oid.id, oid.typ), {Op: plan.Constant, Type: oid.typ, Value: m.OID}}}
	return &plan.Expr{Op: plan.Case, Type: e.Type, Args: []*plan.Expr{isOwn, e, {Op: plan.Constant, Type: e.Type}}}
}

// identity returns columns that tell the rows of a table's source apart. The first is never null.
func (s *source) identity() (list []*plan.Expr) {
	columns := s.table.Key
	if s.family != nil {
		columns = []int{s.family.OIDColumn()}
		for _, m := range s.family.Members {
			for _, i := range m.Table.Key {
				columns = addMissing(columns, m.Places[i:i+1])
			}
		}
	}
	for _, i := range columns {
		list = append(list, plan.ColumnRef(s.columns[i].id, s.columns[i].typ))
	}
	return list
}
