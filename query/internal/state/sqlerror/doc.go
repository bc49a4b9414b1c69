// Package sqlerror converts the errors of transactions and constraints to those that a PostgreSQL client expects.
//
// The SQLSTATE tells the client what to do next: 40001 and 40P01 to retry the transaction, 57P03 to try another node, and 40003 that
// the outcome is unknown. Messages are constant, so that logs can be counted by them; the detail has the rest.
//
// An error about a row has no values until [Disclose] adds those that the current role may read. A path that misses this step leaks
// nothing.
package sqlerror
