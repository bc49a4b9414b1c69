// Package base is the group of packages that all others of the SQL layer may import.
//
//	interrupt   stops a computation whose statement was canceled
//	nesting     limits the recursions whose depth a client controls
//	invariant   assertions
//	shortcut    the switches of the fast paths
//	stats       counts the work of the process
//	released    what the plans of each cluster format may contain
//	spill       temporary files
//	extsort     the external merge sort of bulk loads
//	archive     reads and restores key spans for backups
//	dictionary  encodes the strings of a column as integers
//	syntaxtree  traverses and compares syntax trees
//	typeinfo    describes a kind of value
//	routine     the terms for operators, aggregates and casts
//	lookup3     PostgreSQL's hash function
//	scram       password verifiers
//
// The public package query/sqlstate belongs to this group too. So does internal/libm, which cannot move: that would rename its
// benchmarks.
package base
