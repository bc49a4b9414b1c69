package binder

import (
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/value"
)

// clockLiteral returns the expression for a literal such as 'now' or 'tomorrow 8:00' as a date or time, and nil for all
// others. PostgreSQL converts such a literal when it parses the statement. Here it becomes an expression of the
// transaction's start time, so that a cached plan stays right on another day.
func clockLiteral(e *plan.Expr, t value.Type) *plan.Expr {
	word, clock := value.ClockWord(e.Value.Text())
	if word == "" || !t.Kind.Info().HasClock || (!t.Kind.Day() && word != "now") {
		return nil
	}
	now := &plan.Expr{Op: plan.Now, Type: value.Type{Kind: value.Timestamp}, At: e.At}
	if t.Kind == value.TimeTZ {
		now = plan.TransactionStart()
	}
	if word == "now" {
		return plan.Convert(now, t)
	}
	day := plan.Convert(now, value.Type{Kind: value.Date})
	if n := value.DaysFromToday(word); n != 0 {
		days := &plan.Expr{Op: plan.Constant, Type: value.Type{Kind: value.Int4}, Value: value.NewInt(value.Int4, int64(n)), At: e.At}
		day = &plan.Expr{Op: plan.Calculate, N: int(value.Add), Type: day.Type, Args: []*plan.Expr{day, days}, At: e.At}
	}
	if clock == "" {
		return plan.Convert(day, t)
	}
	if _, err := value.Parse(e.Value.Text(), t); err != nil {
		return nil // the caller parses it too, and reports the error
	}
	join := plan.ScalarFunction("||", value.Text, value.Text)
	iso := plan.NewCall(plan.ScalarFunction("to_char", value.Timestamp, value.Text), plan.Convert(day, value.Type{Kind: value.Timestamp}), plan.TextConstant("YYYY-MM-DD"))
	return plan.Convert(plan.NewCall(join, iso, plan.TextConstant(" "+clock)), t)
}
