// Command phantom-adapter lets phantom load and phantom versus measure MariaDB, etcd and Redis. They start it themselves:
//
//	phantom-adapter mariadb                          starts the installed server with an empty database
//	phantom-adapter mariadb://me:secret@db1:3306/shop
//	phantom-adapter etcd://db1:2379,db2:2379
//	phantom-adapter redis://db1:6379
//
// The adapter prints the address of a Unix socket, and answers simple queries of PostgreSQL's protocol there. It exits when its
// standard input ends, and removes a server that it has started. So a workload is written once, in SQL. docs/reference/tools/versus.md#adapters has the contract,
// for adapters of other systems.
//
// The command is a module of its own, so that users of PhantomDB do not depend on the clients of these systems.
//
// # MariaDB
//
// Statements pass through, with the differences of the dialects in mariadb_dialect.go. Deadlocks and write conflicts get PostgreSQL's
// SQLSTATE, so that clients retry them.
//
// # Key-value stores
//
// keyvalue.go maps the statements of YCSB to the operations of a store: read, scan, insert and update by primary key. Each statement
// is atomic. Transactions and all other statements fail with SQLSTATE 0A000. All keys begin with "phantom/". Another store needs an
// implementation of the interface store, and an entry in systems.
package main
