// Command regress runs PostgreSQL's regression files on a node, statement by statement, and compares each answer with that
// of a real PostgreSQL. The script .ci/sql/regress starts the servers and calls it:
//
//	regress record SOURCE ANSWERS URL...    saves the answers of PostgreSQL, from one new database for each URL
//	regress compare ANSWERS URL             prints a summary, and the differences to standard error
//
// SOURCE is the folder src/test/regress of PostgreSQL 15. The files run in one database, each in a session of its own, as under
// pg_regress. Unlike there, sessions have the default settings, and the client sends the data of COPY.
//
// Rows, the counts of changed rows and SQLSTATEs are compared. Messages, notices and the names and types of columns are not.
//
// The script .ci/sql/isolation runs PostgreSQL's isolation specs on both servers at once, with package interleave:
//
//	regress isolation SPECS POSTGRES URL,...  prints a summary, and fails unless isolation.txt lists exactly the specs that differ
package main
