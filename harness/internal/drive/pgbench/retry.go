package pgbench

import (
	"context"
	"errors"
	"slices"

	"github.com/jackc/pgx/v5/pgconn"
)

// A checkpoint is where a retry begins: at the start of the script, or after its last commit.
type checkpoint struct {
	step   int
	rand   Rand
	rounds []int64
	// committed says that a transaction of the script was committed.
	committed bool
	// stale says that a commit came after the checkpoint, within a step or a pipeline. A retry would repeat it.
	stale bool
}

// CanRetry reports whether Retry can follow an error whose outcome is known. It cannot if the error came after a commit in the same
// text (\;) or pipeline.
func (c *Client) CanRetry() bool { return !c.checkpoint.stale }

// Retry runs the last script again from its last commit, with the same random numbers. pgbench starts at the top, and so repeats the
// transactions that were committed.
func (c *Client) Retry(ctx context.Context, s *Script) error {
	c.rand, c.rounds = c.checkpoint.rand, append(c.rounds[:0], c.checkpoint.rounds...)
	return c.run(ctx, s, nil)
}

// setCheckpoint makes a retry begin at a step.
func (c *Client) setCheckpoint(step int, committed bool) {
	c.checkpoint = checkpoint{step: step, rand: c.rand, rounds: append(c.checkpoint.rounds[:0], c.rounds...), committed: committed}
}

// noteCommit records a commit within a step. The checkpoint is stale until the step ends outside of a transaction.
func (c *Client) noteCommit() { c.checkpoint.committed, c.checkpoint.stale = true, true }

// noteTag records a commit if the tag of a result is that of one.
func (c *Client) noteTag(tag pgconn.CommandTag) {
	if text := tag.String(); text == "COMMIT" || text == "PREPARE TRANSACTION" {
		c.noteCommit()
	}
}

// mayCommit reports whether the step can commit a transaction. status is that of the connection before.
func (s *step) mayCommit(status byte) bool {
	switch s.action {
	case syncPipeline, endPipeline:
		return true
	case send:
		return s.statement.mayCommit(status)
	}
	return false
}

// mayCommit reports whether a statement with these traits can commit a transaction. status is that of the connection before.
func (t traits) mayCommit(status byte) bool {
	switch {
	case t.isCompound:
		return true
	case status == 'I':
		return t.mayWrite || !slices.Contains([]string{"begin", "start", "select", "values", "table", "show", "set"}, t.firstWord)
	}
	return slices.Contains([]string{"commit", "end", "prepare"}, t.firstWord)
}

// IsOutcomeUnknown reports whether a text of SQL that has failed with err may still have committed a transaction, by the rules of a
// Client. status is that of conn before the text was sent.
func IsOutcomeUnknown(conn *pgconn.PgConn, sql string, status byte, err error) bool {
	return isOutcomeUnknown(conn, traitsOf(sql).mayCommit(status), err)
}

// MayWrite reports whether a text of SQL may change the database.
func MayWrite(sql string) bool {
	t := traitsOf(sql)
	return t.mayCommit('I') && (t.isCompound || !slices.Contains([]string{"commit", "end", "rollback"}, t.firstWord))
}

// isOutcomeUnknown reports whether a transaction may have been committed in spite of err: the connection broke after a statement that
// may commit was sent, or the server says that it does not know.
func isOutcomeUnknown(conn *pgconn.PgConn, mayCommit bool, err error) bool {
	return mayCommit && conn.IsClosed() && !pgconn.SafeToRetry(err) || serverIsUnsure(err)
}

// readOnlyCalls are the words before a parenthesis that write nothing: keywords, types and common functions. A missing one only
// costs a retry: a read whose connection breaks then has an unknown outcome.
var readOnlyCalls = []string{
	"all", "and", "any", "array", "as", "between", "by", "case", "cast", "distinct", "else", "except", "exists", "filter", "from", "having",
	"in", "intersect", "join", "lateral", "not", "on", "or", "over", "row", "select", "then", "union", "using", "values", "when", "where",
	"char", "decimal", "numeric", "varchar",
	"abs", "array_agg", "avg", "coalesce", "count", "date_trunc", "extract", "generate_series", "greatest", "least", "length", "lower",
	"max", "min", "now", "nullif", "pg_sleep", "random", "rank", "round", "row_number", "string_agg", "substring", "sum", "upper",
}

// serverIsUnsure reports whether the server itself does not know whether a transaction was committed.
func serverIsUnsure(err error) bool {
	var e *pgconn.PgError
	return errors.As(err, &e) && (e.Code == "40003" || e.Code == "08007") // statement_completion_unknown, transaction_resolution_unknown
}
