// Package boundsql lets the system catalog show expressions as the binder understands them.
//
// The binder imports package system, whose released functions take only a schema. So the binder registers itself here.
package boundsql
