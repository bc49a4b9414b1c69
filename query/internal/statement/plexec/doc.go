// Package plexec runs functions, procedures, triggers and DO statements, in PL/pgSQL and in SQL.
//
// Package plpgsql parses a body into a tree, once for each definition. A frame is one run of it, with a slot for each variable. Each
// expression or statement in the tree is parsed when it first runs, and its variables become parameters. A [Host] plans it for their
// types, and keeps the plan in the database's plan cache. The frame evaluates an expression without a subquery by itself, and updates
// arrays and strings in place. The host runs the other statements in the caller's transaction.
//
// Start at [Load] for functions and triggers, and at [RunInline] for DO.
//
//	statement.go, loop.go  control flow
//	parse.go               from the SQL of a body to a Statement
//	site.go                the plan of each place in a body, and when it is valid
//	sql.go, evaluate.go    running statements and expressions
//	inplace.go             arrays and strings that change in place
package plexec
