package pgwire_test

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/target/postgres"
	"github.com/phantomdb/phantomdb/query/backup"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/answers"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/corpus"
	"github.com/phantomdb/phantomdb/query/pgwire"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// copyMark divides a script. The statements after it must have the same answers in a copy of the database.
const copyMark = "select 'copy the database'"

// The objects of the recorded scripts survive a backup, and a dump into either server.
func TestScriptsSurviveCopies(t *testing.T) {
	slowtest.MarkLong(t)
	t.Parallel()
	reference := postgres.Need(t, "jit=off")
	for _, f := range answers.Scripts(t, filepath.Join("..", "testdata", "schema")) {
		at := slices.Index(f.Statements, copyMark)
		if at < 0 {
			continue
		}
		t.Run(f.Name, func(t *testing.T) {
			before := corpus.File{Name: f.Name, Statements: f.Statements[:at], Want: f.Want[:at]}
			after := corpus.File{Name: f.Name, Statements: f.Statements[at:], Want: f.Want[at:]}
			e := boot(t)
			s := serve(t, e, pgwire.Options{})
			address := fmt.Sprintf("postgres://ann@127.0.0.1:%d/", s.port)
			compareAt(t, address+"shop", before)

			dir := t.TempDir()
			_, err := backup.Create(t.Context(), e, dir, backup.CreateOptions{})
			require.NoError(t, err)
			saved, err := backup.Open(dir)
			require.NoError(t, err)
			_, err = backup.Restore(t.Context(), e, saved, backup.RestoreOptions{Database: "shop", As: "restored", Verify: true})
			require.NoError(t, err)
			t.Run("backup", func(t *testing.T) { compareAt(t, address+"restored", after) })

			dump := s.dump(t, "shop", "--no-owner")
			s.restore(t, "shop", "create database dumped")
			s.restore(t, "dumped", dump)
			t.Run("dump", func(t *testing.T) { compareAt(t, address+"dumped", after) })

			roles := slices.DeleteFunc(slices.Clone(before.Statements), func(sql string) bool { return !strings.HasPrefix(sql, "create role ") })
			reference.Ask(t)(append(roles, "drop schema public cascade", "create schema public"))
			s.restore(t, reference.Address(), dump)
			t.Run("PostgreSQL", func(t *testing.T) { compareAt(t, reference.Address(), after) })
		})
	}
}

// compareAt runs a script in a new session.
func compareAt(t *testing.T, address string, f corpus.File) {
	t.Helper()
	c, err := pgconn.Connect(t.Context(), address)
	require.NoError(t, err)
	defer func() { require.NoError(t, c.Close(t.Context())) }()
	f.Compare(t, func(sql string) (rows [][]value.Value, _ error) {
		r := c.ExecParams(t.Context(), sql, nil, nil, nil, nil).Read()
		if failure, ok := errors.AsType[*pgconn.PgError](r.Err); ok {
			return nil, sqlstate.New(sqlstate.Code(failure.Code), "%s", failure.Message)
		}
		for _, texts := range r.Rows {
			row := make([]value.Value, len(texts))
			for i, text := range texts {
				if text != nil {
					row[i] = value.NewText(string(text))
				}
			}
			rows = append(rows, row)
		}
		return rows, r.Err
	})
}
