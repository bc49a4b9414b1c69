package plan

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/value"
)

// A Volatility says what the value of an expression depends on besides its columns and parameters. The classes are PostgreSQL's.
type Volatility byte

// The classes, in ascending order. An expression has the highest class of its parts.
const (
	// ImmutableClass depends on nothing else, so an index or a generated column can store it.
	ImmutableClass Volatility = iota
	// StableClass also depends on the snapshot, the settings or the time of its statement. Rewrites can move, copy and drop it.
	// A condition can search for its value: see rewrite_stable.go.
	StableClass
	// VolatileClass has another value at each call, or an effect: see rewrite_volatile.go.
	VolatileClass
)

// VolatilityOf returns the class of an expression with its subqueries.
func VolatilityOf(e *Expr) Volatility {
	if IsVolatile(e) {
		return VolatileClass
	}
	class := ImmutableClass
	e.Walk(func(e *Expr) bool {
		if isStableOperator(e) {
			class = StableClass
		}
		return class == ImmutableClass
	})
	return class
}

// IsVolatile reports whether an expression has the VolatileClass.
func IsVolatile(e *Expr) bool {
	return e.Op == Call && e.Func.Volatile || e.Sub != nil && Volatile(e.Sub) || slices.ContainsFunc(e.Args, IsVolatile)
}

// isStableOperator reports whether the top of an expression that is not volatile keeps it from being immutable.
func isStableOperator(e *Expr) bool {
	switch e.Op {
	case Now:
		return true
	case Cast, Assign:
		return !isImmutableCast(e.Args[0].Kind(), e.Kind())
	case Call:
		if e.Func.User != nil {
			return !e.Func.User.Immutable
		}
		return isStableBuiltIn(e)
	}
	return e.Sub != nil
}

// formattingFunctions read or write values in the style of the session.
var formattingFunctions = []string{"to_char", "concat", "concat_ws", "format", "to_date", "to_timestamp", function.TimestampOfText, "age"}

// isStableBuiltIn reports whether the call of a built-in function depends on the session. For most, the types of the arguments decide.
func isStableBuiltIn(e *Expr) bool {
	f := e.Func
	isOfRanges := f.Result.Subtype() != value.Null || f.Name == "@>" || f.Name == "<@"
	withZone := f.Name != "timezone" && !isOfRanges && slices.ContainsFunc(e.Args, func(a *Expr) bool { return a.Kind() == value.TimestampTZ })
	writesRecord := f.Result == value.Text && slices.ContainsFunc(e.Args, func(a *Expr) bool { return a.Type.OfRecords() })
	return f.Session || f.Stable || withZone || writesRecord || function.TakesLocale(f.Name) || f.IsZonedPath() || f.UsesDefaultConfiguration() ||
		slices.Contains(formattingFunctions, f.Name)
}

// isImmutableCast reports whether a cast does not depend on the time zone and the date style.
func isImmutableCast(from, to value.Kind) bool {
	switch {
	case from == to || from == value.Null:
		return true
	case from == value.TimestampTZ || to == value.TimestampTZ, to == value.TimeTZ, from == value.Enum || to == value.Enum, // labels can be renamed
		from == value.Record || to == value.Record:
		return false
	case from == value.Text:
		return !to.Day() && !to.Subtype().Day() && to != value.Time
	}
	return to != value.Text || (!from.Day() && !from.Subtype().Day())
}

// IsStatementConstant reports whether an expression has one value for all rows of its statement.
func IsStatementConstant(e *Expr) bool { return !readsRow(e) && !IsVolatile(e) }

// readsRow reports whether an expression refers to a column that none of its subqueries defines.
func readsRow(e *Expr) bool {
	return e.Op == Column || e.Sub != nil && (isCorrelated(e.Sub) || ReadsWorkingTable(e.Sub)) || slices.ContainsFunc(e.Args, readsRow)
}
