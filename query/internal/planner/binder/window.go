package binder

import (
	"cmp"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/base/interrupt"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// A windowCollector collects the window functions of a query, grouped by window.
type windowCollector struct {
	named map[string]*windowSpec
	all   []*windowSpec // windows in use, each once
	// place is the part of a window function or definition that is being bound, in which window functions are
	// not allowed.
	place string
}

// A windowSpec is a window definition: partitions, order and frame.
type windowSpec struct {
	partitionBy []*plan.Expr
	keys        []plan.Key
	frame       plan.Frame
	framed      bool // has an explicit frame
	funcs       []plan.Windowed
}

// windowClause binds a WINDOW clause.
func (b *binder) windowClause(s *scope, list []*pgquery.Node) error {
	w := &s.groups.windows
	for _, n := range list {
		def := n.GetWindowDef()
		if w.named[def.Name] != nil {
			return sqlstate.New(sqlstate.WindowingError, "window %q is already defined", def.Name).At(b.positionOf(def.Location))
		}
		d, err := b.windowDefinition(s, def)
		if err != nil {
			return err
		}
		if w.named == nil {
			w.named = map[string]*windowSpec{}
		}
		w.named[def.Name] = d
	}
	return nil
}

// windowDefinition binds a window definition of an OVER or a WINDOW clause.
//
// A definition that names another window copies it. By the SQL standard it cannot add PARTITION BY or replace ORDER BY,
// and the copied window must have no frame clause. OVER w without parentheses is a reference and not a copy, so there w
// may have one.
func (b *binder) windowDefinition(s *scope, def *pgquery.WindowDef) (*windowSpec, error) {
	defer b.restoreOperands(b.withoutOperands())
	w, at, name := &s.groups.windows, b.positionOf(def.Location), def.Refname
	d := &windowSpec{frame: plan.DefaultFrame}
	if name != "" {
		from, found := w.named[name]
		if !found {
			return nil, errNoWindow(name, at)
		}
		err := sqlstate.New(sqlstate.WindowingError, "cannot copy window %q because it has a frame clause", name)
		switch {
		case len(def.PartitionClause) > 0:
			err = sqlstate.New(sqlstate.WindowingError, "cannot override PARTITION BY clause of window %q", name)
		case len(def.OrderClause) > 0 && len(from.keys) > 0:
			err = sqlstate.New(sqlstate.WindowingError, "cannot override ORDER BY clause of window %q", name)
		case !from.framed:
			err = nil
		case len(def.OrderClause) == 0 && def.FrameOptions&frameExplicit == 0:
			err = err.With("", "Omit the parentheses in this OVER clause.")
		}
		if err != nil {
			return nil, err.At(at)
		}
		d.partitionBy, d.keys = from.partitionBy, from.keys
	}
	defer func(outer string) { w.place = outer }(w.place)
	w.place = "window definitions"
	for _, n := range def.PartitionClause {
		e, err := b.expr(s, n)
		if err != nil {
			return nil, err
		}
		d.partitionBy = append(d.partitionBy, b.unknownAsText(e))
	}
	for _, n := range def.OrderClause {
		e, err := b.expr(s, n.GetSortBy().Node)
		if err != nil {
			return nil, err
		}
		k, err := b.sortKey(n, e)
		if err != nil {
			return nil, err
		}
		d.keys = append(d.keys, k)
	}
	return d, b.frame(s, def, d)
}

func errNoWindow(name string, at int) error {
	return sqlstate.New(sqlstate.UndefinedObject, "window %q does not exist", name).At(at)
}

// The frame option bits of the grammar.
const (
	frameExplicit = 1 << iota
	frameRange
	frameRows
	frameGroups
	_
	frameOpenStart
	_
	_
	frameOpenEnd
	_
	_
	frameStartBefore
	frameEndBefore
	_
	_
	frameWithoutRow
	frameWithoutGroup
	frameWithoutTies
)

// frame binds the frame clause of a window definition.
func (b *binder) frame(s *scope, def *pgquery.WindowDef, d *windowSpec) error {
	bits := def.FrameOptions
	if bits&frameExplicit == 0 {
		return nil
	}
	f, at := &d.frame, b.positionOf(def.Location)
	d.framed, f.Unit = true, plan.Range
	f.WithoutRow, f.WithoutTies = bits&(frameWithoutRow|frameWithoutGroup) != 0, bits&(frameWithoutGroup|frameWithoutTies) != 0
	switch {
	case bits&frameRows != 0:
		f.Unit = plan.Rows
	case bits&frameGroups != 0:
		if f.Unit = plan.Groups; len(d.keys) == 0 {
			return sqlstate.New(sqlstate.WindowingError, "GROUPS mode requires an ORDER BY clause").At(at)
		}
	}
	f.Start, f.End = plan.Bound{Open: bits&frameOpenStart != 0}, plan.Bound{Open: bits&frameOpenEnd != 0}
	for _, side := range []struct {
		to     *plan.Bound
		n      *pgquery.Node
		before bool
	}{{&f.Start, def.StartOffset, bits&frameStartBefore != 0}, {&f.End, def.EndOffset, bits&frameEndBefore != 0}} {
		if side.n == nil {
			continue
		}
		if f.Unit == plan.Range && len(d.keys) != 1 {
			return sqlstate.New(sqlstate.WindowingError, "RANGE with offset PRECEDING/FOLLOWING requires exactly one ORDER BY column").At(at)
		}
		e, err := b.frameOffset(s, side.n, d)
		if err != nil {
			return err
		}
		side.to.By, side.to.Before = e, side.before
	}
	return nil
}

// frameOffset binds the offset of a frame bound. For RANGE it also sets d.frame.Of to the sort key in the type of the
// computation.
//
// For ROWS and GROUPS the offset is a count. For RANGE it is a distance from the current row's sort key, so its type
// depends on the key's: an interval for dates and timestamps.
func (b *binder) frameOffset(s *scope, n *pgquery.Node, d *windowSpec) (*plan.Expr, error) {
	unit := [...]string{"RANGE", "ROWS", "GROUPS"}[d.frame.Unit]
	e, err := b.expr(s, n)
	if err != nil {
		return nil, err
	}
	if refs := plan.ExprColumns(e); slices.ContainsFunc(s.sources, func(src *source) bool {
		return slices.ContainsFunc(src.columns, func(c namedColumn) bool { return refs.Has(c.id) })
	}) || s.groups.containsAggregate(e) {
		return nil, sqlstate.New(sqlstate.InvalidColumnReference, "argument of %s must not contain variables", unit).At(e.At)
	}
	if d.frame.Unit != plan.Range {
		if e.Kind().Number() { // PostgreSQL rounds it
			return plan.Convert(e, value.Type{Kind: value.Int8}), nil
		}
		return b.coerce(e, value.Type{Kind: value.Int8}, "argument of "+unit)
	}
	key := d.keys[0].Expr
	keyType, offsetType := value.Type{Kind: key.Kind()}, value.Type{Kind: key.Kind()}
	switch {
	case key.Kind().Integer():
		keyType.Kind, offsetType.Kind = value.Int8, value.Int8
	case key.Kind() == value.Float4:
		keyType.Kind, offsetType.Kind = value.Float8, value.Float8
	case key.Kind() == value.Date:
		keyType.Kind, offsetType.Kind = value.Timestamp, value.Interval
	case key.Kind().Day():
		offsetType.Kind = value.Interval
	case !key.Kind().Number() && key.Kind() != value.Interval:
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "RANGE with offset PRECEDING/FOLLOWING is not supported for column type %v", key.Kind()).At(e.At)
	}
	if !isUntyped(e) && !e.Kind().CastsImplicitly(offsetType.Kind) {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "RANGE with offset PRECEDING/FOLLOWING is not supported for column type %v and offset type %v", key.Kind(), e.Kind()).
			With("", "Cast the offset value to an appropriate type.").At(e.At)
	}
	if d.frame.Of = key; key.Kind() != keyType.Kind {
		d.frame.Of = plan.Convert(key, keyType)
	}
	return b.coerce(e, offsetType, "argument of "+unit)
}

