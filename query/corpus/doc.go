// Package corpus compares the results of SQL statements with those of PostgreSQL, for tests.
//
// The statements are those of query/testdata: each ends with a semicolon at the end of a
// line, and has no rows in common with those of other files.
package corpus
