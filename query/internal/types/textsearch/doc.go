// Package textsearch implements PostgreSQL's full-text search: its default parser, the configurations simple and english,
// tsvector and tsquery, matching, ranking and headlines.
//
// Tokens, lexemes and ranks are those of PostgreSQL 15 in a database whose locale knows the letters of all languages.
//
// # Concurrency
//
// Vectors and queries are immutable and safe for concurrent use.
package textsearch
