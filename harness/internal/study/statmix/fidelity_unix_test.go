//go:build unix

package statmix

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
	"github.com/phantomdb/phantomdb/harness/internal/drive/pgbench"
	"github.com/phantomdb/phantomdb/harness/internal/drive/trace"
	"github.com/phantomdb/phantomdb/harness/internal/drive/workload"
	"github.com/phantomdb/phantomdb/harness/internal/explain/diagnosis"
	"github.com/phantomdb/phantomdb/harness/internal/study/dbcopy"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/target/postgres"
)

const shop = `create extension pg_stat_statements version '1.7';
	create table users (id serial primary key, mail varchar(60) not null unique, token uuid not null unique, name text, joined timestamptz not null);
	insert into users (mail, token, name, joined) select 'person' || i || '@a.test', md5(i::text)::uuid, 'Name ' || i, timestamptz '2020-01-01' + i * interval '1 hour' from generate_series(1, 2000) i;
	create table profiles (owner int primary key references users deferrable initially deferred, bio text);
	insert into profiles select i from generate_series(1, 1900) i;
	create table orders (id serial primary key, buyer int not null references users, state text, is_sent bool, stock int check (stock >= 0), data jsonb, meta jsonb);
	insert into orders (buyer, state, is_sent, stock, data, meta) select 1 + i % 2000, case when i % 500 = 0 then 'open' else 's' || i % 7 end, i % 600 > 0, 1,
		jsonb_build_object('ref', 'r' || i, 'a', i), jsonb_build_object('code', 'c' || i, 'kind', 'k') from generate_series(1, 6000) i;
	create index on orders (buyer); create index on orders ((data ->> 'ref')); create index on orders (id) where state = 'open'; create index on orders (id) where not is_sent;
	create table likes (liker int references users, liked int references orders, primary key (liker, liked)); create index on likes (liked);
	insert into likes select i, i from generate_series(1, 1000) i;
	create table jobs (id serial primary key, owner int not null references users, due date not null);
	analyze`

// ormTraffic has statements as ORMs send them, each with a part of its Entry.SQL.
var ormTraffic = [][2]string{
	{`select id from orders where data ->> 'ref' = 'r5'`, `data ->> 'ref' = $1`},
	{`select id from orders where data ->> 'a' = '5' order by id`, `data ->> $1 = $2`},
	{`select id from orders where meta -> 'code' = '"c5"'::jsonb`, `meta -> $1 = $2`},
	{`select id from orders where state = 'open' order by id limit 5`, `state = 'open' order by id limit $1`},
	{`select id from orders where is_sent = false`, `is_sent = false`},
	{`select 1 as "a" from users where mail = 'person3@a.test' and not (id = 3) limit 1`, `not (id = $3)`},
	{`select id from users where upper(mail::text) like upper('%son177@%')`, `like upper($1)`},
	{`select id from users where id = any(array[1, 2, 3])`, `any(array[`},
	{`select o.id from orders o join users u on u.id = o.buyer where u.mail = 'person8@a.test' and o.id = 7`, `u.mail = $1`},
	{`select date_trunc('month', joined at time zone 'UTC'), count(*) from users group by date_trunc('month', joined at time zone 'UTC')`, `select date_trunc('month'`},
	{`select date_trunc('month', joined at time zone 'UTC') m from users group by 1`, `) m from`},
	{`select sum(case when stock > 0 then 1 else 0 end), max(concat(state, ' ')) from orders where buyer = 4`, `concat(state, $4::text)`},
	{`select id from users where joined >= '2020-03-20'::timestamptz`, `$1::timestamptz`},
	{`select state from orders where id = 8 and stock > 0`, `stock > $2`},
	{`select id from orders where meta @> '{"kind": "k"}'`, `meta @> $1`},
	{`declare c no scroll cursor with hold for select name from users where id < 9`, `select name from users`},
	{`update users set mail = 'new@a.test', token = 'aaaaaaaa-0000-4000-8000-000000000001'::uuid, name = null, joined = '2020-01-01'::timestamptz where id = 9`, `set mail`},
	{`update users set name = (case when id = 1 then 'a' when id = 2 then 'b' else null end)::text where id in (1, 2)`, `set name`},
	{`update orders set stock = stock - 1 where id = 3`, `stock - $1`},
	{`insert into users (mail, token, joined) select * from unnest(('{a,b}')::varchar[], ('{aaaaaaaa-0000-4000-8000-000000000002,aaaaaaaa-0000-4000-8000-000000000003}'::uuid[])::uuid[],
		('{2020-01-01,2020-01-01}')::timestamp with time zone[]) returning id`, `unnest(`},
	{`insert into likes values (5, 9), (5, 10)`, `into likes values`},
	{`insert into likes (liker, liked) values (6, 9) on conflict do nothing`, `do nothing`},
	{`insert into profiles values (1999, 'a')`, `into profiles`},
	{`insert into jobs (owner, due) values (5, '2020-01-01')`, `into jobs`},
	{`delete from users where id in (2001, 2002)`, `delete from users`},
	{`delete from users where mail = 'none' and joined < now() and name is not null`, `joined < now()`},
	{`delete from orders where id = 5999`, `delete from orders`},
}

