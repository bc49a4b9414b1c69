package query_test

import (
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// partsOfStatements are the kinds of the grammar that no client can send alone.
var partsOfStatements = []string{"raw_stmt", "set_operation_stmt", "return_stmt", "plassign_stmt", "replica_identity_stmt"}

// A role without privileges is refused by every statement that reads or writes what belongs to others. The file has an example of
// each kind of the grammar, with its SQLSTATE. A kind that is not supported has 0A000: one that becomes supported fails here until
// its privileges are checked.
func TestEachStatementIsChecked(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := boot(t, 1, 1).Engines[0]
		admin := e.Session()
		defer admin.Close(t.Context())
		for _, sql := range []string{
			"create role keeper", "create role intruder login", "create table secret (id serial primary key, v text)", "insert into secret (v) values ('a')",
			"create table mine (id int primary key, v text)", "alter table mine owner to intruder", "create schema app",
			"create type mood as enum ()", "create type pair as (a int)", "create domain positive as int", "create database other",
			"create function kept() returns trigger language plpgsql as 'begin return new; end'", "create table watched (id int)",
			"create trigger kept after delete on watched execute function kept()",
		} {
			_, err := admin.Run(t.Context(), sql)
			require.NoError(t, err, sql)
		}
		b, err := os.ReadFile("testdata/statementrights.txt")
		require.NoError(t, err)
		seen := map[string]bool{}
		for line := range strings.Lines(string(b)) {
			want, sql, _ := strings.Cut(strings.TrimSpace(line), " ")
			list, err := parse.Parse(sql)
			require.NoError(t, err, sql)
			r := list[len(list)-1].Stmt.ProtoReflect()
			seen[string(r.WhichOneof(r.Descriptor().Oneofs().Get(0)).Name())] = true
			s, err := e.Connect(t.Context(), query.Client{User: "intruder"}, func(*sqlstate.Error) {}, nil)
			require.NoError(t, err)
			if strings.Contains(sql, "$2") {
				_, err = s.Run(t.Context(), sql, value.NewText("begin"), value.NewBytes(""))
			} else {
				err = s.RunAll(t.Context(), sql, func(*query.Result) error { return nil })
			}
			got, known := "00000", (*sqlstate.Error)(nil)
			if errors.As(err, &known) {
				got = string(known.Code)
			}
			if got != want {
				t.Errorf("%s\nis %v, expected %s", sql, err, want)
			}
			s.Close(t.Context())
		}
		fields := (&pgquery.Node{}).ProtoReflect().Descriptor().Oneofs().Get(0).Fields()
		for i := range fields.Len() {
			if n := string(fields.Get(i).Name()); strings.HasSuffix(n, "_stmt") && !seen[n] && !slices.Contains(partsOfStatements, n) {
				t.Errorf("there is no example of %s", n)
			}
		}
	})
}
