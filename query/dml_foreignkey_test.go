package query_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/testnodes"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// Sessions on several nodes insert rows that refer to others, while these are deleted or get other keys. On no isolation
// level a row remains that refers to nothing. Each key is removed only once, so that nothing hides such a row.
func TestForeignKeysUnderConcurrency(t *testing.T) {
	t.Parallel()
	keys := sqltest.Rounds(30, 60)
	seed := harness.Seed()
	t.Logf("seed %d (PHANTOM_SEED)", seed)
	for n, level := range []string{"read committed", "repeatable read", "serializable"} {
		virtualtime.Run(t, level, func(t *testing.T) {
			w := boot(t, 3, 2)
			s := w.Engines[0].Session()
			defer s.Close(t.Context())
			play(t, s, []step{
				{"create table p (id int primary key, u int unique)", nil},
				{"create table c_id (id serial primary key, p int references p)", nil},
				{"create index on c_id (p)", nil},
				{"create table c_u (id serial primary key, p int references p (u))", nil},
				{"create table c_cascade (id serial primary key, p int references p on delete cascade on update cascade)", nil},
				{"create index on c_cascade (p)", nil},
				{fmt.Sprintf("insert into p select i, i from generate_series(0, %d) i", keys-1), nil},
			})
			var inserted, removed atomic.Int64
			sessions := make([]*query.Session, 6)
			for i := range sessions {
				sessions[i] = w.Engines[i%3].Session()
				defer sessions[i].Close(t.Context())
			}
			rng := rand.New(rand.NewPCG(seed, uint64(n)))
			for id := range keys {
				var work sync.WaitGroup
				for i, s := range sessions {
					counter, list := &inserted, []string{fmt.Sprintf("insert into %s (p) values (%d)", []string{"c_id", "c_u", "c_cascade"}[rng.IntN(3)], id)}
					if i == id%len(sessions) {
						change := []string{"delete from p where id = %d", "update p set id = -id - 1, u = -u - 1 where id = %d"}[rng.IntN(2)]
						counter, list = &removed, []string{fmt.Sprintf(change, id)}
					}
					delay := time.Duration(0)
					if counter == &inserted && id%2 == 1 { // or one of them would nearly always be first
						delay = time.Duration(rng.IntN(20)+id) * testnodes.Latency
					}
					work.Go(func() {
						time.Sleep(delay)
						if transact(t, s, level, list...) {
							counter.Add(1)
						}
					})
				}
				work.Wait()
			}
			t.Logf("%d rows inserted, %d keys removed", inserted.Load(), removed.Load())
			require.NotZero(t, inserted.Load())
			require.NotZero(t, removed.Load())
			play(t, s, []step{
				{"select * from c_id c where not exists (select from p where id = c.p)", []string{}},
				{"select * from c_u c where not exists (select from p where u = c.p)", []string{}},
				{"select * from c_cascade c where not exists (select from p where id = c.p)", []string{}},
				{"drop table c_id, c_u, c_cascade, p", nil},
			})
		})
	}
}

// transact runs statements in a block, and reports whether it has committed. It may fail because of others.
func transact(t *testing.T, s *query.Session, level string, list ...string) bool {
	_, err := s.Run(t.Context(), "begin isolation level "+level)
	for i := 0; err == nil && i < len(list); i++ {
		_, err = s.Run(t.Context(), list[i])
	}
	end := "commit"
	if err != nil {
		end = "rollback"
	}
	if _, ended := s.Run(t.Context(), end); ended != nil {
		err = errors.Join(err, ended)
	}
	if err != nil {
		assert.Contains(t, []sqlstate.Code{sqlstate.SerializationFailure, sqlstate.ForeignKeyViolation, sqlstate.UniqueViolation, sqlstate.DeadlockDetected}, sqlstate.Of(err), "%v", err)
	}
	return err == nil
}

// Rows can refer to those that another part of the statement writes, however many there are.
func TestForeignKeysWithinStatement(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 1, 2)
		s := w.Engines[0].Session()
		defer s.Close(t.Context())
		play(t, s, []step{
			{"create table p (id int primary key)", nil},
			{"create table c (id int primary key, p int references p)", nil},
			{"with p as (insert into p select i from generate_series(1, 5000) i) insert into c select i, i from generate_series(1, 5000) i", nil},
			{"with c as (insert into c select i, i from generate_series(5001, 10000) i) insert into p select i from generate_series(5001, 10000) i", nil},
			{"with c as (insert into c select i, i from generate_series(10001, 15000) i) insert into p select i from generate_series(10001, 14999) i", []string{"!23503"}},
			{"select count(*) from c join p on p = p.id", []string{"10000"}},
		})
	})
}

// ON UPDATE CASCADE runs one statement for 4,096 keys. Rows must not move twice where a cycle of keys meets that boundary.
func TestCascadeOfKeysInCycles(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		play(t, boot(t, 1, 1).Engines[0].Session(), []step{
			{"create table p (id int primary key)", nil},
			{"create table c (was int primary key, p int references p on update cascade)", nil},
			{"insert into p select generate_series(0, 4097)", nil},
			{"insert into c select id, id from p", nil},
			{"update p set id = (id + 1) % 4098", []string{"!0A000"}},
			{"update p set id = id / 3 * 3 + (id + 1) % 3", nil},
			{"select count(*) from c where p <> was / 3 * 3 + (was + 1) % 3", []string{"0"}},
		})
	})
}
