package query_test

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// fails runs a function that must fail, and returns its error.
func fails(t *testing.T, run func() error) *sqlstate.Error {
	t.Helper()
	var known *sqlstate.Error
	require.ErrorAs(t, run(), &known)
	return known
}

// Conflicts, duplicate keys and nulls always have the same message, so that logs can be counted by it.
// The detail names the table and the key.
func TestConflictNamesTableAndKey(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, 4)
		a, b := w.Engines[0].Session(), w.Engines[1].Session()
		play(t, a, []step{
			{"create table people (id int, name text not null, mail text unique, primary key (name, id))", nil},
			{"insert into people values (5, 'ann', 'a@x'), (6, 'bob', 'b@x')", nil},
		})
		for range 2 {
			play(t, a, []step{{"begin isolation level serializable", nil}, {"select mail from people where name = 'ann' and id = 5", nil}})
			play(t, b, []step{{"update people set mail = mail || 'y' where name = 'ann' and id = 5", nil}})
			err := fails(t, func() error {
				if _, err := a.Run(t.Context(), "update people set mail = 'c@x' where name = 'bob' and id = 6"); err != nil {
					return errors.Join(err, func() error { _, err := a.Run(t.Context(), "rollback"); return err }())
				}
				_, err := a.Run(t.Context(), "commit")
				return err
			})
			require.Equal(t, sqlstate.SerializationFailure, err.Code)
			require.Equal(t, "could not serialize access due to concurrent update", err.Message)
			require.Equal(t, `Key (name, id)=(ann, 5) of table "people" was changed by another transaction.`, err.Detail)
			require.Equal(t, "The transaction might succeed if retried.", err.Hint)
			require.Equal(t, []string{"public", "people", "", "people_pkey"}, []string{err.Schema, err.Table, err.Column, err.Constraint})
		}
		for sql, want := range map[string][]string{
			"insert into people values (5, 'ann', 'd@x')": {"people", "", "people_pkey", "Key (name, id)=(ann, 5) already exists."},
			"insert into people values (7, 'dan', 'b@x')": {"people", "", "people_mail_key", "Key (mail)=(b@x) already exists."},
			"insert into people (id) values (5)":          {"people", "name", "", "Failing row contains (5, null, null)."},
			"update people set name = null where id = 5":  {"people", "name", "", "Failing row contains (5, null, a@xyy)."},
		} {
			err := fails(t, func() error { _, err := b.Run(t.Context(), sql); return err })
			require.Equal(t, want, []string{err.Table, err.Column, err.Constraint, err.Detail}, sql)
		}
	})
}

// The detail of a deadlock names the table and the key as well.
func TestDeadlockNamesTableAndKey(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootWaiting(t, 3, 4)
		a, b := w.Engines[0].Session(), w.Engines[1].Session()
		play(t, a, []step{{"create table t (id int primary key, v int)", nil}, {"insert into t values (1, 0), (2, 0)", nil}})
		play(t, a, []step{{"begin", nil}, {"savepoint s", nil}, {"select v from t where id = 1 for update", nil}})
		play(t, b, []step{{"begin", nil}, {"savepoint s", nil}, {"select v from t where id = 2 for update", nil}})
		other := make(chan error, 1)
		go func() { _, err := b.Run(t.Context(), "select v from t where id = 1 for update"); other <- err }()
		_, err := a.Run(t.Context(), "select v from t where id = 2 for update")
		victim := a
		if err == nil {
			victim, err = b, <-other
		} else {
			defer func() { require.NoError(t, <-other) }()
		}
		play(t, victim, []step{{"rollback to s", nil}, {"commit", nil}})
		known := fails(t, func() error { return err })
		require.Equal(t, sqlstate.DeadlockDetected, known.Code)
		require.Equal(t, "deadlock detected", known.Message)
		require.Regexp(t, `^Key \(id\)=\([12]\) of table "t" was waited for\.$`, known.Detail)
	})
}

// The error distinguishes a lost majority from a leader that only this node cannot reach.
func TestUnavailableShardIsNamed(t *testing.T) {
	nodes := []cluster.MissingNode{{ID: 1, Address: "a:1"}, {ID: 2, Address: "b:1"}, {ID: 3, Address: "c:1"}}
	for _, c := range []struct {
		missing []cluster.MissingNode
		want    string
	}{
		{nodes[1:], "too few nodes are available, missing: node 2 (b:1), node 3 (c:1)"},
		{nodes[2:], "a shard has no reachable leader, missing: node 3 (c:1)"},
	} {
		err := query.AsSQL(&cluster.UnavailableError{Shard: 4, Nodes: nodes, Missing: c.missing})
		require.ErrorContains(t, err, c.want)
	}
}
