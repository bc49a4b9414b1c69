package query

import (
	"sync/atomic"
	"time"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/exec"
	"github.com/phantomdb/phantomdb/query/internal/binder"
	"github.com/phantomdb/phantomdb/query/internal/bulk"
	"github.com/phantomdb/phantomdb/query/internal/cursor"
	"github.com/phantomdb/phantomdb/query/internal/plan"
	"github.com/phantomdb/phantomdb/query/internal/plexec"
	"github.com/phantomdb/phantomdb/query/internal/rowsource"
	"github.com/phantomdb/phantomdb/query/internal/rowwriter"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// A statement is a statement that a session runs, with retries if necessary.
type statement struct {
	session      *Session
	sql          string
	node         *pgquery.Node // nil if the plan was found by the query string
	args         []value.Value
	types        []value.Type       // types of args; nil: inferred
	scan         *parse.Scanner     // the constants of the query string
	preparedStmt *Prepared          // the prepared statement; may be nil
	bare         string             // sql without SHARD BY
	shardBy      *parse.ShardClause // nil without one, which keeps every statement small
	key          []byte             // key in the plan cache; nil: not cached
	statistics   *catalog.AllStatistics
	keptPlan     *atomic.Pointer[compiled] // replaces the plan cache for one of lockingParts; may be nil

	// In a running plan, args has the client's parameters (given counts them), and then the constants in lifted.
	lifted []liftedConstant
	given  int

	explained *explainOptions // options of EXPLAIN; nil for other statements
	report    *exec.Report    // what operators did; may be nil

	tries       int                // its transactions that were aborted so far
	plannedAt   hlc.Timestamp      // at which the schema of its plan is valid
	changes     rowsource.Changes  // the rows that it locks while it reads them
	locks       []plan.Lock        // likewise for SELECT ... FOR UPDATE
	cursorRows  *cursor.Rows       // receives the rows for a cursor; may be nil
	cursorLocks *cursor.LockedRows // receives their keys if it locks them; may be nil

	spool      *rowwriter.ChangedRows  // receives the rows to change; nil: they must be in memory
	reads      bool                    // the statement is read-only
	verify     bool                    // check results: see verifyResult
	undecided  bool                    // verifyResult could not judge a result
	repeats    bool                    // it runs again after txn.ErrStatementStale
	streams    bool                    // the client reads the result in parts
	isPart     bool                    // a WITH query that changes rows
	isSubquery bool                    // a locking subquery, which runs before the statement around it
	onlyLocks  bool                    // a query that runs in a transaction block of its own only because it locks rows
	sharesNode bool                    // other sessions use node too
	returned   []binder.SubqueryResult // results of such subqueries

	command *command                      // nil unless it runs other statements, or is a part of one that does
	before  txn.Command                   // it reads the writes before this command; 0: those before its own
	eachRow func(row []value.Value) error // receives each row before the next is computed; may be nil

	foreign *foreignKeys // the statement is an action of a foreign key; nil for others

	consumer     consumer          // of its rows
	trusted      bool              // it is a part of another statement, whose privileges were checked
	truncates    bool              // it deletes rows for TRUNCATE, and so fires no triggers
	spoolsUpsert bool              // it is an upsert whose rows may go to runningStatement.upsertRows
	formerTypes  bool              // see plexec.Plan.FormerTypes
	embedded     *plexec.Statement // it as a statement of a procedure, which reads its rows; may be nil
	variables    exec.Variables    // of that procedure; may be nil
	refreshed    *catalog.Table    // the materialized view that it fills from the stored query; nil for other statements
	load         bulk.Inserter     // may take its rows if it fills a new table; nil for other statements
}

// A runningStatement holds the state of the session's current statement that outlives one try of it. A statement that a function or a
// foreign key runs has its own: see suspendStatement.
type runningStatement struct {
	scan    parse.Scanner // finds the constants of the query string
	planKey []byte        // the buffer for the key in the plan cache
	// received is when the statement began, for statement_timestamp. It is zero between statements.
	received time.Time

	lockedKeys [][]string             // the keys that a transaction's first statement has locked, for its next try
	matched    *rowwriter.ChangedRows // the rows that the last try has matched
	matchedBy  *binder.Change         // its change

	upsertRows *exec.RowSpool // the rows of an upsert that are not in memory; may be nil

	unread *exec.RowSpool // the rows of the result that are not in memory; may be nil
	held   exec.Hold      // counts the rows in memory, until the next statement

	setsConfig  bool      // it has called set_config
	nested      bool      // it runs inside another statement
	acceptsCopy bool      // the client can send the rows of a COPY
	firstRows   int32     // see RunPortalFor
	call        *compiled // the plan of a CALL; nil for other statements
}

// A suspendedStatement is a statement that waits for a nested statement.
type suspendedStatement struct {
	running runningStatement
	streams bool
}

// suspendStatement prepares the session for a statement inside the running one. The other parts of the session are shared, so that the
// inner statement's changes to them persist.
func (s *Session) suspendStatement() suspendedStatement {
	outer := suspendedStatement{s.running, s.Streams}
	s.running, s.Streams = runningStatement{received: s.running.received, nested: true}, true
	return outer
}

// resumeStatement undoes suspendStatement.
func (s *Session) resumeStatement(outer suspendedStatement) {
	s.running.matched.Close()
	s.running.held.Release()
	outer.running.setsConfig = outer.running.setsConfig || s.running.setsConfig
	s.running, s.Streams = outer.running, outer.streams
}

// closeUnread removes the rows of the last result that were not read.
func (r *runningStatement) closeUnread() {
	if r.unread != nil {
		r.unread.Close()
		r.unread = nil
	}
}

// discardResult frees the rows of the last result.
func (r *runningStatement) discardResult() {
	r.closeUnread()
	r.held.Release()
}