// bindWindowFunction binds a function call with an OVER clause.
func (b *binder) bindWindowFunction(s *scope, f *pgquery.FuncCall, name string) (*plan.Expr, error) {
	at, g := b.positionOf(f.Location), s.groups
	place := cmp.Or(s.place, "this place")
	if g != nil {
		place = cmp.Or(g.windows.place, g.place)
	}
	switch {
	case g != nil && g.inAggregate:
		return nil, sqlstate.New(sqlstate.GroupingError, "aggregate function calls cannot contain window function calls").At(at)
	case place == windowed:
		return nil, sqlstate.New(sqlstate.WindowingError, "window function calls cannot be nested").At(at)
	case place != "":
		return nil, sqlstate.New(sqlstate.WindowingError, "window functions are not allowed in %s", place).At(at)
	}
	w := &g.windows
	w.place = windowed
	defer func() { w.place = "" }()
	args, err := b.wholeExprs(s, f.Args)
	if err != nil {
		return nil, err
	}
	c, err := b.resolveWindowFunction(f, name, args, at)
	if err != nil {
		return nil, err
	}
	if f.AggFilter != nil {
		w.place = filter
		if c.Filter, err = b.condition(s, f.AggFilter, filter); err != nil {
			return nil, err
		}
		w.place = windowed
	}
	d := w.named[f.Over.Name]
	if f.Over.Name == "" {
		d, err = b.windowDefinition(s, f.Over)
	} else if d == nil {
		err = errNoWindow(f.Over.Name, b.positionOf(f.Over.Location))
	}
	if err != nil {
		return nil, err
	}
	c.ID, c.Frame = b.newID(), d.frame
	w.add(d, c)
	return &plan.Expr{Op: plan.Column, Type: c.Type, ID: c.ID, At: at}, nil
}

