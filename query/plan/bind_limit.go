package plan

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/value"
)

// limit binds LIMIT and OFFSET. Without OFFSET and locking, it puts the limit below a projection of sorted rows that calls
// functions with an effect.
func (b *binder) limit(s *scope, rel Rel, q *pgquery.SelectStmt) (Rel, error) {
	if q.LimitCount == nil && q.LimitOffset == nil {
		return rel, nil
	}
	l := &Limit{Input: rel}
	for _, part := range []struct {
		n    *pgquery.Node
		name string
		to   **Expr
	}{{q.LimitCount, "LIMIT", &l.Count}, {q.LimitOffset, "OFFSET", &l.Offset}} {
		if part.n == nil {
			continue
		}
		e, err := b.expr(&scope{outer: s.outer, ctes: s.ctes, place: part.name}, part.n)
		if err == nil {
			e, err = b.coerce(e, value.Type{Kind: value.Int8}, "argument of "+part.name)
		}
		if err != nil {
			return nil, err
		}
		if e.Op != Constant || !e.Value.IsNull() { // LIMIT ALL is a null
			*part.to = e
		}
	}
	if p, ok := rel.(*Project); ok && l.Offset == nil && len(q.LockingClause) == 0 {
		if _, sorted := p.Input.(*Sort); sorted && slices.ContainsFunc(p.Columns, func(c Computed) bool { return needsSessionNode(c.Expr) }) {
			l.Input = p.Input // functions with an effect are not called for the rows beyond the limit
			return &Project{Input: l, Columns: p.Columns}, nil
		}
	}
	return l, nil
}
