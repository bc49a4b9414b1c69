package query_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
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

// Without row locks for foreign keys, of two transactions that break one together the last to commit fails, on each isolation level. An
// UPDATE of other columns conflicts with neither.
func TestForeignKeyConflicts(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootWithoutTableLocks(t, 2, 2)
		s, other := w.Engines[0].Session(), w.Engines[1].Session()
		defer s.Close(t.Context())
		defer other.Close(t.Context())
		id := 0
		for _, to := range []string{"p", "p (u)"} {
			for _, index := range []string{"create index on c (p)", "select"} {
				play(t, s, []step{
					{"create table p (id int primary key, u int unique, n int)", nil},
					{"create table c (id int primary key, p int references " + to + ", n int)", nil},
					{index, nil},
					{"insert into p select i, i, 0 from generate_series(1, 99) i", nil},
					{"insert into c select i, i from generate_series(90, 99) i", nil},
				})
				for _, level := range []string{"repeatable read", "serializable"} {
					for _, c := range []struct {
						own, others string
						fails       bool
					}{
						{"insert into c values ($, $)", "update p set n = n + 1", false},
						{"insert into c values ($, $)", "delete from p where id = $", true},
						{"insert into c values ($, $)", "update p set id = -id, u = -u where id = $", true},
						{"delete from p where id = $", "insert into c values ($, $)", true},
						{"update p set id = -id, u = -u where id = $", "insert into c values ($, $)", true},
					} {
						id = id%80 + 1
						own, others := strings.ReplaceAll(c.own, "$", strconv.Itoa(id)), strings.ReplaceAll(c.others, "$", strconv.Itoa(id))
						play(t, s, []step{{"begin isolation level " + level, nil}, {own, nil}})
						play(t, other, []step{{others, nil}})
						_, err := s.Run(t.Context(), "commit")
						require.Equal(t, c.fails, err != nil, "%s to %s, then %s; %s: %v", own, to, others, level, err)
						if c.fails {
							require.Equal(t, sqlstate.SerializationFailure, sqlstate.Of(err), "%v", err)
						}
					}
				}
				play(t, s, []step{{"drop table c, p", nil}})
			}
		}
	})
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