// Values of windowCollector.place.
const (
	windowed = "window functions"
	filter   = "FILTER" // aggregates are not allowed in it either
)

// resolveWindowFunction resolves the window function or aggregate of a call with OVER.
func (b *binder) resolveWindowFunction(f *pgquery.FuncCall, name string, args []*plan.Expr, at int) (c plan.Windowed, err error) {
	c.Name = name
	aggregate := function.Aggregates(name) != nil || len(b.createdAggregates(f)) > 0
	switch {
	case !aggregate && function.Windows(name) == nil && (b.scalarFunctions(name) != nil || slices.Contains(seriesNames, name)):
		return c, sqlstate.New(sqlstate.WrongObjectType, "OVER specified, but %s is not a window function nor an aggregate function", name).At(at)
	case f.AggWithinGroup:
		return c, b.unsupported(f, "WITHIN GROUP")
	case f.AggDistinct:
		return c, sqlstate.New(sqlstate.FeatureNotSupported, "DISTINCT is not implemented for %s", windowed).At(at)
	case len(f.AggOrder) > 0:
		return c, sqlstate.New(sqlstate.FeatureNotSupported, "aggregate ORDER BY is not implemented for %s", windowed).At(at)
	case f.AggFilter != nil && !aggregate:
		return c, sqlstate.New(sqlstate.FeatureNotSupported, "FILTER is not implemented for non-aggregate %s", windowed).At(at)
	case aggregate:
		c.Agg, c.Args, c.Type, err = b.resolveAggregate(f, name, args, at)
		if err == nil && c.Agg.User != nil {
			c.Name = c.Agg.Name
		}
		return c, err
	}
	whole := args
	args = asOperands(whole)
	for _, fn := range function.Windows(name) {
		if len(fn.Args) != len(args) {
			continue
		}
		if len(args) == 3 { // the default of lag and lead has the type of the value
			pair := []*plan.Expr{args[0], args[2]}
			if _, err := b.unify(pair, name); sqlstate.Of(err) == sqlstate.DatatypeMismatch {
				return c, errNoFunction(name, args, at)
			} else if err != nil {
				return c, err
			}
			args = []*plan.Expr{pair[0], args[1], pair[1]}
		}
		kind := func(i int) value.Kind { return fn.Args[i] }
		if !accepts(args, func(i int) parameter { return parameterOfKind(kind(i)) }) {
			continue
		}
		if fn.Result == value.Null && isUntyped(args[0]) {
			return c, sqlstate.New(sqlstate.DatatypeMismatch, "could not determine polymorphic type because input has type unknown").At(at)
		}
		if c.Args, err = b.convertArguments(args, kind); err == nil {
			if c.Type = (value.Type{Kind: fn.Result}); fn.Result == value.Null {
				c.Type = c.Args[0].Type
			}
			if len(args) == 3 && c.Type.OfRecords() {
				c.Type = mergeTypes(c.Type, c.Args[2].Type)
			}
			if fn.Result == value.Null && (len(args) < 3 || whole[2].Type.Domain == whole[0].Type.Domain) {
				c.Type.Domain = whole[0].Type.Domain
			}
		}
		return c, err
	}
	return c, errNoFunction(name, args, at)
}

