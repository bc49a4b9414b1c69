package binder

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/value"
)

// sessionValue returns a reference to a value that the session supplies at run time, such as the current user. The
// value is a hidden parameter after those of the statement, which the first use adds.
//
// The plan then does not depend on the value, and sessions can share it.
func (b *binder) sessionValue(f system.Fact, at int) *plan.Expr {
	if f == system.CurrentSchema || f == system.CurrentSchemas { // the search path has only those that exist
		b.readsSystemTables = true
	}
	if b.facts == nil {
		b.ownParams = len(b.params)
	}
	for i, known := range b.facts {
		if known == f {
			return &plan.Expr{Op: plan.Param, Type: f.Type(), N: b.ownParams + i + 1, At: at}
		}
	}
	b.facts, b.params = append(b.facts, f), append(b.params, f.Type())
	return &plan.Expr{Op: plan.Param, Type: f.Type(), N: len(b.params), At: at}
}

// withoutParameters hides the parameters and facts that other parts of the statement have used, until restore is called. So an
// expression that may have none is judged alone.
func (b *binder) withoutParameters() (restore func()) {
	params, facts, own := b.params, b.facts, b.ownParams
	b.params, b.facts, b.ownParams = nil, nil, 0
	return func() { b.params, b.facts, b.ownParams = params, facts, own }
}

// fromSession binds a system relation whose rows the session supplies.
func (b *binder) fromSession(relation *system.Relation, r *pgquery.RangeVar) (plan.Rel, []*source, error) {
	at := b.positionOf(r.Location)
	table := b.sessionValue(relation.FactsOf(), at)
	count, err := b.callFunction(function.Rows, []*plan.Expr{table}, at)
	if err != nil {
		return nil, nil, err
	}
	long := value.Type{Kind: value.Int8}
	row := plan.SetFunction{ID: b.newID(), Type: long, From: &plan.Expr{Op: plan.Constant, Type: long, Value: value.NewInt(value.Int8, 1)}, To: count}
	p := &plan.Project{Input: (&seriesCollector{series: &plan.ProjectSet{Number: b.newID(), Runs: []plan.SetFunction{row}}}).addSeries(nil)}
	rowIndex := &plan.Expr{Op: plan.Calculate, Type: long, N: int(value.Sub), Args: []*plan.Expr{plan.ColumnRef(row.ID, long), row.From}}
	out := make([]namedColumn, len(relation.Columns))
	for i, c := range relation.Columns {
		field := &plan.Expr{Op: plan.Constant, Type: value.Type{Kind: value.Int8}, Value: value.NewInt(value.Int8, int64(i))}
		cell, err := b.callFunction(function.Cell, []*plan.Expr{table, rowIndex, field}, at)
		if err != nil {
			return nil, nil, err
		}
		out[i] = namedColumn{name: c.Name, id: b.newID(), typ: c.Type}
		p.Columns = append(p.Columns, plan.Computed{ID: out[i].id, Expr: plan.Convert(cell, c.Type)})
	}
	src, err := b.aliasedSource(out, r.Relname, r.Alias, nil, at)
	src.setNamespace(relation.Schema, r.Alias)
	return p, []*source{src}, err
}

// overrideFromSession returns rel with the columns of a system relation that depend on the session computed at run time:
// session facts, names of roles, estimates of rows and last values of sequences. It updates their IDs in out.
func (b *binder) overrideFromSession(relation *system.Relation, rel plan.Rel, out []namedColumn, at int) plan.Rel {
	p, oldColumns := &plan.Project{Input: rel}, slices.Clone(out)
	for i := range relation.Columns {
		if relation.LastValue(i) {
			oldID := out[i].id
			out[i].id = b.newID()
			if last, err := b.callFunction(function.SequenceLast, []*plan.Expr{plan.ColumnRef(oldID, out[i].typ)}, at); err == nil {
				p.Columns = append(p.Columns, plan.Computed{ID: out[i].id, Expr: last})
			}
		}
		if relation.Columns[i].Name == "reltuples" { // of pg_class, whose first column is the OID
			if rows, err := b.callFunction(system.RowEstimate, []*plan.Expr{plan.ColumnRef(oldColumns[0].id, oldColumns[0].typ)}, at); err == nil {
				out[i].id = b.newID()
				p.Columns = append(p.Columns, plan.Computed{ID: out[i].id, Expr: rows})
			}
		}
		if f := relation.Columns[i].RoleNames(); f != "" {
			oldID := out[i].id
			if names, err := b.callFunction(f, []*plan.Expr{plan.ColumnRef(oldID, out[i].typ)}, at); err == nil {
				out[i].id = b.newID()
				p.Columns = append(p.Columns, plan.Computed{ID: out[i].id, Expr: plan.Convert(names, out[i].typ)})
			}
		}
		if f := relation.Columns[i].Fact(); f != 0 {
			out[i].id = b.newID()
			p.Columns = append(p.Columns, plan.Computed{ID: out[i].id, Expr: plan.Convert(b.sessionValue(f, at), out[i].typ)})
		}
	}
	if len(p.Columns) == 0 {
		return rel
	}
	for i, c := range oldColumns {
		if out[i].id == c.id {
			p.Columns = append(p.Columns, plan.Computed{ID: c.id, Expr: plan.ColumnRef(c.id, c.typ)})
		}
	}
	return p
}

// setting binds current_setting.
func (b *binder) setting(args []*plan.Expr, at int) (*plan.Expr, error) {
	if len(args) == 1 {
		args = append(args, &plan.Expr{Op: plan.Constant, Type: plan.Boolean, Value: value.NewBool(false)})
	}
	e, err := b.callFunction(function.Setting, append([]*plan.Expr{plan.TextConstant("")}, args...), at) // converts the arguments
	if err != nil {
		return nil, err
	}
	return &plan.Expr{Op: plan.Call, Type: e.Type, Func: plan.CurrentSetting, Args: e.Args[1:], At: at}, nil
}

// readsSession reports whether an expression calls a function that reads the state of the session, as a fact does.
func readsSession(e *plan.Expr) (found bool) {
	e.Walk(func(e *plan.Expr) bool {
		found = found || e.Op == plan.Call && e.Func.Session && !e.Func.Volatile && e.Func.User == nil
		return !found
	})
	return found
}
