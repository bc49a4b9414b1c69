package rowwriter

import (
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/executor/exec"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/state/settings"
	"github.com/phantomdb/phantomdb/query/internal/state/sqlerror"
	"github.com/phantomdb/phantomdb/query/internal/statement/plexec"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// Checks holds the compiled CHECK constraints of a table, ready to test rows.
type Checks struct {
	bound      *binder.Checks
	conditions *exec.Conditions
	calls      exec.Caller
	useSession bool // the result may depend on the plexec.WritingSession
	err        error
}

// CompileChecks binds and compiles CHECK constraints of a table, for sessions with a style. It keeps an error for FirstViolation to return.
func CompileChecks(t *catalog.Table, list []catalog.Check, style settings.TextStyle) *Checks {
	c := &Checks{calls: plexec.CheckCallsOf(t)}
	if c.bound, c.err = binder.BindChecks(t, list); c.err == nil {
		c.useSession = slices.ContainsFunc(c.bound.Conditions, mayUseSession)
		c.conditions, c.err = exec.CompileConditions(plan.MapExprs(c.bound.Conditions, style.ApplyToExpr), c.bound.Columns, c.bound.Types)
	}
	return c
}

// Columns returns the columns that the constraints read, some of them repeatedly.
func (c *Checks) Columns() (list []int) {
	if c.err != nil {
		return nil
	}
	for _, cond := range c.bound.Conditions {
		cond.ReferencedColumns(func(id plan.ID) {
			if i := slices.Index(c.bound.Columns, id); i >= 0 {
				list = append(list, i)
			}
		})
	}
	return list
}

// mayUseSession reports whether a condition may depend on now() or on the text style. The classes of volatility miss some cases: a day
// that is added in a time zone, the cast of an array, the text of an interval or a float, and a function that is wrongly declared IMMUTABLE.
func mayUseSession(cond *plan.Expr) bool {
	uses := plan.VolatilityOf(cond) != plan.ImmutableClass
	cond.Walk(func(e *plan.Expr) bool {
		uses = uses || e.Op == plan.Call && e.Func.User != nil || e.Type.Contains(func(k value.Kind) bool {
			return k.Day() || k == value.TimeTZ || k == value.Interval || k == value.Float4 || k == value.Float8
		})
		return !uses
	})
	return uses
}

// checksOf returns all CHECK constraints of a table, compiled for a style.
func checksOf(t *catalog.Table, style settings.TextStyle) *Checks {
	return t.Derive(style.Key("checks"), func() any { return CompileChecks(t, t.Checks, style) }).(*Checks) //nolint:forcetypeassert // see the function
}

// ChecksUseSession reports whether the writer of a table must put a plexec.WritingSession into its context.
func ChecksUseSession(t *catalog.Table) bool {
	return len(t.Checks) > 0 && checksOf(t, settings.TextStyle{}).useSession
}

// FirstViolation returns the first row that violates a constraint, and which constraint. valid is the number of rows before
// it: all rows if none does, and then check is nil. An error is that of the row after the valid ones.
func (c *Checks) FirstViolation(ctx context.Context, tx *txn.Tx, rows [][]value.Value) (valid int, check *catalog.Check, err error) {
	if c.err != nil {
		return 0, nil, c.err
	}
	session := plexec.WritingSessionOf(ctx)
	if session.Began.IsZero() && c.calls != nil { // functions must get the same now()
		session.Began = tx.Time()
		ctx = plexec.WithWritingSession(ctx, session)
	}
	in := exec.Input{Now: session.Now(tx), Bucket: -1, Calls: c.calls}
	row, i, err := c.conditions.FirstFalse(ctx, &in, rows)
	switch {
	case err != nil:
		return row, nil, err
	case row < 0:
		return len(rows), nil, nil
	}
	return row, &c.bound.List[i], nil
}

// CheckConstraints tests new rows against NOT NULL, and then against the CHECK constraints of their table. The values of a row begin at the
// column first. It returns how many leading rows satisfy both, and the error of the next row.
func CheckConstraints(ctx context.Context, tx *txn.Tx, t *catalog.Table, rows [][]value.Value, first int) (valid int, err error) {
	valid, err = checkNotNull(t, rows, first)
	if len(t.Checks) > 0 && valid > 0 {
		next := make([][]value.Value, valid)
		for i := range next {
			next[i] = rows[i][first:]
		}
		passed, check, failure := checksOf(t, plexec.WritingSessionOf(ctx).TextStyle()).FirstViolation(ctx, tx, next)
		if check != nil {
			failure = sqlstate.Wrap(sqlstate.CheckViolation, sqlerror.FailingRow(t, next[passed]), "new row for relation %q violates check constraint %q", t.Name, check.Name).
				On(t.QualifiedName(), "", check.Name)
		}
		if failure != nil {
			valid, err = passed, failure
		}
	}
	if err != nil {
		err = describeCarried(ctx, tx, t, rows[valid][first:][:len(t.Columns)], err)
	}
	return valid, err
}

// checkNotNull is CheckConstraints for NOT NULL. A new row gets its hidden ID later.
func checkNotNull(t *catalog.Table, rows [][]value.Value, first int) (valid int, err error) {
	for n, row := range rows {
		values := row[first:]
		for i := range t.Columns {
			if c := &t.Columns[i]; c.NotNull && values[i].IsNull() && !c.Hidden && !c.Dropped() {
				return n, sqlstate.Wrap(sqlstate.NotNullViolation, sqlerror.FailingRow(t, values), "null value in column %q of relation %q violates not-null constraint", c.Name, t.Name).
					On(t.QualifiedName(), c.Name, "")
			}
		}
	}
	return len(rows), nil
}

// WithoutConstraints returns a table without its CHECK constraints and foreign keys. It serves to rewrite existing
// rows, which may violate constraints that are not validated.
func WithoutConstraints(t *catalog.Table) *catalog.Table {
	if len(t.Checks)+len(t.ForeignKeys) == 0 {
		return t
	}
	c := *t
	c.Checks, c.ForeignKeys = nil, nil
	return &c
}
