// Package schemaindex is the inverted index of a catalog.Schema. It maps a [Term], such as an ID or the name of a constraint, to the
// qualified names of the relations that have it. So DDL and catalog queries need not visit all tables.
//
// An [Index] is a persistent treap (Seidel and Aragon, Randomized Search Trees, 1996). A change copies one path, so the versions of a schema
// share the rest. It is ordered, because patterns search for the names with a prefix. It is safe for concurrent use.
package schemaindex
