// Package fuzzy implements the functions of PostgreSQL's extensions fuzzystrmatch and unaccent.
//
// Results and limits match PostgreSQL 15 in a UTF-8 database. The phonetic codes are meaningful only for ASCII letters.
// Every function takes linear time or limits its input, and is safe for concurrent use.
package fuzzy
