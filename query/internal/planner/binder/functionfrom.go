package binder

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/value"
)

// A set function in FROM is a ProjectSet over one row without columns. If its arguments refer to earlier items, which needs no
// LATERAL keyword, the join with them becomes lateral. A function that returns a record gives one column per field. A
// function that returns a single value gives one row.

// fromFunction binds functions in FROM: one, or those of ROWS FROM, which run in lockstep. Their arguments can refer to
// earlier items of the clause. A function that returns a system relation is bound as that relation.
func (b *binder) fromFunction(s *scope, r *pgquery.RangeFunction) (plan.Rel, []*source, error) {
	first := r.Functions[0].GetList().GetItems()[0]
	if f := first.GetFuncCall(); f != nil && len(r.Functions) == 1 && !r.Ordinality && len(r.Coldeflist) == 0 {
		if relation := system.ReturnedBy(functionName(f), len(f.Args)); relation != nil && b.checkCallSchema(f) == nil {
			return b.fromSystem(relation, &pgquery.RangeVar{Relname: functionName(f), Alias: r.Alias, Location: f.Location})
		}
	}
	if err := checkColumnDefinitions(r); err != nil {
		return nil, nil, err
	}
	defer func(place string) { s.place = place }(s.place)
	s.place = "functions in FROM"
	c := functionColumns{binder: b, scope: s, positional: len(r.Alias.GetColnames()) > 0 && (r.Ordinality || len(r.Functions) > 1)}
	c.alone = len(r.Functions) == 1 && !r.Ordinality
	for _, item := range r.Functions {
		parts := item.GetList().GetItems()
		if err := c.addFunction(parts[0], slices.Concat(r.Coldeflist, parts[1].GetList().GetItems())); err != nil {
			return nil, nil, err
		}
	}
	name := defaultName(first)
	single := len(c.out) == 1 && c.rowType.Kind == value.Null
	if r.Alias != nil && single && !c.named && c.out[0].name != elementName {
		c.out[0].name = r.Alias.Aliasname // the alias also names the column
	}
	p := c.project(r.Ordinality)
	if outer := plan.OuterColumns(p); c.callsOnce && len(r.Functions) > 1 && outer.Intersects(outer) { // it would be called for each outer row
		return nil, nil, b.unsupported(first, "ROWS FROM with a volatile function that refers to no outer column, and a function that does,")
	}
	src, err := b.aliasedSource(c.out, name, r.Alias, nil, b.positionOf(first.GetFuncCall().GetLocation()))
	if err == nil {
		src.single = single && !r.Ordinality
		if len(r.Functions) == 1 && !c.rowType.Anonymous() {
			src.returns = &c.rowType
		}
	}
	return p, []*source{src}, err
}

// functionColumns are the columns of functions in FROM.
type functionColumns struct {
	binder *binder
	scope  *scope
	rows   seriesCollector
	out    []namedColumn
	exprs  []*plan.Expr
	// scalars are the columns of functions that return one value. They are null after the first row.
	scalars []int
	// named is true if an output parameter names a column.
	named bool
	// callsOnce is true if a volatile user-defined function has no arguments from outer rows, so PostgreSQL calls it only once.
	callsOnce bool
	// positional is true if an alias renames columns after those of the first function.
	positional bool
	// rowType is the type of the last function that returns records, the zero type if none does.
	rowType value.Type
	// alone is true if there is one function and no row number. query is then that of the function, if it is inlined.
	alone bool
	query plan.Rel
}

// addFunction binds one function of FROM, and adds its columns. definitions are those of its column definition list.
func (c *functionColumns) addFunction(n *pgquery.Node, definitions []*pgquery.Node) error {
	defer c.binder.restoreOperands(c.binder.withoutOperands())
	addBuiltIn := func() error {
		if len(definitions) > 0 {
			return c.addDefinedColumns(n, definitions)
		}
		return c.addBuiltIn(n)
	}
	f := n.GetFuncCall()
	if f == nil {
		return addBuiltIn()
	}
	chosen, args, err := c.binder.bindBuiltInOrChoose(c.scope, f, c.binder.overloads(f), addBuiltIn)
	if chosen == nil {
		return err
	}
	call, err := c.binder.plainCall(c.scope, f, chosen, args, false)
	if err != nil {
		return err
	}
	return c.addUserFunction(call, definitions)
}

