// Package schema is the group of packages that describe tables and other objects. Its center is the public package query/catalog.
//
//	catalogedit   the changed definitions that a transaction has not stored yet
//	schemaindex   finds objects by ID, name and the words of their SQL
//	storedsql     finds the references to objects in stored SQL
//	boundsql      lets the system catalog show expressions as the binder prints them
//	inheritance   relates a table to its partitions or children
//	partition     the bounds of partitions
//	opclass       index methods and operator classes
//	inverted      the tokens and the search of a GIN index
//	virtualtable  the interface of the system relations
//	system        pg_catalog and information_schema
//	mirror        the column cache of tables
//
// They may import the groups types and base.
package schema
