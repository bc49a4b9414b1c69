package ddl_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
)

// A copy has the objects and rows of its template, but not its settings. ALTER DATABASE SET takes effect with its transaction.
func TestTemplatesAndSettingsOfDatabases(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := sqltest.Boot(t, 3, 0)
		in := func(node int, database string, steps ...step) {
			s, err := w.Engines[node].Connect(t.Context(), query.Client{Database: database}, nil, nil)
			require.NoError(t, err)
			defer s.Close(t.Context())
			play(t, s, steps)
		}
		in(0, "", step{"create database original", nil}, step{"create role other createdb", nil})
		in(1, "original", []step{
			{"create table t (id serial primary key, v text)", nil}, {"insert into t (v) select repeat(md5(g::text), 100) from generate_series(1, 900) g", nil},
			{"begin", nil}, {"alter database original set lock_timeout = '3s'", nil}, {"commit", nil},
			{"select setconfig from pg_db_role_setting", []string{"{lock_timeout=3s}"}},
			{"begin", nil}, {"alter database original set lock_timeout = '9s'", nil}, {"rollback", nil},
		}...)
		in(2, "original", step{"show lock_timeout", []string{"3s"}})
		for range 2 {
			in(2, "", step{"drop database if exists copy", nil}, step{"create database copy template original owner other", nil})
			in(0, "copy", []step{
				{"insert into t (v) values ('new')", nil}, {"select count(*), sum(length(v)) from t", []string{"901|2880003"}}, {"show lock_timeout", []string{"0"}},
				{"select datdba::regrole from pg_database where datname = 'copy'", []string{"other"}},
			}...)
		}
		in(1, "original", []step{
			{"select count(*) from t", []string{"900"}}, {"create database copy template original", []string{"!42P04"}},
			{"set role other", nil}, {"create database stolen template original", []string{"!42501"}},
		}...)
	})
}
