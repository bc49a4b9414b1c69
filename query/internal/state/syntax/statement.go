package syntax

import (
	"cmp"
	"strings"
	"sync"
	"sync/atomic"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// ParseOne parses a query string with at most one statement, and returns nil for none.
func ParseOne(sql string) (*pgquery.Node, error) {
	list, err := parse.Parse(sql)
	switch {
	case err != nil:
		return nil, err
	case len(list) > 1:
		return nil, sqlstate.New(sqlstate.SyntaxError, "cannot insert multiple commands into a prepared statement")
	case len(list) == 0:
		return nil, nil
	}
	return list[0].Stmt, nil
}

// parsedStatements caches the parse trees of short statements without a plan, such as BEGIN and COMMIT.
var parsedStatements sync.Map

// maxParsedBytes bounds the length of such a statement, maxParsed their number.
const maxParsedBytes, maxParsed = 16, 64

var parsedCount atomic.Int32

// parseCached parses at most one statement, and caches the trees of short transaction statements in
// parsedStatements. The result must not be changed.
func parseCached(sql string) (*pgquery.Node, error) {
	if len(sql) > maxParsedBytes {
		return ParseOne(sql)
	}
	if n, ok := parsedStatements.Load(sql); ok {
		return n.(*pgquery.Node), nil
	}
	n, err := ParseOne(sql)
	if err == nil && n.GetTransactionStmt() != nil && parsedCount.Add(1) <= maxParsed {
		parsedStatements.Store(strings.Clone(sql), n)
	}
	return n, err
}

// HasPlan reports whether a statement needs a plan: it is a SELECT, INSERT, UPDATE, DELETE or MERGE.
func HasPlan(n *pgquery.Node) bool {
	return n.GetSelectStmt() != nil || n.GetInsertStmt() != nil || n.GetUpdateStmt() != nil || n.GetDeleteStmt() != nil || n.GetMergeStmt() != nil ||
		n.GetCallStmt() != nil
}

// OnlySelects reports whether a statement is a SELECT that changes nothing.
func OnlySelects(n *pgquery.Node) bool {
	for _, e := range n.GetSelectStmt().GetWithClause().GetCtes() {
		if e.GetCommonTableExpr().GetCtequery().GetSelectStmt() == nil {
			return false
		}
	}
	return n.GetSelectStmt() != nil
}

// IsQueryOrDML reports whether a statement is one that can have variables: SELECT, INSERT, UPDATE, DELETE, MERGE or CALL.
func IsQueryOrDML(n *pgquery.Node) bool {
	return HasPlan(n) && FirstSelect(n).GetIntoClause() == nil
}

// RefersTo reports whether a statement has an unqualified reference to the relation or WITH query name.
func RefersTo(n *pgquery.Node, name string) (found bool) {
	parse.Walk(n.ProtoReflect(), func(n any) bool {
		r, _ := n.(*pgquery.RangeVar)
		found = found || r.GetRelname() == name && r.Schemaname == ""
		return !found
	})
	return found
}

// WithClause returns a pointer to the field with a statement's WITH clause, nil if it can have none.
func WithClause(n *pgquery.Node) **pgquery.WithClause {
	switch q := n.GetNode().(type) {
	case *pgquery.Node_SelectStmt:
		return &q.SelectStmt.WithClause
	case *pgquery.Node_InsertStmt:
		return &q.InsertStmt.WithClause
	case *pgquery.Node_UpdateStmt:
		return &q.UpdateStmt.WithClause
	case *pgquery.Node_DeleteStmt:
		return &q.DeleteStmt.WithClause
	case *pgquery.Node_MergeStmt:
		return &q.MergeStmt.WithClause
	}
	return nil
}

// Innermost returns the statement inside EXPLAIN, DECLARE and CREATE TABLE AS, and any other statement itself.
func Innermost(n *pgquery.Node) *pgquery.Node {
	if inner := cmp.Or(n.GetExplainStmt().GetQuery(), n.GetDeclareCursorStmt().GetQuery(), n.GetCreateTableAsStmt().GetQuery()); inner != nil {
		return Innermost(inner)
	}
	return n
}

// FirstSelect returns a SELECT, or the first operand of its set operations, which has its INTO. It returns nil for other statements.
func FirstSelect(n *pgquery.Node) *pgquery.SelectStmt {
	s := n.GetSelectStmt()
	for s.GetLarg() != nil {
		s = s.Larg
	}
	return s
}
