// Package testnodes starts a cluster with transactions in one process, for the tests and benchmarks of SQL.
package testnodes