func TestORMTraffic(t *testing.T) {
	slowtest.Mark(t)
	ctx := t.Context()
	config, err := sqladdress.ParseNode(postgres.Need(t, "shared_preload_libraries=pg_stat_statements").Address(), "test")
	require.NoError(t, err)
	conn, err := sqladdress.Connect(ctx, config)
	require.NoError(t, err)
	defer conn.Close(ctx)
	require.NoError(t, dbcopy.Execute(ctx, config, shop, "select pg_stat_statements_reset()", "SELECT last_value, is_called FROM public.users_id_seq", "explain select from users"))
	for _, x := range ormTraffic {
		for n := 0; n == 0 || (n < 10 && strings.HasPrefix(x[0], "select")); n++ {
			require.NoError(t, conn.Exec(ctx, x[0]).Close(), x[0])
		}
	}
	statements, err := Read(ctx, config, "postgres")
	require.NoError(t, err)
	// The share must not depend on how long the set-up took.
	statements = slices.DeleteFunc(statements, func(s Statement) bool { return strings.Contains(s.Query, "pg_stat_statements_reset") })
	require.Equal(t, config.User, MainRole(append(statements, Statement{Query: "begin", Role: "other", Calls: 1e6})))
	require.NoError(t, dbcopy.Execute(ctx, config, "truncate jobs"))
	statements = append(statements, Statement{Query: "select stock from orders where id in ($1 /*, ... */)", Calls: 10, Rows: 2000}, Statement{Query: "copy likes from stdin", Calls: 1, Rows: 900})
	mix, err := Build(ctx, statements, config, asCopy{config: config})
	require.NoError(t, err)
	w, err := workload.Parse(File, mix.Text)
	require.NoError(t, err)

	t.Run("is covered", func(t *testing.T) {
		var all string
		for _, e := range mix.Entries {
			_, err := conn.Prepare(ctx, "", e.SQL, nil)
			assert.NoError(t, err, e.SQL)
			assert.Empty(t, e.Doubt, e.SQL)
			all += e.SQL + "\n"
		}
		for _, x := range ormTraffic {
			assert.Contains(t, all, x[1])
		}
		assert.Contains(t, all, "$199, $200)")
		assert.Equal(t, len(ormTraffic)+2, len(mix.Entries), all)
		assert.True(t, mix.IsComplete)
		assert.Greater(t, mix.Share, 0.5)
	})
	t.Run("gets no index on a guess", func(t *testing.T) {
		schema, err := diagnosis.ReadSchema(ctx, conn)
		require.NoError(t, err)
		tracer, err := trace.Open(ctx, config, time.Minute)
		require.NoError(t, err)
		defer tracer.Close(ctx)
		name := mix.Entries[slices.IndexFunc(mix.Entries, func(e Entry) bool { return strings.Contains(e.SQL, "meta ->") })].Name
		heading := "[script " + name + "]\n"
		for text, isGuess := range map[string]bool{
			mix.Text: true, strings.ReplaceAll(mix.Text, workload.Guess, ""): false,
			heading + "-- Guessed: $1 = '1', $2 = '{}'\nselect id from orders where meta -> '1' = '{}';\n": true,
		} {
			w, err := workload.Parse(File, text)
			require.NoError(t, err)
			script := w.Scripts[slices.IndexFunc(w.Scripts, func(s *pgbench.Script) bool { return s.Title == name })]
			traced, err := tracer.Script(ctx, pgbench.NewClients(1, pgbench.Options{})[0], script, 2, time.Minute)
			require.NoError(t, err)
			p := schema.Diagnose(&traced.Statements[0])[0]
			assert.Equal(t, isGuess, p.Question != "")
			assert.Equal(t, isGuess, len(p.Fixes) == 0, p.Fixes)
		}
	})
	t.Run("runs again with the same seed", func(t *testing.T) {
		for _, protocol := range []pgbench.Protocol{pgbench.Simple, pgbench.Extended} {
			client := pgbench.NewClients(1, pgbench.Options{Seed: 1, Protocol: protocol})[0]
			client.Connect(conn)
			require.NoError(t, client.Run(ctx, w.Start))
			for _, script := range slices.Repeat(w.Scripts, 5) {
				require.NoError(t, client.Run(ctx, script), script.Title)
			}
		}
	})
	t.Run("has doubts without rows", func(t *testing.T) {
		require.NoError(t, dbcopy.Execute(ctx, config, "truncate users cascade"))
		empty, err := Build(ctx, statements, config, asCopy{config: config})
		require.NoError(t, err)
		require.Len(t, empty.Entries, len(mix.Entries))
		for _, e := range empty.Entries {
			assert.True(t, e.Doubt != "" || firstWord(e.SQL) != "update", e.SQL)
		}
		empty, err = Build(ctx, nil, config, asCopy{config: config})
		require.ErrorIs(t, err, ErrNoScripts)
		require.Empty(t, empty.Entries)
	})
}
