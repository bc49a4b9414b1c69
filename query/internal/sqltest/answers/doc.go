// Package answers keeps PostgreSQL's answers to SQL scripts in files, so that tests compare with them without a server.
//
// The answers to NAME.sql are in NAME.answers. It repeats each statement after ">", followed by its rows after "|", in COPY's text
// format, or by its SQLSTATE after "!". An empty line separates statements:
//
//	> select a, b
//	>   from t order by a
//	| 1	one
//	| 2	\N
//
//	> select 1 / 0
//	! 22012
//
// Rows are sorted unless the statement has ORDER BY, so they do not depend on PostgreSQL's plan. The package's TestPostgreSQL
// checks the files against a server, and rewrites them with -update. TestProgram checks a binary against the files.
package answers
