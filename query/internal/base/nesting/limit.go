package nesting

import (
	"fmt"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// A Limit is the greatest depth of a recursion.
type Limit struct {
	Levels int
	detail string // of the error, with a verb for Levels
}

// The limits, which docs/reference/limits.md lists.
var (
	// Syntax protects the stack of PostgreSQL's parser, which overflows somewhere above 20,000 levels.
	Syntax = Limit{10_000, "The syntax tree of a statement can be %d levels deep. Each operator of a chain adds a level."}
	// Query protects the binder, the optimizer and the executor. Views and WITH queries count where they are expanded.
	Query = Limit{500, "Queries and expressions can be nested %d levels deep."}
	// Joins counts the items of one FROM clause, which become a tree of that height.
	Joins = Limit{1_000, "A FROM clause can have %d items."}

	Block = Limit{500, "Statements of PL/pgSQL can be nested %d levels deep."}
	Calls = Limit{64, "Functions and triggers can call each other %d levels deep."}

	JSON     = Limit{5_000, "Arrays and objects of JSON can be nested %d levels deep."}
	JSONPath = Limit{10_000, "A jsonpath can be %d levels deep. Each operator of a chain adds a level."}
	// JSONPathRun also counts accessors, and the levels of the document that ** has entered.
	JSONPathRun = Limit{50_000, "The evaluation of a jsonpath can be %d levels deep."}

	// TextQuery counts all nodes, because a chain of operators is as deep as it is long.
	TextQuery = Limit{1 << 15, "A tsquery can have %d operands and operators."}
)

// Check returns an error if depth exceeds the limit.
func (l *Limit) Check(depth int) error {
	if depth > l.Levels {
		return l.Exceeded()
	}
	return nil
}

// Exceeded returns the error for input beyond the limit, with PostgreSQL's code and message.
func (l *Limit) Exceeded() *sqlstate.Error {
	return sqlstate.New(sqlstate.StatementTooComplex, "stack depth limit exceeded").With(fmt.Sprintf(l.detail, l.Levels), "")
}
