// Package dictionary encodes the strings of a column as small integers (dictionary encoding).
//
// One [Dictionary] serves many groups of rows. A query can therefore compute something once for each code, and use the result
// in all these groups. A column with many distinct strings is not encoded.
//
// A Dictionary is for one goroutine. What it returns is immutable, and safe for concurrent use while the dictionary grows.
package dictionary
