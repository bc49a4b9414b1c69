// Package id defines the identifiers of transactions.
//
// It is not meant for applications, and can change in any release.
package id
