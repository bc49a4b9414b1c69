package main

import (
	"context"
	"fmt"
	"time"
)

// connectTimeout bounds the first request to a running server.
const connectTimeout = 10 * time.Second

// A database is a server of any system. It is safe for concurrent use.
type database interface {
	describe(ctx context.Context) (serverInfo, error)
	// openSession opens the session of one client. level is the name of an isolation level in PostgreSQL, "" for the default.
	openSession(ctx context.Context, level string) (session, error)
	close()
}

// A serverInfo has what decides whether a comparison with a server is fair.
type serverInfo struct {
	version string // with the name of the system
	fsync   string // "on" if each commit is on disk before its acknowledgement, "off" if not, "" if the server does not report
	copies  int    // replicas that take part in a commit; 0 if the server does not report
	cache   string // memory for data
}

// A session runs the statements of one client. An error other than a *sqlError means that the connection to the server broke.
type session interface {
	exec(ctx context.Context, s statement) (result, error)
	// copyRows adds rows to a table until next returns io.EOF. After any other error the table must not appear to have rows.
	copyRows(ctx context.Context, table string, next func() (row, error)) error
	// isolation returns the level that transactions really have.
	isolation() string
	// status returns 'I' outside a transaction, 'T' in one, and 'E' in one that has failed.
	status() byte
	close()
}

// A row has values as text. NULL is nil.
type row = [][]byte

// A result has no columns if the statement is not a query.
type result struct {
	columns []string
	rows    []row
}

// A sqlError is the failure of a statement that had no effect.
type sqlError struct{ code, message string }

func (e *sqlError) Error() string { return e.message }

// PostgreSQL's error codes (SQLSTATE).
const (
	connectionFailure    = "08006"
	featureNotSupported  = "0A000"
	badCopyFormat        = "22P04"
	notNullViolation     = "23502"
	uniqueViolation      = "23505"
	inFailedTransaction  = "25P02"
	serializationFailure = "40001"
	deadlockDetected     = "40P01"
	syntaxError          = "42601"
	undefinedColumn      = "42703"
	undefinedObject      = "42704"
	undefinedTable       = "42P01"
	duplicateTable       = "42P07"
	lockNotAvailable     = "55P03"
	queryCanceled        = "57014"
)

// errorf returns a *sqlError with a SQLSTATE.
func errorf(code, format string, args ...any) error {
	return &sqlError{code, fmt.Sprintf(format, args...)}
}
