// Package id defines the identifiers of transactions.
package id
