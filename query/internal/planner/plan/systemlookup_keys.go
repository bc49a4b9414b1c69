package plan

import (
	"maps"
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/schema/virtualtable"
	"github.com/phantomdb/phantomdb/query/value"
)

// lookupChoices returns the system scans of a plan, each with all keys that the conditions above it offer.
func lookupChoices(root Rel) (list []lookupChoice) {
	uses := map[*SystemScan]int{}
	var visit func(path []Rel)
	visit = func(path []Rel) {
		r := path[len(path)-1]
		if scan, ok := r.(*SystemScan); ok {
			uses[scan]++
			list = append(list, choiceOf(scan, path))
		}
		for _, in := range r.Inputs() {
			visit(append(path, in))
		}
	}
	visit([]Rel{root})
	// Both plans of a Fallback can have one scan, below different conditions.
	return slices.DeleteFunc(list, func(c lookupChoice) bool { return uses[c.scan] > 1 })
}

// choiceOf follows the rows of a scan up its path from the root, as far as a condition that rejects them there could have rejected them at the
// scan. The rules are those of predicate pushdown.
func choiceOf(scan *SystemScan, path []Rel) lookupChoice {
	choice, f := lookupChoice{scan: scan}, keyFinder{scan: scan, columns: map[ID]int{}}
	for i, id := range scan.Columns {
		if id != 0 && (scan.Table.IsKey(i, virtualtable.Object) || scan.Table.IsKey(i, virtualtable.Namespace)) {
			f.columns[id] = i
		}
	}
	offer := func(cond *Expr) {
		for class := range virtualtable.KeyClasses {
			choice.options[class] = append(choice.options[class], f.options(cond, class)...)
		}
	}
	for i := len(path) - 2; i >= 0 && len(f.columns) > 0; i-- {
		f.at = path[i]
		switch r := f.at.(type) {
		case *Filter:
			offer(r.Cond)
		case *Join:
			keepsUnmatched := r.Kind == Full || (r.Left == path[i+1] && (r.Kind == Left || r.Kind == Anti))
			if r.On != nil && !keepsUnmatched && !r.Lateral {
				offer(r.On)
			}
		}
		f.passThrough(path[i+1])
	}
	return choice
}

// A keyFinder finds the keys for a scan in the conditions of an operator above it.
type keyFinder struct {
	scan    *SystemScan
	at      Rel
	columns map[ID]int // the inputs of at that have the values of a key column, with its position
}

// passThrough makes f.columns the outputs of f.at on which a condition can move to its input from.
func (f *keyFinder) passThrough(from Rel) {
	keep := func(passes func(ID) bool) { maps.DeleteFunc(f.columns, func(id ID, _ int) bool { return !passes(id) }) }
	switch r := f.at.(type) {
	case *Filter, *Sort, *ProjectSet:
	case *Project:
		for _, c := range r.Columns {
			if column, ok := f.column(c.Expr); ok {
				f.columns[c.ID] = column
			}
		}
	case *Join:
		keep(func(ID) bool { return r.Kind == Inner || (r.Kind != Full && from == r.Left) })
	case *Aggregate:
		keep(func(id ID) bool { return slices.Contains(r.Group, id) })
	case *Window:
		keep(func(id ID) bool {
			return slices.ContainsFunc(r.By, func(e *Expr) bool { return e.Op == Column && e.ID == id })
		})
	case *Set:
		renamed := map[ID]int{}
		for i, id := range from.Outputs() {
			if column, ok := f.columns[id]; ok && r.Kind == Union {
				renamed[r.Columns[i]] = column
			}
		}
		f.columns = renamed
	default:
		clear(f.columns)
	}
	EachExpr(f.at, func(e *Expr) {
		if IsVolatile(e) { // it must see all rows
			clear(f.columns)
		}
	})
}

// column returns the position of the key column whose values an expression has.
func (f *keyFinder) column(e *Expr) (column int, ok bool) {
	for e.Op == Cast && e.Kind() == e.Args[0].Kind() && (e.Kind() == value.Int8 || isRelabel(e) || e.Type.Base() == value.Varchar) {
		e = e.Args[0]
	}
	column, ok = f.columns[e.ID]
	return column, ok && e.Op == Column
}

