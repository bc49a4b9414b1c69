// Package corpus compares the results of SQL statements with those of PostgreSQL, for
// tests.
//
// The statements are those of query/testdata: each ends with a semicolon at the end of a line. Each file starts with an
// empty database. PostgreSQL's answers are recorded beside them.
package corpus
