// Package id defines the identifiers of transactions.
//
// Its tests are in package unittests.
package id
