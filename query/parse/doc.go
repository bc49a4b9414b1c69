// Package parse parses SQL with PostgreSQL's grammar.
//
// It is not meant for applications, and can change in any release.
//
// Parse returns the syntax tree of libpg_query, which takes tens of microseconds. To avoid that for repeated
// statements, a Scanner normalizes a statement: it removes constants, comments and white space. The normalized text
// is the key of the plan cache.
//
// Without cgo, the same grammar runs in WebAssembly, which is slower and takes a second to start.
package parse