// add adds a function to its window. Windows that differ only in the frame are shared.
func (w *windowCollector) add(d *windowSpec, f plan.Windowed) {
	for _, o := range w.all {
		if slices.EqualFunc(o.partitionBy, d.partitionBy, (*plan.Expr).Same) && slices.EqualFunc(o.keys, d.keys, sameKey) {
			o.funcs = append(o.funcs, f)
			return
		}
	}
	w.all = append(w.all, &windowSpec{partitionBy: d.partitionBy, keys: d.keys, funcs: []plan.Windowed{f}})
}

// results returns the columns of all window functions.
func (w *windowCollector) results() (s plan.ColumnSet) {
	for _, d := range w.all {
		for i := range d.funcs {
			s.Add(d.funcs[i].ID)
		}
	}
	return s
}

func sameKey(k, o plan.Key) bool {
	return k.Desc == o.Desc && k.First == o.First && k.Expr.Same(o.Expr)
}

// rewrite applies fn to the expressions of all windows and their functions, in place. It leaves out frame offsets,
// which are constant.
func (w *windowCollector) rewrite(fn func(*plan.Expr) *plan.Expr) {
	for _, d := range w.all {
		r := &plan.Window{By: d.partitionBy, Keys: d.keys, Funcs: slices.Clone(d.funcs)}
		for i := range r.Funcs {
			r.Funcs[i].Frame.Start, r.Funcs[i].Frame.End = plan.Bound{}, plan.Bound{}
		}
		r = plan.RebuildWindow(r, nil, fn)
		for i := range r.Funcs {
			r.Funcs[i].Frame.Start, r.Funcs[i].Frame.End = d.funcs[i].Frame.Start, d.funcs[i].Frame.End
		}
		d.partitionBy, d.keys, d.funcs = r.By, r.Keys, r.Funcs
	}
}

// sortExprs returns the expressions of PARTITION BY and ORDER BY, and the keys that frames refer to. addWindows
// computes equal ones once, even if they are volatile.
func (w *windowCollector) sortExprs() (list []*plan.Expr) {
	for _, d := range w.all {
		list = append(list, d.partitionBy...)
		for _, k := range d.keys {
			list = append(list, k.Expr)
		}
		for i := range d.funcs {
			list = append(list, d.funcs[i].Frame.Of)
		}
	}
	return list
}