// addScalar adds the column of a function that returns one value.
func (c *functionColumns) addScalar(name string, e *plan.Expr) {
	c.scalars = append(c.scalars, len(c.out))
	c.addColumn(name, c.binder.unknownAsText(e))
}

// addBuiltIn binds a built-in function of FROM, or an expression that looks like one, and adds its columns.
func (c *functionColumns) addBuiltIn(n *pgquery.Node) (err error) {
	f := n.GetFuncCall()
	if f == nil || !slices.Contains(seriesNames, functionName(f)) {
		var e *plan.Expr
		if f == nil {
			e, err = c.binder.expr(c.scope, n)
		} else {
			e, err = c.binder.builtInCall(c.scope, f)
		}
		if err == nil && isRecord(e) {
			return c.addRecord(c.oneRow(e))
		}
		if err == nil {
			c.addScalar(defaultName(n), e)
		}
		return err
	}
	if run, ok := documentSeries[functionName(f)]; ok && run.keyValue {
		return c.addMembers(f)
	}
	calls := []*pgquery.FuncCall{f}
	if functionName(f) == "unnest" && len(f.Args) > 1 { // unnest of several arrays in lockstep
		calls = nil
		for _, list := range f.Args {
			calls = append(calls, &pgquery.FuncCall{Funcname: f.Funcname, Args: []*pgquery.Node{list}, Location: f.Location})
		}
	}
	for _, f := range calls {
		c.binder.collation = plan.DefaultCollation // each array has its own
		e, err := c.binder.seriesColumn(c.scope, &c.rows, f)
		if err != nil {
			return err
		}
		if system.FieldsOf(e.Type) != nil {
			return c.addFields(e)
		}
		if functionName(f) == partitionTree {
			return c.addRecordFields(e)
		}
		if isRecord(e) {
			if err := c.addRecord(e); err != nil {
				return err
			}
			continue
		}
		name := functionName(f)
		if documentSeries[name].listFunction == function.JSONElements {
			name = elementName
		} else if name == partitionAncestors {
			name, c.named = "relid", true
		}
		c.addColumn(name, e)
	}
	return nil
}

func (c *functionColumns) addColumn(name string, e *plan.Expr) {
	t := plan.Collated(e.Type, plan.MergeCollations(e.Type.Collation, c.binder.collation))
	c.out, c.exprs = append(c.out, namedColumn{name: name, id: c.binder.newID(), typ: t}), append(c.exprs, e)
}

// project returns the operators that produce the rows of the functions, with a row number as the last column for WITH
// ORDINALITY.
func (c *functionColumns) project(ordinality bool) plan.Rel {
	long := value.Type{Kind: value.Int8}
	one := &plan.Expr{Op: plan.Constant, Type: long, Value: value.NewInt(value.Int8, 1)}
	p := &plan.Project{Input: &plan.Values{Rows: [][]*plan.Expr{{}}}}
	number := one
	if c.query != nil {
		p.Input = c.query
	} else if c.rows.series == nil && len(c.exprs) > 1 {
		c.rows.series = &plan.ProjectSet{Number: c.binder.newID()}
	}
	if c.rows.series != nil {
		number = c.rows.number()
		if len(c.scalars) > 0 { // there is a first row, even if the other functions return none
			c.rows.series.Runs = append(c.rows.series.Runs, plan.SetFunction{ID: c.binder.newID(), Type: long, From: one, To: one})
		}
		for _, i := range c.scalars {
			isFirst := &plan.Expr{Op: plan.Compare, Type: plan.Boolean, Test: plan.Equal, Args: []*plan.Expr{number, one}}
			c.exprs[i] = &plan.Expr{Op: plan.Case, Type: c.exprs[i].Type, Args: []*plan.Expr{isFirst, c.exprs[i], {Op: plan.Constant, Type: c.exprs[i].Type}}}
		}
		p.Input = c.rows.addSeries(nil)
	}
	if ordinality {
		c.addColumn("ordinality", number)
	}
	for i, e := range c.exprs {
		p.Columns = append(p.Columns, plan.Computed{ID: c.out[i].id, Expr: e})
	}
	return p
}
