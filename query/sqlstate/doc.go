// Package sqlstate defines the errors of SQL statements: an SQLSTATE code for programs, a message for people, and the
// position in the statement. Codes and messages are those of PostgreSQL.
package sqlstate
