// Package pgmock has servers for tests, which speak just enough of PostgreSQL's protocol.
package pgmock
