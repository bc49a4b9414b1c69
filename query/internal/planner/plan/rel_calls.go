package plan

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/value"
)

// PostgreSQL takes one row at a time through a plan, and a function with an effect can tell: it sees the rows that its statement has
// written so far, and it is not called for rows beyond a LIMIT. So an operator that calls such a function gets its input one row at a
// time. Operators below it, and plans without such calls, stay vectorized.

// Functions that read the state of the session.
var (
	// CurrentSetting has the arguments of current_setting: the name and missing_ok.
	CurrentSetting = &function.Scalar{Name: "current_setting", Args: []value.Kind{value.Text, value.Bool}, Result: value.Text, Session: true}
	// ChangingSetting is CurrentSetting where the statement may change the setting. ChangingFact likewise returns the system.Fact with a number.
	ChangingSetting = &function.Scalar{Name: CurrentSetting.Name, Args: CurrentSetting.Args, Result: value.Text, Session: true, Volatile: true}
	ChangingFact    = &function.Scalar{Name: "session fact", Args: []value.Kind{value.Int4}, Session: true, Volatile: true}
	TriggerDepth    = &function.Scalar{Name: "pg_trigger_depth", Result: value.Int4, Session: true}
)

// Calls is a set of kinds of calls.
type Calls uint16

// The kinds of calls.
const (
	// CallsWriter is a user-defined volatile function, which can write any row.
	CallsWriter Calls = 1 << iota
	// CallsReader is a user-defined stable or immutable function, which reads the snapshot of its caller.
	CallsReader
	// CallsEffect is a built-in function other than nextval that changes the session or depends on such changes, such as set_config.
	CallsEffect
	CallsNextval
	// CallsSession is any function that the session computes.
	CallsSession
	// CallsReaderPerRow is a CallsReader that runs for each row: see rewrite_stable.go.
	CallsReaderPerRow
	// CallsSetConfig is the CallsEffect set_config.
	CallsSetConfig
	// CallsSetter is a user-defined function that may call set_config, even if it is declared stable.
	CallsSetter
	// CallsLock is a LockRows.
	CallsLock
)

// ChangesSession are the calls that have an effect.
const ChangesSession = CallsWriter | CallsEffect | CallsNextval

// CallsOf returns the calls in an expression and its subqueries.
func CallsOf(e *Expr) (calls Calls) {
	if e.Op == Call && (e.Func.Session || e.Func.User != nil) { // the argument of a user-defined aggregate stands for its functions
		switch calls = CallsSession; {
		case e.Func.User != nil && e.Func.User.Stable:
			if calls |= CallsReader; !e.Func.User.Once {
				calls |= CallsReaderPerRow
			}
		case e.Func.User != nil:
			calls |= CallsWriter
		case e.Func.Name == function.Nextval:
			calls |= CallsNextval
		case e.Func.Name == function.SetConfig:
			calls |= CallsEffect | CallsSetConfig
		case e.Func.Volatile && !function.IsSize(e.Func.Name) && e.Func.Name != function.BlockingBackends: // these ask other nodes, for a batch
			calls |= CallsEffect
		}
		if e.Func.User != nil && e.Func.User.SetsConfig {
			calls |= CallsSetter
		}
	}
	if e.Sub != nil {
		calls |= CallsBelow(e.Sub)
	}
	for _, a := range e.Args {
		calls |= CallsOf(a)
	}
	return calls
}

// OwnCalls returns the calls in the expressions of an operator.
func OwnCalls(r Rel) (calls Calls) {
	EachExpr(r, func(e *Expr) { calls |= CallsOf(e) })
	switch r := r.(type) {
	case *Gather:
		for _, e := range r.Given {
			calls |= CallsOf(e)
		}
	case *Shared: // any reader can be the first
		calls |= r.calls
	}
	return calls
}

