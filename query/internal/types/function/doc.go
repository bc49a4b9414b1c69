// Package function implements the functions of SQL: scalar functions, aggregates and the
// signatures of window functions.
//
// Names, types and results are PostgreSQL's. Functions are safe for concurrent use. The [State] of an aggregate is
// not.
//
// # Files
//
//	scalar.go, wire.go        the table of scalar functions, and how fragments refer to them
//	strings                   text, string, unicode, like, similar, regexp, bytes, bitstring, pgcrypto
//	numbers                   math, trigonometry (also gcd and factorial), degrees (also sinh), widthbucket, bits
//	dates and times           time, maketime, timezone
//	to_char and its inverses  tochar_*, fromchar*, tonumber, numberformat
//	containers                array, record, json*, subscriptassignment
//	other types               network, macaddr, money, point, timetz, oid, createdtype, textsearch*, lexemes
//	operators, extensions     operator, extension
//	aggregates and windows    aggregate, variance, orderedset, hypothetical, window
//	volatile or per session   volatile, sequence, advisory, monitoring, sessiontable, userfunction
//
// Functions that read the catalog, such as pg_get_indexdef, are in package system.
package function
