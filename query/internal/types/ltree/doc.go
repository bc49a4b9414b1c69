// Package ltree implements the types of PostgreSQL's ltree extension: ltree is a [Path], lquery a [Pattern], ltxtquery a [Search].
//
// Syntax and limits follow PostgreSQL 15 in the locale C.UTF-8, so a label cannot contain a hyphen. All values are immutable and
// safe for concurrent use. Matching takes polynomial time, and unwinds to [interrupt.Catch] if the statement is canceled.
package ltree
