// Package system emulates PostgreSQL's system catalog and its information schema, which
// clients read to discover tables and types.
//
// Their rows are computed from a [catalog.Schema] when a statement reads them, and never stored. A
// statement therefore sees the catalog at its own snapshot. The columns and their order are PostgreSQL's.
//
// # Scans and lookups
//
// A row is built in, or belongs to one owner: a table, a sequence, a type, a function or a namespace (owner.go). A lookup finds the
// owners of its keys in the schema's index (keys.go), and computes only their rows. A version of the schema caches the rows that
// statements have read (scan.go). Built-in rows are computed once.
//
// # Types
//
// Some PostgreSQL types of the catalog have no [value.Kind]. An oid is stored as a bigint; a name and a
// vector are stored as text, in PostgreSQL's notation. The OID of the [value.Type] distinguishes them.
//
// # OIDs
//
// The OID of a table is computed from the table's ID, and that of an index from the table's and its own ID.
// OIDs therefore never change while the object exists. TRUNCATE creates a new table, which has a new OID.
// Constraints, defaults, triggers and rules add an offset for their kind, so that no two objects share an OID.
package system
