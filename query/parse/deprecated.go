package parse

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"
)

// Lift is Parameterize.
//
// Deprecated: Use Parameterize.
func Lift(n *pgquery.Node, first int) []LiftedConstant { return Parameterize(n, first) }

// Lifted is LiftedConstant.
//
// Deprecated: Use LiftedConstant.
type Lifted = LiftedConstant

// CutDivision is CutShardClause.
//
// Deprecated: Use CutShardClause.
func CutDivision(sql string) (string, ShardClause, error) { return CutShardClause(sql) }

// Division is ShardClause.
//
// Deprecated: Use ShardClause.
type Division = ShardClause

// Behind is AfterKeyword.
//
// Deprecated: Use AfterKeyword.
func Behind(sql, word string) int { return AfterKeyword(sql, word) }