// guardArguments makes those arguments of filtered aggregates conditional that can fail. It returns rel with a column for each of their
// filters, which thus run once.
func (w *windowCollector) guardArguments(b *binder, rel plan.Rel) plan.Rel {
	var filters []plan.Computed
	for _, d := range w.all {
		for i := range d.funcs {
			f := &d.funcs[i]
			if f.Filter == nil || !slices.ContainsFunc(f.Args, plan.CanFail) {
				continue
			}
			id := b.newID()
			filters = append(filters, plan.Computed{ID: id, Expr: f.Filter})
			f.Filter = plan.ColumnRef(id, plan.Boolean)
			f.Args = plan.MapExprs(f.Args, func(e *plan.Expr) *plan.Expr {
				if !plan.CanFail(e) {
					return e
				}
				return plan.Conditional(f.Filter, e)
			})
		}
	}
	if filters == nil {
		return rel
	}
	projection := &plan.Project{Input: rel}
	for _, id := range rel.Outputs() {
		projection.Columns = append(projection.Columns, plan.Computed{ID: id, Expr: plan.ColumnRef(id, plan.ColumnType(rel, id))})
	}
	projection.Columns = append(projection.Columns, filters...)
	return projection
}

// addWindows adds Window operators above rel. Windows with the same order, or a prefix of it, share one sort. A projection
// below them computes their keys and arguments, unless these are columns or constants.
//
// The sort of a window is by its PARTITION BY expressions and then its ORDER BY, so each partition arrives contiguous and
// in order.
func (w *windowCollector) addWindows(b *binder, rel plan.Rel) plan.Rel {
	rel = w.guardArguments(b, rel)
	projection, available := &plan.Project{Input: rel}, plan.OutputSet(rel)
	for _, id := range rel.Outputs() {
		projection.Columns = append(projection.Columns, plan.Computed{ID: id, Expr: plan.ColumnRef(id, plan.ColumnType(rel, id))})
	}
	inputColumns := len(projection.Columns)
	keys, defaults := w.sortExprs(), w.detachDefaults()
	w.rewrite(func(e *plan.Expr) *plan.Expr {
		if plan.IsCheapConstant(e) || e.Op == plan.Column && available.Has(e.ID) {
			return e
		}
		interrupt.Check(b.ctx)
		at := slices.IndexFunc(projection.Columns, func(c plan.Computed) bool {
			return c.Expr.Same(e) && (!plan.IsVolatile(e) || slices.Contains(keys, e) && slices.Contains(keys, c.Expr))
		})
		if at < 0 {
			at = len(projection.Columns)
			projection.Columns = append(projection.Columns, plan.Computed{ID: b.newID(), Expr: e})
		}
		return plan.ColumnRef(projection.Columns[at].ID, e.Type)
	})
	if len(projection.Columns) > inputColumns {
		rel = projection
	}
	results := w.applyDefaults(b, defaults)
	// Longer sort orders come first, so that their prefixes can reuse them.
	slices.SortStableFunc(w.all, func(x, y *windowSpec) int { return len(y.partitionBy) + len(y.keys) - len(x.partitionBy) - len(x.keys) })
	var sorted []plan.Key
	for _, d := range w.all {
		interrupt.Check(b.ctx)
		var order []plan.Key
		for _, e := range d.partitionBy {
			order = append(order, plan.Key{Expr: e})
		}
		order = slices.DeleteFunc(append(order, d.keys...), func(k plan.Key) bool { return k.Expr.Op != plan.Column })
		if len(order) > len(sorted) || !slices.EqualFunc(order, sorted[:len(order)], sameKey) {
			sorted = order
			rel = &plan.Sort{Input: rel, Keys: order}
		}
		rel = &plan.Window{Input: rel, By: d.partitionBy, Keys: d.keys, Funcs: d.funcs}
	}
	return withComputed(rel, results)
}
