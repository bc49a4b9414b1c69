package binder

import (
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/inheritance"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// A systemColumn is a column that each table has, and that * leaves out. version is its constant value in system
// relations, as in the rows that PostgreSQL's initdb creates. Other tables have only tableoid and ctid.
type systemColumn struct {
	name, typ string
	version   int64
}

const tableOID, rowAddress = "tableoid", "ctid"

// systemColumns are the system columns.
var systemColumns = []systemColumn{{tableOID, "oid", 0}, {rowAddress, "tid", 0}, {"xmin", "xid", 1}, {"xmax", "xid", 0}, {"cmin", "cid", 0}, {"cmax", "cid", 0}}

// noSystemColumns stays empty. Most statements name none, and share it.
var noSystemColumns []systemColumn

// withSystemColumns adds the system columns whose names occur in the statement's text to rel and to the first source,
// as constants. table is the OID for tableoid. Only a system relation (isSystem) gets the others.
func (b *binder) withSystemColumns(rel plan.Rel, sources []*source, table uint32, isSystem bool) plan.Rel {
	if b.systemColumns == nil {
		text := strings.ToLower(b.sql)
		b.systemColumns = &noSystemColumns
		for _, c := range systemColumns {
			if strings.Contains(text, c.name) {
				b.systemColumns = new(append(*b.systemColumns, c))
			}
		}
	}
	if len(*b.systemColumns) == 0 || len(sources) == 0 {
		return rel
	}
	p := &plan.Project{Input: rel}
	for _, id := range rel.Outputs() {
		p.Columns = append(p.Columns, plan.Computed{ID: id, Expr: plan.ColumnRef(id, plan.ColumnType(rel, id))})
	}
	src := sources[0]
	for _, c := range *b.systemColumns {
		e := &plan.Expr{Op: plan.Constant, Type: mustType(c.typ), Value: value.NewInt(value.Int8, c.version)}
		column := namedColumn{name: c.name, typ: e.Type, hidden: true, system: true}
		switch {
		case slices.ContainsFunc(src.columns, func(own namedColumn) bool { return own.name == c.name }): // a family has its OIDs
			continue
		case c.name == tableOID:
			e.Value = value.NewInt(value.Int8, int64(table))
		case c.name == rowAddress && src.table != nil && rel != noRows:
			e = &plan.Expr{Op: plan.Call, Type: e.Type, Func: rowAddressFunction(), Args: src.addressParts()}
			column.from.Table = table // it shows the key, so it needs SELECT on the table
		case c.name == rowAddress || !isSystem:
			continue
		}
		column.id = b.newID()
		p.Columns, src.columns = append(p.Columns, plan.Computed{ID: column.id, Expr: e}), append(src.columns, column)
	}
	return p
}

func rowAddressFunction() *function.Scalar { return function.Scalars("row address")[0] }

// RowAddress returns the ctid of a row.
func RowAddress(t *catalog.Table, row []value.Value) value.Value {
	parts := []value.Value{oidOf(t)}
	for _, i := range t.Key {
		parts = append(parts, row[i])
	}
	v, _ := rowAddressFunction().Call(parts) // never fails
	return v
}

func oidOf(t *catalog.Table) value.Value { return value.NewInt(value.Int8, int64(system.TableOID(t))) }

// addressParts returns the OID and the key of the table that stores a row, with nulls in between. They do not depend on how it is reached.
func (s *source) addressParts() []*plan.Expr {
	if s.family == nil {
		return append([]*plan.Expr{{Op: plan.Constant, Type: mustType("oid"), Value: oidOf(s.table)}}, s.identity()...)
	}
	members := s.family.Members
	hasOtherKey := func(m *inheritance.Member) bool {
		return !slices.EqualFunc(m.Table.Key, members[0].Table.Key, func(i, j int) bool { return m.Places[i] == members[0].Places[j] })
	}
	parts := s.identity()
	if !slices.ContainsFunc(members, hasOtherKey) {
		return parts
	}
	parts = parts[:1]
	for _, m := range members {
		for _, i := range m.Table.Key {
			c := s.columns[m.Places[i]]
			parts = append(parts, s.ifMember(m, plan.ColumnRef(c.id, c.typ)))
		}
	}
	return parts
}

var addressOID = mustType("tid").OID

// refusePageRange returns an error if an operator orders a ctid and a literal, which would mean a page of PostgreSQL.
func refusePageRange(name string, left, right *plan.Expr, at int) error {
	isAddress := left != nil && (left.Type.OID == addressOID || right.Type.OID == addressOID)
	if isAddress && slices.Contains([]string{"<", "<=", ">", ">="}, name) && left.Sub == nil && right.Sub == nil &&
		(len(plan.ExprColumns(left)) == 0 || len(plan.ExprColumns(right)) == 0) {
		return sqlstate.New(sqlstate.FeatureNotSupported, "a range of ctid is not supported").With("", "Use a range of the primary key.").At(at)
	}
	return nil
}

// addTableOID adds the column tableoid to the row that a change returns, if the statement names it.
func (b *binder) addTableOID(p *plan.Project, row *source) {
	constants := b.withSystemColumns(noRows, []*source{row}, system.TableOID(row.table), false)
	if constants, ok := constants.(*plan.Project); ok {
		p.Columns = append(p.Columns, constants.Columns...)
	}
}

var noRows = new(plan.Values)

// addXmax adds the column xmax to the row that an INSERT returns, if the statement names it. Applications use it to find out
// whether ON CONFLICT has updated a row: in PostgreSQL it is then the ID of the transaction, and otherwise 0.
func (b *binder) addXmax(p *plan.Project, row *source, updated bool) {
	if !strings.Contains(strings.ToLower(b.sql), "xmax") || row.table.Column("xmax") >= 0 {
		return
	}
	c := namedColumn{name: "xmax", id: b.newID(), typ: mustType("xid"), hidden: true, system: true}
	v := value.NewInt(value.Int8, map[bool]int64{true: 1}[updated])
	p.Columns, row.columns = append(p.Columns, plan.Computed{ID: c.id, Expr: &plan.Expr{Op: plan.Constant, Type: c.typ, Value: v}}), append(slices.Clip(row.columns), c)
}

// qualifySystemColumns makes the system columns of joined tables accessible only with a table name.
func qualifySystemColumns(list []*source) {
	for _, src := range list {
		for i := range src.columns {
			src.columns[i].merged = src.columns[i].merged || src.columns[i].system
		}
	}
}

// refuseSystemColumn returns an error if a name is that of a system column which the tables here do not have.
func refuseSystemColumn(s *scope, table, name string, at int) error {
	if !slices.ContainsFunc(systemColumns[1:], func(c systemColumn) bool { return c.name == name }) {
		return nil
	}
	for ; s != nil; s = s.outer {
		if slices.ContainsFunc(s.sources, func(from *source) bool { return from.table != nil && (table == "" || from.isNamed(table)) }) {
			return sqlstate.New(sqlstate.FeatureNotSupported, "system column %q is not supported", name).At(at)
		}
	}
	return nil
}