// CallsBelow returns the calls of an operator and of those below it.
func CallsBelow(r Rel) Calls {
	calls := OwnCalls(r)
	switch r := r.(type) { // each statement asks, and Inputs allocates
	case *Project:
		return calls | CallsBelow(r.Input)
	case *Filter:
		return calls | CallsBelow(r.Input)
	case *LockRows:
		return CallsLock | CallsBelow(r.Input)
	case *Join:
		return calls | CallsBelow(r.Left) | CallsBelow(r.Right)
	}
	for _, in := range r.Inputs() {
		calls |= CallsBelow(in)
	}
	return calls
}

// RunsRowByRow reports whether the result or the effects of a plan could show that it calls functions for a batch of rows. nextval
// alone shows it only below a limit, or if a row has several calls for one sequence. So most inserts with a serial key stay vectorized.
func RunsRowByRow(r Rel) bool {
	calls := CallsBelow(r)
	if calls&CallsLock != 0 && locksForEachRow(r) {
		return true
	}
	return calls&(CallsWriter|CallsReaderPerRow|CallsEffect) != 0 || calls&CallsNextval != 0 && showsSequenceOrder(r, false, new([]*Expr))
}

// showsSequenceOrder implements RunsRowByRow for nextval. sequences collects the arguments of the calls.
func showsSequenceOrder(r Rel, limited bool, sequences *[]*Expr) (shows bool) {
	switch r.(type) {
	case *Values, *Shared: // a list computes row after row anyway, and the calls of shared rows are in their With
		return limited && OwnCalls(r)&CallsNextval != 0
	}
	EachExpr(r, func(e *Expr) {
		e.Walk(func(e *Expr) bool {
			if e.Op == Call && e.Func.Session && e.Func.Name == function.Nextval {
				shows = shows || limited || slices.ContainsFunc(*sequences, e.Args[0].Same)
				*sequences = append(*sequences, e.Args[0])
			}
			shows = shows || e.Sub != nil && showsSequenceOrder(e.Sub, limited, sequences)
			return !shows
		})
	})
	return shows || slices.ContainsFunc(r.Inputs(), func(in Rel) bool { return showsSequenceOrder(in, limited || stopsEarly(r), sequences) })
}

// stopsEarly reports whether an operator is a limit that may not take all rows of its input.
func stopsEarly(r Rel) bool {
	l, ok := r.(*Limit)
	return ok && l.Count != nil && !l.isBarrier()
}

// NextvalIn returns the call of nextval that an expression is, apart from casts. It returns nil for other expressions, and for nil.
func NextvalIn(e *Expr) *Expr {
	for e != nil && (e.Op == Cast || e.Op == Assign) {
		e = e.Args[0]
	}
	if e == nil || e.Op != Call || !e.Func.Session || e.Func.Name != function.Nextval || IsVolatile(e.Args[0]) {
		return nil
	}
	return e
}

// SerialRows returns for each column the rows of a list in which it is the next number of a sequence. It returns nil unless the numbers of a
// column can be drawn at once: each has one sequence of its own, and the list has no other calls.
func (r *Values) SerialRows() (serial [][]int32) {
	hasSerial := func(row []*Expr) bool {
		return slices.ContainsFunc(row, func(e *Expr) bool { return NextvalIn(e) != nil })
	}
	if len(r.Rows) < 2 || !slices.ContainsFunc(r.Rows, hasSerial) || OwnCalls(r) != CallsSession|CallsNextval {
		return nil
	}
	serial = make([][]int32, len(r.Columns))
	var sequences []*Expr
	for column := range r.Columns {
		for i, row := range r.Rows {
			e := row[column]
			switch call := NextvalIn(e); {
			case CallsOf(e) == 0:
				continue
			case call == nil:
				return nil
			case serial[column] == nil:
				if slices.ContainsFunc(sequences, call.Args[0].Same) {
					return nil
				}
				sequences = append(sequences, call.Args[0])
			case !e.Same(r.Rows[serial[column][0]][column]):
				return nil
			}
			serial[column] = append(serial[column], int32(i))
		}
	}
	return serial
}

