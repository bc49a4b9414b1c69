// Package random generates tables and SQL statements for tests. It compares the answers
// with PostgreSQL's or with one another.
//
// It is not meant for applications, and can change in any release.
//
// A seed determines everything. A [Run] answers the statements: a session on a cluster, or package memory
// with one of its executors. A statement with a wrong answer is reduced for as long as the answer stays wrong,
// and reported as a script.
//
// [Types] talks to both servers in PostgreSQL's protocol instead, so that it can declare the types of parameters and send them in binary.
//
// [CompareInherited] needs a server with inheritance, which package memory lacks.
//
// [Calls] also compares how often, and with which arguments, the statements call a volatile function.
//
// [RowsRead] also compares how many rows both servers read, for tables with indexes and the statements of an application. [Growth]
// compares how their work grows with the tables, for queries and changes with subqueries.
//
// [Guards] needs no second server. Its statements keep what can fail from the rows on which it would, so an error is wrong.
//
// # What is compared
//
// Statements have one correct answer: LIMIT follows a total order, floats are only summed where the sum is exact,
// and aggregates do not depend on the order of rows. These cases remain inconclusive:
//
//   - Data errors such as a division by zero, which depend on the order in which conditions are evaluated. An
//     Exact [Statement] has no such conditions. Other statements are inconclusive if one side has a data error.
//   - The representative of equal values: 1.0 or 1.00, 0 or -0. Trailing zeros are therefore only compared for
//     exact statements.
//   - Which of two constraints a row violates first, and whether a key conflicts with a row that the same UPDATE
//     changes later.
//   - What [Values] counts as open: upper case of letters outside ASCII, and which of two errors in types and literals is
//     reported.
//   - Statements for which one side runs out of time or memory, or that it does not support, and digits and years that
//     only PostgreSQL has.
package random
