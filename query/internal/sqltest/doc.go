// Package sqltest is the group of packages that test the SQL layer. They may import all others, and the database links none of them.
// It also has what the tests of sessions share: [Boot] starts a cluster with engines, and [Play] runs statements on it.
//
//	testnodes     starts a cluster with transactions in one process
//	answers       PostgreSQL's recorded answers to the scripts of query/testdata
//	differential  compares random sessions, and the order of errors, between shortcuts, clusters and PostgreSQL
//	interleave    runs the steps of several sessions in a given order
//	regress       runs PostgreSQL's regression files
//	mutate        derives the seeds of fuzz targets
//	corpus        compares the results of statements with PostgreSQL's
//	memory        runs statements on tables in memory, in each mode of the executor
//	slt           runs files of SQLite's sqllogictest
//	tpch          generates tables like those of TPC-H
//
// The packages query/random and query/internal/costs belong to this group too. A move would rename their benchmarks.
package sqltest
