// Package binder does the semantic analysis of SQL statements: it resolves names and types in the syntax tree of package parse.
//
// A query becomes a [plan.Query], and DML a [Change]. DDL becomes new catalog definitions, such as an [Alteration]. The binder
// reads one [catalog.Schema] and no rows, and writes nothing. It records the privileges that a statement needs, but does not
// check them. Some functions modify the syntax tree, so one tree must not be bound concurrently.
//
// The rules, SQLSTATEs and most messages are those of PostgreSQL 15. Valid SQL that is not supported fails with 0A000. Errors
// have the character position of their cause.
//
// # How a query is bound
//
// A binder holds the state of one statement. It descends the tree with a scope for each query level, which maps the names of
// FROM items and CTEs to column IDs. Aggregates, window functions and set-returning functions cannot be computed where they are
// written. The scope collects them, the expression gets a reference to a new column, and bindSelect adds the operators later.
//
// The result has no implicit parts: each cast is an expression, each call names one overload, and views are
// expanded. So is a CTE, unless its references share its rows. Many constructs become simpler ones, so the optimizer and the
// executor need not know them. For example, BETWEEN becomes two comparisons, and DISTINCT ON a window function.
//
// # How DDL is bound
//
// A ddlBinder holds the state of one DDL statement. It asks a new binder for each default, constraint or index expression.
// Both types embed a resolver, which looks up relations and types, and gives errors their positions.
//
// # Files
//
// Start with query.go, resolver.go, select.go, scope.go, expr.go and types.go; for DDL, with ddl.go.
//
//	queries         query, select, values, setoperation, distinct, repeatedkey, limit, locking, selectseries, subqueryresult, output
//	FROM            from, scope, keyfacts, view, functionfrom, userfunctionfrom, tablesample
//	WITH            with, with_rows, recursive, selfreference, searchcycle, modifyingcte
//	grouping        group, aggregate, groupingsets, groupingcall, hypothetical, window
//	expressions     expr, operation, operator, case, in, pattern, row, clockliteral
//	types           types, typename, cast, character, collation, domain, enum, oid, typeof, typehint, textsearch
//	containers      array*, json*, record*, rowvalue, rowtojson, wholerow
//	calls           call, overload, namedargument, rewrittencall, series, builtin*
//	user functions  userfunction, useroverload, polymorphic, inline, procedure
//	other routines  routine*: created aggregates and casts, and the members of extensions
//	DML             insert*, update, merge, conflict, arbiter, currentof, copy, fieldassignment, subscriptassignment,
//	                generated, trigger, stages, viewchange (with check options)
//	new rows        verdict: how a plan reports that a row breaks a domain, a policy or a check option
//	inheritance     family: a table with its partitions or children
//	DDL             ddl*, createas
//	stored SQL      storedsql, storedquery*, storedliteral, exprtext, resolvednames*, pinned*, print*, check,
//	                indexexpression, formerbody, definitionformat
//	catalog         system, systemcolumn, session
//	privileges      privileges, callprivileges
//	row security    policy: applies the policies of a table to its scans and to its new rows
//
// # Stored SQL
//
// The catalog stores views, policies, standard bodies, defaults, constraints and index expressions as SQL text, which is bound again
// at each use. The text must keep its meaning under any search path, DateStyle or time zone, and after later DDL. So the binder pins
// its calls, qualifies its names and resolves its literals before it is stored, and rewrites it when a table or a column is renamed.
// The system catalog shows such an expression as the binder prints it: see print.go.
//
// # Limits
//
// Expansion can grow a statement exponentially. Code that copies an expression must call countCopies, and computeOnce if a
// volatile expression has to be evaluated only once. The functions that take a context stop when it ends.
//
// # Tests
//
// The scripts in testdata show what statements bind to, by topic, and need no cluster. TestScripts lists their commands, and
// go test -rewrite records new output. The SQL scripts in query/testdata compare results and SQLSTATEs with PostgreSQL's.
//
// # References
//
//   - The PostgreSQL manual, chapters 7, "Queries", and 10, "Type Conversion".
//   - PostgreSQL's src/backend/parser, which does the same job.
package binder
