// Package datacheck compares a database with the transactions that were acknowledged, during a load and after it.
//
// A Checker gets the counts of transactions from a function. With several generators, that function returns their sum, and there is one
// Checker.
package datacheck
