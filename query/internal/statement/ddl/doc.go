// Package ddl runs the statements that change the catalog: CREATE, ALTER, DROP, TRUNCATE, GRANT, COMMENT and their relatives.
//
// A [Change] is one such statement. Package binder turns its syntax tree into definitions, and package catalog stores them. This package
// checks privileges, chooses the transactions, and changes the rows and the objects that depend on a definition. It reaches the client's
// session only through a [Host].
//
// A statement takes one of three paths, which dispatch.go chooses:
//
//   - In a transaction block, and for temporary objects, it is a part of that transaction, and ROLLBACK undoes it (transaction.go).
//   - Otherwise a new object takes one transaction, and a change of an existing one first ends the schema leases of all nodes
//     (catalogcache.Database.Change and Alter).
//   - An index or a constraint on a table with rows is built online, in steps that each commit (index*.go, table_validate.go). So is a
//     new primary key, but the table is read-only meanwhile (table_move*.go). build.go removes what a failed session has left.
//
// ALTER TABLE is in table_alter.go. It fills a new column there: a constant is stored once in the catalog (setMissingValue), and any
// other value by a copy of the table (rewriteTable).
//
// A function whose name ends in In works in a transaction that its caller provides, and may be called again after a conflict. The other
// files are named after their kind of object. permission.go checks the privilege that each statement needs, locks.go locks its tables, and
// format.go refuses what nodes of an older release could not read. table_fill.go fills a new table from a query, and readers.go finds
// the views and functions that read a table.
//
// The tests run SQL on clusters of package sqltest. Those that need the parts of an engine, such as its schema leases, are in package query.
package ddl
