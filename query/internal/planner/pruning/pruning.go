package pruning

import (
	"encoding/binary"
	"errors"
	"slices"
	"sync"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/shortcut"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/inheritance"
	"github.com/phantomdb/phantomdb/query/value"
)

// A Pruner chooses the members of the families of one statement. It is safe for concurrent use.
type Pruner struct {
	schema *catalog.Schema
	scans  []*use
	// inserted are the rows of an INSERT, nil unless they are few and listed.
	inserted []*use
}

// A use is a scan of a parent, or a row that is inserted into one.
type use struct {
	parent *catalog.Table
	row    []*plan.Expr // by column
	conds  []*plan.Expr
	levels sync.Map // a *level for each partitioned *catalog.Table that an execution has reached
}

// A level has the key of a partitioned table for a use.
type level struct {
	key    []*plan.Expr
	ranges *plan.KeyRanges
}

// An Evaluator computes an expression of the statement's parameters. ok is false if it cannot.
type Evaluator func(e *plan.Expr) (v value.Value, ok bool)

// New returns the pruner for a statement that was bound without members. source is its optimized query, and stages are those that run for
// each row of its change, which may be nil.
func New(schema *catalog.Schema, change *binder.Change, source *plan.Query, stages []plan.Rel) *Pruner {
	p := &Pruner{schema: schema}
	for _, r := range stages {
		p.addScans(r, nil)
	}
	for _, u := range p.scans {
		u.conds = nil // their parameters differ from row to row
	}
	p.addScans(source.Rel, nil)
	if f := binder.RoutedFamily(change); f != nil && !change.Old {
		for _, row := range listedRows(source.Rel) {
			u := &use{parent: f.Parent}
			for _, c := range source.Columns {
				u.row = append(u.row, row[c.ID])
			}
			p.inserted = append(p.inserted, u)
		}
	}
	return p
}

// addScans adds the scans of parents in a plan. conds are those of the filter right above r.
func (p *Pruner) addScans(r plan.Rel, conds []*plan.Expr) {
	if s, ok := r.(*plan.Scan); ok && s.Table.IsParent() {
		u := &use{parent: p.schema.Table(s.Table.QualifiedName()), conds: conds, row: make([]*plan.Expr, len(s.Columns))}
		for i, id := range s.Columns {
			u.row[i] = plan.ColumnRef(id, s.Table.Columns[i].Type)
		}
		p.scans = append(p.scans, u)
	}
	plan.EachExpr(r, func(e *plan.Expr) {
		e.Walk(func(e *plan.Expr) bool {
			if e.Sub != nil {
				p.addScans(e.Sub, nil)
			}
			return true
		})
	})
	conds = nil
	if f, ok := r.(*plan.Filter); ok {
		conds = plan.Conjuncts(f.Cond)
	}
	for _, in := range r.Inputs() {
		p.addScans(in, conds)
	}
}

// maxListedRows bounds the rows of an INSERT that are routed before it runs.
const maxListedRows = 100

// listedRows returns the expressions of each row of a projection of VALUES, nil for other operators.
func listedRows(r plan.Rel) (rows []map[plan.ID]*plan.Expr) {
	switch r := r.(type) {
	case *plan.Values:
		for i := 0; len(r.Rows) <= shortcut.Pruning.Limit(maxListedRows) && i < len(r.Rows); i++ {
			rows = append(rows, map[plan.ID]*plan.Expr{})
			for j, id := range r.Columns {
				rows[i][id] = r.Rows[i][j]
			}
		}
	case *plan.Project:
		for i, below := range listedRows(r.Input) {
			rows = append(rows, map[plan.ID]*plan.Expr{})
			for _, c := range r.Columns {
				rows[i][c.ID] = plan.Substitute(c.Expr, below)
			}
		}
	}
	return rows
}

// Choose sets the members for one execution in env. It returns a key that is the same for equal choices.
func (p *Pruner) Choose(env *binder.Environment, eval Evaluator) (key []byte, err error) {
	env.Members = map[uint32][]*catalog.Table{}
	hasConditions := func(u *use) bool { return u.parent.IsPartitioned() && len(u.conds) > 0 }
	if !shortcut.Pruning.Take(len(p.inserted) > 0 || slices.ContainsFunc(p.scans, hasConditions)) {
		return nil, nil
	}
	if env.Inserted = p.solePartition(eval); env.Inserted != nil {
		key = binary.AppendUvarint(key, uint64(env.Inserted.ID))
	}
	for _, u := range p.scans {
		if !u.parent.IsPartitioned() {
			continue
		}
		// All scans of a parent share its members.
		members, err := p.appendMembers(env.Members[u.parent.ID], u, u.parent, eval)
		if err != nil {
			return nil, err
		}
		env.Members[u.parent.ID] = distinct(members)
		key = append(key, 0)
		for _, t := range env.Members[u.parent.ID] {
			key = binary.AppendUvarint(key, uint64(t.ID))
		}
	}
	return key, nil
}

