package query_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// A load writes the entries of all kinds of indexes, and finds duplicates wherever they are, also if it sorts in a file.
func TestLoadOfTableWithIndexes(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 1, 2)
		w.Engines[0].KeepSorted(100 << 10)
		s := w.Engines[0].Session()
		defer s.Close(t.Context())
		const shuffled = "insert into t select i * 7919 % 5003, 'Mail' || i, i % 10, nullif(i % 2, 0) * i from generate_series(0, 5002) i"
		play(t, s, []step{
			{"create table t (a numeric(9, 2) primary key, mail text, c int check (c >= 0), odd int unique)", nil},
			{"create unique index t_mail on t (lower(mail))", nil}, {"create index t_c on t (c) where c > 4", nil},
		})
		for last, want := range map[string][2]string{
			"7, 'other', 0, null":     {"t_pkey", "Key (a)=(7.00) already exists."},
			"0, 'other', 0, null":     {"t_pkey", "Key (a)=(0.00) already exists."}, // and the same entry for its null
			"-1, 'MAIL17', 0, null":   {"t_mail", "Key (lower(mail))=(mail17) already exists."},
			"-1, 'other', 0, 4001":    {"t_odd_key", "Key (odd)=(4001) already exists."},
			"-1, 'other', -1, null":   {"t_c_check", "Failing row contains (-1.00, other, -1, null)."},
			"null, 'other', 0, -1001": {"", "Failing row contains (null, other, 0, -1001)."},
		} {
			_, err := s.Run(t.Context(), shuffled+" union all select "+last)
			var got *sqlstate.Error
			require.ErrorAs(t, err, &got, last)
			require.Equal(t, want, [2]string{got.Constraint, got.Detail}, last)
		}
		play(t, s, []step{
			{"select count(*) from t", []string{"0"}},
			{shuffled + " union all select -1, 'long', 5, null", nil},
			{"select count(*), sum(a), count(odd) from t", []string{"5004|12512502.00|2501"}},
			{"select a from t where lower(mail) = 'mail1'", []string{"2916.00"}}, {"select a from t where odd = 1", []string{"2916.00"}},
			{"select count(*) from t where c = 5", []string{"501"}},
			{"insert into t values (-2, 'mail5002', 0, null)", []string{"!23505"}},
		})
	})
}

// A duplicate is found if the first of the two rows was written before the input lost its order, or has a large value.
func TestLoadFindsDuplicateOfWrittenRow(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := boot(t, 1, 1).Engines[0].Session()
		defer s.Close(t.Context())
		const ordered = "insert into t select i, repeat('x', 300) from generate_series(1, 9000) i union all select "
		play(t, s, []step{
			{"create table t (a int primary key, b text) shard by hash (a) buckets 1", nil},
			{ordered + "5, ''", []string{"!23505"}}, {ordered + "8999, repeat('y', 300000)", []string{"!23505"}},
			{ordered + "0, repeat('y', 300000)", nil}, {"select count(*), sum(length(b)) from t", []string{"9001|3000000"}},
		})
	})
}

// Statements that write all rows of a table under a new ID keep its OID, which drivers and ORMs cache.
func TestRewritesKeepOID(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s := boot(t, 1, 1).Engines[0].Session()
		defer s.Close(t.Context())
		play(t, s, []step{{"create table t (a int)", nil}, {"create table before as select 't'::regclass::oid o", nil}})
		for _, sql := range []string{
			"insert into t select generate_series(1, 4500)", "alter table t add primary key (a)", "truncate t", "alter table t alter a type bigint",
		} {
			play(t, s, []step{{sql, nil}, {"select o = 't'::regclass::oid from before", []string{"t"}}})
		}
	})
}

