package sqlstate_test

import (
	"log/slog"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// A panic becomes an error, unless it comes from package txn, where it can affect the whole node.
func TestSQLStateDefects(t *testing.T) {
	d := sqlstate.Defects{Logger: slog.New(slog.DiscardHandler)}
	ended := func(fn func()) (err error) {
		defer func() { err = d.FromPanic(recover()) }()
		fn()
		return nil
	}
	require.EqualError(t, ended(func() { panic("odd") }), "internal error: odd (SQLSTATE XX000)")
	below := func() { (*txn.Client)(nil).Level() }
	require.Panics(t, func() { _ = ended(below) })
	require.Panics(t, func() { _ = ended(func() { _ = ended(func() { _ = ended(below) }) }) }, "outer calls must not recover it either")
	require.EqualValues(t, 1, d.Count())
}
