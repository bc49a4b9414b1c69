package sqlerror

import (
	"errors"

	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// errTooLarge explains which limit a transaction has exceeded. The transaction did nothing.
func errTooLarge(err error) *sqlstate.Error {
	const smaller = "Release the savepoints of the transaction, without which it has no such limit, or use several smaller transactions."
	var l *txn.LimitError
	if !errors.As(err, &l) {
		return sqlstate.New(sqlstate.ProgramLimit, "transaction is too large: %w", err).With("", smaller)
	}
	switch l.Limit {
	case txn.KeyBytes:
		return sqlstate.New(sqlstate.ProgramLimit, "index row size %d exceeds maximum %d", l.Size, l.Most).
			With("", "Values that long cannot be in a primary key or an index. Consider an index of an MD5 hash of the value.")
	case txn.ValueBytes:
		return sqlstate.New(sqlstate.ProgramLimit, "row of %d bytes is too large, expected at most %d", l.Size, l.Most)
	case txn.TransactionBytes:
		return sqlstate.New(sqlstate.ProgramLimit, "transaction writes %d bytes, expected at most %d", l.Size, l.Most).
			With("", smaller+" phantom serve --transaction-size raises the limit.")
	}
	return sqlstate.New(sqlstate.ProgramLimit, "transaction writes %d rows and index entries, expected at most %d", l.Size, l.Most).With("", smaller)
}
