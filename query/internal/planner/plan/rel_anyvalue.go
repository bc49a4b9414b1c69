package plan

import "github.com/phantomdb/phantomdb/query/internal/types/function"

const anyValueName = "any value"

// AnyValue returns the aggregate for a column that a query uses without grouping by it. All such aggregates of a group take their values
// from the same row, so they do not skip nulls. isDetermined says that the grouping columns determine the column.
func AnyValue(id ID, column *Expr, isDetermined bool) Aggregation {
	return Aggregation{ID: id, Func: function.Aggregates(anyValueName)[0], Args: []*Expr{column}, isDetermined: isDetermined}
}

// IsAnyValue reports whether an aggregate is a result of AnyValue.
func IsAnyValue(a *Aggregation) bool { return a.Func.Name == anyValueName }
