package query_test

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// A uuid is a key, is sharded by, joined by and counted like other types, whether rows are read by key, as columns or by
// the plain evaluator.
func TestUUIDs(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, 4)
		s := w.Engines[1].Session()
		defer s.Close(t.Context())
		play(t, s, []step{
			{"create table users (id uuid primary key default gen_random_uuid(), n int, boss uuid)", nil},
			{"insert into users (id, n) values ('a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11', 0)", nil},
			{"insert into users (n) select i from generate_series(1, 2000) i", nil},
			{"create table events (id uuid, day int, primary key (id, day)) shard by hash (id) buckets 4", nil},
			{"insert into events select id, d from users, generate_series(1, 2) d", nil},
			{"analyze users", nil}, {"analyze events", nil}, {"set verify = on", nil},
			{"update users set boss = 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11' where n > 0", nil}, {"create index on users (boss, n)", nil},
			{"select n from users where id = 'A0EEBC999C0B4EF8BB6D6BB9BD380A11'", []string{"0"}},
			{"select count(*) from users where boss = 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11' and n < 10", []string{"9"}},
			{"select count(*), count(distinct u.id), sum(day) from users u join events e on e.id = u.id", []string{"4002|2001|6003"}},
			{"select boss, count(*) from users group by boss order by boss", []string{"a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11|2000", "NULL|1"}},
			{"select count(*) from (select id, lag(id) over (order by id) before from users) s where id > before", []string{"2000"}},
			{"select count(*) from events where id > '80000000-0000-0000-0000-000000000000' or id <= '80000000-0000-0000-0000-000000000000'", []string{"4002"}},
			{"select data_type, udt_name from information_schema.columns where table_name = 'users' and column_name = 'id'", []string{"uuid|uuid"}},
			{"select format_type(atttypid, atttypmod) from pg_attribute where attrelid = 'users'::regclass and attname = 'boss'", []string{"uuid"}},
			{"alter table users add tag uuid default 'ffffffff-ffff-ffff-ffff-ffffffffffff'", nil}, {"select distinct tag from users", []string{"ffffffff-ffff-ffff-ffff-ffffffffffff"}},
		})
		_, err := s.Run(t.Context(), "insert into users (id) values ('{A0EEBC99-9C0B-4EF8-BB6D-6BB9BD380A11}')")
		var known *sqlstate.Error
		require.True(t, errors.As(err, &known), "%v", err)
		require.Equal(t, "Key (id)=(a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11) already exists.", known.Detail)

		db := w.Engines[0].DB()
		defer db.Close()
		var id string
		require.NoError(t, db.QueryRowContext(t.Context(), "select id from users where id = $1", "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11").Scan(&id))
		require.Equal(t, "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11", id)
		rows, err := db.QueryContext(t.Context(), "select id from users limit 1")
		require.NoError(t, err)
		types, err := rows.ColumnTypes()
		require.NoError(t, err)
		require.Equal(t, "UUID", types[0].DatabaseTypeName())
		require.NoError(t, rows.Close())
	})
}