// distinct removes the later occurrences of each element.
func distinct[T comparable](list []T) []T {
	seen := map[T]bool{}
	return slices.DeleteFunc(list, func(x T) bool {
		defer func() { seen[x] = true }()
		return seen[x]
	})
}

var errUnknownKey = errors.New("pruning: the partition key is not known yet")

// solePartition returns the table that gets all rows of an INSERT, nil if that is unknown. The statement itself reports errors.
func (p *Pruner) solePartition(eval Evaluator) (sole *catalog.Table) {
	for _, u := range p.inserted {
		t, err := inheritance.Route(p.schema, u.parent, func(t *catalog.Table) (key []value.Value, err error) {
			l, err := u.levelOf(t)
			for i := 0; err == nil && i < len(l.key); i++ {
				if !plan.IsKeyValue(l.key[i]) {
					return nil, errUnknownKey
				}
				v, ok := eval(l.key[i])
				if !ok {
					return nil, errUnknownKey
				}
				key = append(key, v)
			}
			return key, err
		})
		if err != nil || t.IsPartitioned() || (sole != nil && t != sole) {
			return nil
		}
		sole = t
	}
	return sole
}

// levelOf returns the level of u.parent, or of a partitioned table below it.
func (u *use) levelOf(t *catalog.Table) (*level, error) {
	if l, ok := u.levels.Load(t); ok {
		return l.(*level), nil //nolint:forcetypeassert // see the field
	}
	bound, err := binder.BindPartitionKey(t)
	if err != nil {
		return nil, err
	}
	row := map[plan.ID]*plan.Expr{}
	for _, i := range t.Inheritance.Key.Inputs() {
		row[bound.Columns[i]] = u.row[u.parent.Column(t.Columns[i].Name)]
	}
	l := &level{key: plan.MapExprs(bound.List, func(e *plan.Expr) *plan.Expr { return plan.Substitute(plan.SimplifyExpr(e), row) })}
	l.ranges = rangesOf(l.key, u.conds)
	u.levels.Store(t, l)
	return l, nil
}

// rangesOf returns the ranges of a key of expressions. It presents these as the columns of a table, with IDs that no plan has.
func rangesOf(key, conds []*plan.Expr) *plan.KeyRanges {
	scan := &plan.Scan{Table: new(catalog.Table)}
	for i, e := range key {
		scan.Columns = append(scan.Columns, plan.ID(-1-i))
		scan.Table.Columns, scan.Table.Key = append(scan.Table.Columns, catalog.Column{Type: e.Type}), append(scan.Table.Key, i)
	}
	asColumn := func(e *plan.Expr) *plan.Expr {
		if i := slices.IndexFunc(key, e.Same); i >= 0 {
			return plan.ColumnRef(scan.Columns[i], e.Type)
		}
		return e
	}
	return plan.RangesOf(scan, scan.Table.Key, plan.MapExprs(conds, func(e *plan.Expr) *plan.Expr { return e.Rewrite(asColumn) }), plan.IsKeyValue)
}

// appendMembers appends the tables at or below t in which a scan can find rows.
func (p *Pruner) appendMembers(list []*catalog.Table, u *use, t *catalog.Table, eval Evaluator) ([]*catalog.Table, error) {
	if !t.IsPartitioned() {
		return append(list, t), nil
	}
	partitions, err := inheritance.PartitionsOf(p.schema, t)
	if err != nil {
		return nil, err
	}
	l, err := u.levelOf(t)
	if err != nil {
		return nil, err
	}
	s := search{partitions: partitions.Map, eval: eval}
	for i := range l.ranges.Ranges {
		s.addRange(&l.ranges.Ranges[i])
	}
	if s.keys > 1 { // so that a list selects the same plan in any order
		slices.Sort(s.found)
	}
	for _, i := range distinct(s.found) {
		if list, err = p.appendMembers(list, u, partitions.Tables[i], eval); err != nil {
			return nil, err
		}
	}
	return list, nil
}
