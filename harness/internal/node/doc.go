// Package node has the database's own commands. The server is package serve.
//
//	serve      phantom serve: a node with its SQL listener and its HTTP routes
//	admin      backup, restore, repair, remove, upgrade, cert and user
//	sqlshell   phantom sql
//	nodefault  faults of disks and clocks, for tests
//	nodeload   loads below SQL, for phantom validate
package node