// options returns lists of keys. The condition is only true for a row that has one key of each list.
func (f *keyFinder) options(cond *Expr, class virtualtable.KeyClass) (list [][]SystemKey) {
	add := func(operand *Expr, kind value.Kind, k SystemKey) {
		var ok bool
		k.Column, ok = f.column(operand)
		if !ok || !f.scan.Table.IsKey(k.Column, class) || !SameKeyKind(kind, operand.Kind()) {
			return
		}
		if k.Source, ok = sourceOf(f.at, k.Value); ok {
			list = append(list, []SystemKey{k})
		}
	}
	switch args := cond.Args; {
	case cond.Op == And:
		for _, a := range args {
			list = append(list, f.options(a, class)...)
		}
	case cond.Op == Or:
		var union []SystemKey
		for _, a := range args {
			options := f.options(a, class)
			if len(options) == 0 || len(union) > virtualtable.MaxKeys {
				return nil
			}
			union = append(union, options[0]...)
		}
		return [][]SystemKey{union}
	case cond.Op == Compare && cond.Test == Equal:
		add(args[0], args[1].Kind(), SystemKey{Value: args[1]})
		add(args[1], args[0].Kind(), SystemKey{Value: args[0]})
	case cond.Op == Call && cond.Func.Name == anyEqual && args[1].Kind() == value.Array:
		add(args[0], args[1].Type.Element, SystemKey{Value: args[1]})
	case cond.Op == Call && len(args) == 2 && cond.Func.User == nil && prefixTests[patternTest(cond.Func)] != nil:
		add(args[0], args[1].Kind(), SystemKey{Value: args[1], Match: cond.Func})
	}
	return list
}

// sourceOf returns a small operator below at, for whose rows an expression takes at least the values that it takes in at. The operator is nil
// if the expression needs no row. It returns false if the values cannot be computed a second time.
func sourceOf(at Rel, e *Expr) (source Rel, ok bool) {
	if !canRecompute(e, maxKeyNesting) {
		return nil, false
	}
	var inputs ColumnSet
	for _, in := range at.Inputs() {
		inputs.addOutputs(in)
	}
	need := ExprColumns(e).intersect(inputs)
	if !need.Intersects(inputs) {
		return nil, true
	}
	isStrict := nullPropagating(e).Intersects(need)
	for r := inputWith(at, need, true); r != nil; r = inputWith(r, need, isStrict) {
		f, isFiltered := source.(*Filter)
		if isFiltered && inputWith(r, need, isStrict) == nil && canRecompute(f.Cond, maxKeyNesting) {
			break // the filter of the last operator leaves fewer keys
		}
		source = r
	}
	return source, source != nil && canRerun(source, maxKeyNesting)
}

// inputWith returns the input from which an operator takes some columns, nil if there is none. Unless ignoresNulls is set, it also returns nil
// if the operator may replace them by nulls.
func inputWith(r Rel, need ColumnSet, ignoresNulls bool) Rel {
	inputs := r.Inputs()
	switch r := r.(type) {
	case *Filter, *Project, *Sort, *Aggregate, *Window, *ProjectSet, *Limit:
	case *Join:
		if r.Kind == Full && !ignoresNulls {
			return nil
		}
		if r.Lateral || (r.Kind == Left && !ignoresNulls) {
			inputs = inputs[:1]
		}
	default:
		return nil
	}
	if i := slices.IndexFunc(inputs, func(in Rel) bool { return need.isSubsetOf(OutputSet(in)) }); i >= 0 {
		return inputs[i]
	}
	return nil
}

// maxKeyNesting is how deep the subqueries of a key can be nested. Each level doubles the work.
const maxKeyNesting = 3

// canRecompute reports whether a second evaluation of an expression has the same result, no effect, and no request to a shard.
func canRecompute(e *Expr, nesting int) bool {
	if e.Op == Call && (e.Func.Volatile || e.Func.Session) {
		return false
	}
	if e.Sub != nil && (nesting == 0 || !canRerun(e.Sub, nesting-1)) {
		return false
	}
	return !slices.ContainsFunc(e.Args, func(a *Expr) bool { return !canRecompute(a, nesting) })
}

// canRerun is canRecompute for an operator.
func canRerun(r Rel, nesting int) (can bool) {
	switch r.(type) {
	case *SystemScan, *Values, *WorkingTable, *Filter, *Project, *ProjectSet, *Join, *Set, *Aggregate, *Sort, *Limit:
		can = !slices.ContainsFunc(r.Inputs(), func(in Rel) bool { return !canRerun(in, nesting) })
		EachExpr(r, func(e *Expr) { can = can && canRecompute(e, nesting) })
	}
	return can
}