// DrawsForManyRows reports whether batches would draw the numbers of several rows by one call.
func DrawsForManyRows(r Rel) bool {
	source := r
	for p, ok := source.(*Project); ok; p, ok = source.(*Project) {
		source = p.Input
	}
	v, isList := source.(*Values)
	return (!isList || len(v.Rows) > 1) && CallsBelow(r)&CallsNextval != 0 && !RunsRowByRow(r)
}

// ReadAhead returns the operator of a plan whose rows should all be read before the first call of a volatile user-defined function,
// nil if there is none. It also reports whether the plan still reads rows after that call. Only then the transaction must be able to
// hide later writes from it, which bounds their size.
func ReadAhead(r Rel) (ahead Rel, readsLater bool) {
	limited, top := false, r
	for CallsBelow(r)&CallsWriter != 0 {
		in := r.Inputs()
		if OwnCalls(r)&CallsReader != 0 || subqueriesScan(r) || len(in) > 1 && Reads(r) {
			return nil, true
		}
		if len(in) != 1 {
			return nil, false
		}
		r, limited = in[0], limited || stopsEarly(r)
	}
	switch {
	case r == top || !Reads(r):
		return nil, false
	case limited: // most rows may never be needed
		return nil, true
	}
	return r, false
}

// Reads reports whether a plan reads stored rows, by itself or through a stable function.
func Reads(r Rel) bool { return OwnReads(r) || slices.ContainsFunc(r.Inputs(), Reads) }

// Scans reports whether a plan or one of its subqueries reads the rows or an index of the table with an ID.
func Scans(r Rel, table uint32) (found bool) {
	if s, ok := r.(*Scan); ok && s.Table.ID == table {
		return true
	}
	scans := func(r Rel) bool { return Scans(r, table) }
	EachExpr(r, func(e *Expr) { found = found || slices.ContainsFunc(subqueries(e), scans) })
	return found || slices.ContainsFunc(r.Inputs(), scans)
}

// OwnReads is Reads for an operator without its inputs.
func OwnReads(r Rel) bool {
	_, isScan := r.(*Scan)
	shared, _ := r.(*Shared)
	return isScan || (shared != nil && shared.reads) || OwnCalls(r)&CallsReader != 0 || subqueriesScan(r)
}

// subqueriesScan reports whether Reads is true for a subquery in the expressions of an operator.
func subqueriesScan(r Rel) (found bool) {
	EachExpr(r, func(e *Expr) { found = found || slices.ContainsFunc(subqueries(e), Reads) })
	return found
}

// Replace returns a plan with another operator in the place of old, which must not be in a subquery.
func Replace(r, old, with Rel) Rel {
	if r == old {
		return with
	}
	return rebuild(r, func(in Rel) Rel { return Replace(in, old, with) }, func(e *Expr) *Expr { return e })
}

// SoleExpression returns the expression of a query that selects one and has nothing else, nil for other queries.
func SoleExpression(q *Query) *Expr {
	if len(q.Columns) != 1 {
		return nil
	}
	p, ok := q.Rel.(*Project)
	if !ok || len(p.Columns) != 1 || p.Columns[0].ID != q.Columns[0].ID {
		return nil
	}
	if v, ok := p.Input.(*Values); !ok || len(v.Rows) != 1 || len(v.Columns) > 0 {
		return nil
	}
	return p.Columns[0].Expr
}

// LimitRows returns the first n rows of a query. The limit goes below projections, as a LIMIT clause would.
func LimitRows(r Rel, n int) Rel {
	switch r := r.(type) {
	case *Project:
		return &Project{Input: LimitRows(r.Input, n), Columns: r.Columns}
	case *With:
		return r.of(LimitRows(r.Input, n), r.Query)
	}
	return &Limit{Input: r, Count: &Expr{Op: Constant, Type: value.Type{Kind: value.Int8}, Value: value.NewInt(value.Int8, int64(n))}}
}
