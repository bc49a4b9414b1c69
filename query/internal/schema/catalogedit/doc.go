// Package catalogedit records the changes of definitions that a transaction has made and not stored yet.
//
// A catalog.Schema with a [Log] appends its changes there, and can apply them to any later version of the committed schema. So two
// transactions can change different objects of a database at the same time. Package catalogcache takes the locks for that, and stores the
// changes at the commit.
package catalogedit
