// Package extension lists the extensions that are compiled in, with their functions, operators and casts. Their types are the kinds of
// package value that name them.
//
// CREATE EXTENSION adds a catalog row for each [Member], by which the binder finds it again. So the signature of a released member must not
// change. A plan has the member's implementation and no reference to the catalog, and runs on any node.
package extension