// copyBeside copies the integers below 4,100 into a table. Another session runs steps after the first batch of rows, which
// would wait for the load if there were table locks.
func copyBeside(t *testing.T, s *query.Session, sql string, other *query.Session, steps []step) error {
	t.Helper()
	return s.RunAll(t.Context(), sql, func(r *query.Result) error {
		for i := range int64(4_100) {
			require.NoError(t, r.Copy.Add(t.Context(), []value.Value{value.NewInt(value.Int4, i)}))
		}
		play(t, other, steps)
		_, err := r.Copy.Done(t.Context())
		return errors.Join(err, r.Copy.Close())
	})
}

// COPY WITH (FREEZE) is a part of its transaction. After TRUNCATE it is a load, also if the transaction has other writes.
func TestFrozenRowsBelongToTheirTransaction(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e, analyze := bootAnalyzed(t)
		s, other := e.Session(), e.Session()
		defer s.Close(t.Context())
		defer other.Close(t.Context())
		play(t, s, []step{{"create table u (a int primary key)", nil}, {"create table notes (a int)", nil}})
		for i, c := range []struct {
			rows, before, after, want string // the rows of t at first and at last
			isLoad                    bool
		}{
			{"0", "truncate t", "rollback", "0", false},
			{"3", "truncate t", "rollback", "3", false},
			{"0", "select", "rollback", "0", false},
			{"0", "truncate t; savepoint p", "rollback to p; commit", "0", false},
			{"0", "truncate t", "savepoint p; delete from t; rollback to p; commit", "4100", false},
			{"0", "truncate t; insert into t values (-1)", "commit", "4101", false},
			{"3", "truncate t", "delete from t where a < 100; commit", "4000", false},
			{"3", "truncate t", "truncate t; commit", "0", false},
			{"0", "truncate t; insert into notes values (1)", "insert into notes values (2); commit", "4100", true},
			{"3", "set transaction isolation level read committed; truncate t; insert into notes values (1)", "commit", "4100", true},
		} {
			sqltest.RunEach(t, s, "drop table if exists t", "create table t (a int unique)", "insert into t select generate_series(1, "+c.rows+")", "begin")
			sqltest.RunEach(t, s, strings.Split(c.before, "; ")...)
			require.NoError(t, copyBeside(t, s, "copy t from stdin with (freeze)", other, []step{{fmt.Sprintf("create table other%d ()", i), nil}}), c)
			play(t, other, []step{{"select count(*) from t", []string{c.rows}}})
			sqltest.RunEach(t, s, strings.Split(c.after, "; ")...)
			play(t, other, []step{{"select count(*) from t", []string{c.want}}, {"select count(*) from t where a > -2", []string{c.want}}})
			if c.isLoad {
				_, scanned := analyze()
				require.False(t, scanned, c)
			}
		}
		sqltest.RunEach(t, s, "begin", "truncate t, u")
		for _, table := range []string{"t", "u"} {
			require.NoError(t, copyBeside(t, s, "copy "+table+" from stdin with (freeze)", other, nil))
		}
		play(t, s, []step{{"select count(*) from t join u using (a)", []string{"4100"}}, {"commit", nil}})
		play(t, other, []step{{"select count(*) from t join u using (a)", []string{"4100"}}, {"insert into u values (7)", []string{"!23505"}}})
	})
}

// ADD PRIMARY KEY copies only a few large rows at a time.
func TestAddPrimaryKeyToLargeRows(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 1, 1)
		c, err := txn.NewClient(w.Node(1), w.Participants[0], txn.ClientOptions{Level: txn.Serializable, MaxBytes: 5 << 20})
		require.NoError(t, err)
		e, err := query.New(w.Node(1), c, query.Options{Buckets: 1})
		require.NoError(t, err)
		s := e.Session()
		defer s.Close(t.Context())
		play(t, s, []step{
			{"create table t (a int, b text)", nil},
			{"insert into t select i, repeat('x', 300000) from generate_series(1, 10) i", nil},
			{"insert into t select a + 10, b from t", nil},
			{"alter table t add primary key (a)", nil},
			{"select count(*), sum(a), sum(length(b)) from t", []string{"20|210|6000000"}},
		})
	})
}
