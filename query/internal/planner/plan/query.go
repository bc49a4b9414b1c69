package plan

import (
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// MaxNodes limits the expressions and queries that expansion adds to a statement.
const MaxNodes = 100_000

// A Query is a bound statement that returns rows.
type Query struct {
	Rel Rel
	// Columns are the columns of the result, in order. The same ID may occur several times.
	Columns []Output
	// Params are the types of the statement's parameters, followed by those of Facts, whose values the session
	// supplies.
	Params []value.Type
	Facts  []system.Fact
	// Last is the highest ID in the plan.
	Last ID
	// Locks are those of all LockRows in the plan. If the outermost query has one, the last Hidden columns of the result are its Keys,
	// for WHERE CURRENT OF. The locks of other queries have no Key here.
	Locks  []Lock
	Hidden int
	// Changes is true if WITH has data-modifying queries. The plan does not contain their rows: see ChangingWithQuery.
	Changes bool
	// Procedures is true if the statement calls user-defined functions or triggers. It must run in a transaction block.
	Procedures bool
	// Tables are the tables that the statement refers to, each once.
	Tables []*catalog.Table
	// SystemTables are the relations of the system catalog that it refers to.
	SystemTables []*system.Relation
	// Needs are the required privileges. The session checks them at each execution.
	Needs []RequiredPrivilege
	// Tells is true if the result depends on the whole schema, because the query reads system relations or calls
	// functions of the system catalog.
	Tells bool

	callsStable bool        // the optimized plan has a call that only the session computes, and that is not volatile
	unpadded    *Query      // see SaveStoredForm; nil: the same as this query
	bindIndexes IndexBinder // nil: indexes with expressions or predicates are not used

	comparesParams bool
	carried        []int // see AllowReferences
}

// ComparesParams reports whether the result can depend on which parameters are the same: a volatile or set-returning expression in
// GROUP BY, ORDER BY or DISTINCT ON is computed again, unless the select list has an equal one.
func ComparesParams(q *Query) bool { return q.comparesParams }

// SetComparesParams sets the result of ComparesParams.
func SetComparesParams(q *Query, compares bool) { q.comparesParams = compares }

// Outputs returns the IDs of the result's columns, in order.
func (q *Query) Outputs() []ID {
	ids := make([]ID, len(q.Columns))
	for i, c := range q.Columns {
		ids[i] = c.ID
	}
	return ids
}

// An IndexBinder binds the expressions and predicates of a table's indexes. The catalog stores them as SQL text, and the
// optimizer, which cannot import the binder, needs them only for the tables that a query filters.
type IndexBinder func(*catalog.Table) (*IndexExpressions, error)

// NewQuery returns a copy of q whose optimization calls bindIndexes.
func NewQuery(q Query, bindIndexes IndexBinder) *Query {
	q.bindIndexes = bindIndexes
	return &q
}

// SaveStoredForm records the present plan and columns of q for [Query.KeepStoredForm].
func SaveStoredForm(q *Query) { q.unpadded = &Query{Rel: q.Rel, Columns: slices.Clone(q.Columns)} }

// KeepStoredForm makes a bound query return its values as they are stored, and not as clients get them: a char(n) without trailing
// blanks, and a regclass as its OID. Procedures compute with them.
func (q *Query) KeepStoredForm() {
	if q.unpadded != nil {
		q.Rel, q.Columns = q.unpadded.Rel, q.unpadded.Columns
	}
}

// Constant reports whether a query of BindDefault always returns the same value.
func (q *Query) Constant() bool {
	p, ok := q.Rel.(*Project)
	return ok && len(p.Columns) == 1 && p.Columns[0].Expr.Op == Constant
}

// An Output is a column of a result.
type Output struct {
	Name string
	ID   ID
	Type value.Type
	// From is the table column that the output is copied from, if there is one.
	From system.Place
}

// A Lock is the row lock that FOR UPDATE, FOR SHARE and so on take on the rows of a table.
type Lock struct {
	Table *catalog.Table
	// Key has the positions of the table's primary key in LockRows.Keys. A null there means no row, as after an outer join.
	Key []int
	// Mode is lock.KeyShared, Shared, Exclusive or KeyExclusive, for FOR KEY SHARE, SHARE, NO KEY UPDATE and UPDATE.
	Mode lock.Mode
	// Shared is true for the first two of these modes.
	Shared bool
	Wait   Wait
	// Ordered is true if the query has ORDER BY, by which an application can choose the order of its locks.
	Ordered bool
}

// A Wait is a lock wait policy: what happens if another transaction holds the lock.
type Wait byte

// The wait policies. If a table has several, the last of them in this order applies.
const (
	Block Wait = iota
	SkipLocked
	NoWait
)

// HasSkipLocked reports whether one of the locks is SKIP LOCKED.
func HasSkipLocked(locks []Lock) bool {
	return slices.ContainsFunc(locks, func(l Lock) bool { return l.Wait == SkipLocked })
}

// A RequiredPrivilege is a privilege that a statement needs on a table, a sequence, a function or a system relation. One of these
// is set.
type RequiredPrivilege struct {
	Table    *catalog.Table
	Sequence *catalog.Sequence
	Function *catalog.Function
	May      catalog.Privileges
	// Columns are the columns that the statement reads and writes, by their position in Table.Columns. Privileges on
	// these columns suffice. If the statement names no column, as with count(*), a privilege on any column suffices.
	Columns map[int]catalog.Privileges
	// View is the view whose query names the object, nil if the statement does. See Owner.
	View *catalog.Table
	// System is a relation that not all roles may read.
	System *system.Relation
	// Stored is true if a stored expression names the object, or the search path has found it: no USAGE on its schema is needed.
	Stored bool
	// Inlined is true if the body of an inlined function calls Function. Definer is that function if it is SECURITY DEFINER.
	Inlined bool
	Definer *catalog.Function

	conditions PrivilegeConditions
}

// Owner returns the role that must have the privilege, 0 for the role that runs the statement. The owner of a view needs those on
// the relations that it reads, unless it has security_invoker, but not those on the functions that it calls.
func (n *RequiredPrivilege) Owner() uint32 {
	switch {
	case n.Definer != nil:
		return n.Definer.Access.OwnerID()
	case n.View != nil && n.Function == nil && !n.View.View.Invoker:
		return n.View.Access.OwnerID()
	}
	return 0
}

// PrivilegeConditions are the binder's notes on whether a statement really needs a privilege.
type PrivilegeConditions struct {
	// Replaced is true if the plan has the body of the function instead of a call.
	Replaced bool
	// IfRead is a view that the statement changes. The privilege is only needed if the statement also reads that view.
	IfRead *catalog.Table
}

// ConditionsOf returns the conditions of a privilege, for reading and writing.
func ConditionsOf(n *RequiredPrivilege) *PrivilegeConditions { return &n.conditions }
