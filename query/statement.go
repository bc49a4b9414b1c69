package query

import (
	"sync"
	"sync/atomic"
	"time"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/executor/exec"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/statement/plexec"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowsource"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowwriter"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// A statement is one run of a request. Its state is divided by who sets it, and by how long it lives.
type statement struct {
	session *Session
	request
	parent
	to destination
	retries
	attempt
}

// idleStatements has statements without state. Their values may have capacity.
var idleStatements = sync.Pool{New: func() any { return new(statement) }}

// recycle keeps the memory of a client's statement that has returned a result, if it was a small query. Others may live on in a cursor, a
// portal, or a check that waits for the commit.
func (st *statement) recycle(r *Result) {
	if _, takesAll := st.to.(toCaller); takesAll && st.wasSmallQuery && r != nil && r.More == nil {
		*st = statement{attempt: attempt{values: st.values}}
		idleStatements.Put(st)
	}
}

// endAttempt forgets the state of an attempt. After a small query it keeps the memory of the values, for params.
func (st *statement) endAttempt(hasSucceeded bool) {
	p, values := st.planned, st.values
	isSmall := hasSucceeded && p != nil && p.change == nil && p.query.rowPlan != nil && !p.runsOthers()
	st.spools.Close()
	st.attempt = attempt{wasSmallQuery: isSmall}
	if isSmall && len(p.lifted)+len(p.facts) > 0 && cap(values) <= maxSpareValues { // otherwise they are the arguments
		clear(values)
		st.values = values[:0]
	}
}

const maxSpareValues = 64

// A request is what a statement runs. Parsing completes it, and each attempt begins with the same: one that runs parts first
// puts their results into it, and then restores it.
type request struct {
	sql          string             // without SHARD BY once it is parsed
	node         *pgquery.Node      // the tree of sql, or a part of that; nil if a cached plan has made parsing unnecessary
	shardBy      *parse.ShardClause // nil without one, which keeps every statement small
	scan         *parse.Scanner     // the constants of sql
	args         []value.Value
	types        []value.Type            // of args; nil: inferred
	returned     []binder.SubqueryResult // of the parts that have run already, for their placeholders in node
	preparedStmt *Prepared               // may be nil
	embedded     *plexec.Plan            // it as a query or a change of a procedure; may be nil
	variables    exec.Variables          // of that procedure; may be nil

	key      []byte                    // in the plan cache; nil: not cached
	keptPlan *atomic.Pointer[compiled] // replaces the plan cache for a part of a statement: see partPlans; may be nil

	reads      bool // it changes no rows
	sharesNode bool // node belongs to another statement, so the binder needs a copy
	inBody     bool // it is bound in the scope of the innermost running function: see binder.ScopeOfBody
}

// part returns the request for a statement inside r's, which has the same text and arguments.
func (r *request) part(n *pgquery.Node) request {
	return request{sql: r.sql, node: n, sharesNode: true, scan: r.scan, args: r.args, types: r.knownTypes(), returned: r.returned, inBody: r.inBody}
}

// A parentKind says what has started a statement.
type parentKind byte

const (
	byClient parentKind = iota
	// byUtility is for the statement inside EXPLAIN, DECLARE or COPY, for a utility statement of a function, and for a dry run. Like a
	// client's statement it chooses its transaction, but its parent has the timeouts and the statistics.
	byUtility
	// The others have a plan, and run in the transaction of their parent.
	byVolatileFunction
	byStableFunction
	byWithClause
	byForeignKey // a check or an action
	byDDL        // it fills a table
	byTruncate   // it deletes the rows of a temporary table, without triggers and foreign keys
)

// A parent is what a statement inherits from the statement around it. A client's statement has the zero value.
type parent struct {
	tx        *txn.Tx        // nil for byClient and byUtility
	began     int64          // what now() returns in tx, in microseconds
	shared    *command       // of the statement that it is a part of; may be nil
	foreign   *foreignKeys   // for byForeignKey
	refreshed *catalog.Table // the materialized view that it fills from the stored query; may be nil
	explained *explanation   // of the EXPLAIN around it; may be nil
	before    txn.Command    // it reads the writes before this command; 0: those before its own
	kind      parentKind
	trusted   bool // the parent has checked its privileges
	isRetry   bool // a transaction of the parent was aborted
}

// within returns the parent for a statement that runs in an open transaction.
func within(kind parentKind, tx *txn.Tx, began time.Time) parent {
	return parent{kind: kind, tx: tx, began: began.UnixMicro()}
}

// asParent returns the parent for a part of the statement, which shares its command and its snapshot.
func (st *statement) asParent(kind parentKind, tx *txn.Tx, began time.Time) parent {
	p := within(kind, tx, began)
	p.shared, p.before, p.refreshed, p.isRetry = st.command, st.before, st.refreshed, st.hasFailed()
	return p
}

// retries is all that a failed attempt leaves to the next, apart from the rows to lock first: see runningStatement.
type retries struct {
	tries int32 // the statement's transactions that were aborted
}

// hasFailed reports whether a transaction of the statement or of its parent was aborted.
func (st *statement) hasFailed() bool { return st.tries > 0 || st.isRetry }

// An attempt is the state of one try of a statement. runAttempts clears it after each.
type attempt struct {
	statistics *catalog.AllStatistics
	plannedAt  hlc.Timestamp // at which the schema of its plan is valid
	planned    *compiled     // nil until the plan runs
	values     []value.Value // of all parameters of that plan: see compiled

	command *command // nil unless it runs other statements, or is a part of one that does
	locks   rowsource.Locks
	spools  *exec.Spools // see sharedSpools; may be nil
	report  *exec.Report // what operators did; may be nil

	verify        bool // check results: see verifyResult
	undecided     bool // verifyResult could not judge a result
	repeats       bool // it runs again after txn.ErrStatementStale
	wasSmallQuery bool // see endAttempt
}

// newStatement returns a statement that is only planned or described, or that runs a bound query. All others go through execute.
func (s *Session) newStatement(r request) *statement {
	return &statement{session: s, request: r, to: toMemory{}}
}

// A runningStatement holds the state of the session's current statement that outlives one try of it. A statement that a function or a
// foreign key runs has its own: see suspendStatement.
type runningStatement struct {
	scan    parse.Scanner // finds the constants of the query string
	planKey []byte        // the buffer for the key in the plan cache

	lockedKeys *rowsource.LockedKeys  // the keys that a transaction's first statement has locked, for its next try
	matched    *rowwriter.ChangedRows // the rows that the last try has matched
	matchedBy  *binder.Change         // its change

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
	s.running, s.Streams = runningStatement{nested: true}, true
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
