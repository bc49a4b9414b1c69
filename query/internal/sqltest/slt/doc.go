// Package slt runs files in the format of SQLite's sqllogictest, for tests.
//
// A file has records that are separated by empty lines. Lines that begin with # are comments.
//
//	statement ok                     the following statement succeeds
//	statement error [code]           it fails, with the given SQLSTATE if there is one
//	statement count 3                it changes 3 rows
//	query IRT rowsort label          the query up to ---- has the result after it
//	skipif name, onlyif name         the next record is for other engines, or only for this one
//	hash-threshold 8                 later results with more than 8 values are compared by their MD5
//	halt                             ends the file
//	connection name                  is ignored: there is only one connection
//
// A query has a letter for the format of each column: I for integers, R for numbers with three decimals, and T for
// text. Each value is on its own line: NULL for null, (empty) for an empty string, and @ for unprintable characters.
// With nosort the order of the rows matters, with rowsort the rows are sorted first, and with valuesort all values.
// Queries with the same label must have the same result.
package slt
