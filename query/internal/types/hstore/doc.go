// Package hstore implements the values of the SQL type hstore: maps from strings to nullable strings.
//
// A [Map] is immutable. Its text form, binary form, order and error codes match PostgreSQL 15.
// A damaged Map gives arbitrary answers, but never panics.
package hstore
