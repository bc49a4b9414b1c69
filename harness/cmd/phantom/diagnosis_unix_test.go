//go:build unix

package main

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
	"github.com/phantomdb/phantomdb/harness/internal/explain/diagnosis"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/target/postgres"
)

// diagnosedSchema is valid in both systems.
const diagnosedSchema = `
	create table users (id int primary key, "Mail" varchar(60), name text, code text, tags text[], doc jsonb, born int, gone bool);
	insert into users select i, 'M' || md5(i::text), md5(i::text), i::text, array[i::text], jsonb_build_object('k', i::text), i * 7919 % 10007, i % 500 > 0
		from generate_series(1, 6000) i;
	create unique index on users (code);
	create table orders (id int primary key, buyer int references users on delete cascade, state text, at int, edited int, total int, shop int, pad text);
	insert into orders select i, 1 + i * 31 % 3000, case when i % 400 = 0 then 'new' else 'done' end, i * 7919 % 20011, nullif(i % 3, 0) * i, i % 97, i % 40, repeat('x', 100)
		from generate_series(1, 12000) i;
	create index on orders (shop);
	create table authors (id int primary key); insert into authors select generate_series(1, 6000);
	create table notes (id int primary key, author int references authors);
	insert into notes select i, 1 + i % 3000 from generate_series(1, 6000) i;
	create table clicks (who int);
	create view open_orders as select id as number, buyer as who from orders where edited is null;
	create function spent(u int) returns bigint language plpgsql stable as 'begin return (select sum(total) from orders where buyer = u); end';
	create function tally() returns trigger language plpgsql as 'begin perform count(*) from users where born = new.who; return new; end';
	create trigger tally after insert on clicks for each row execute function tally();
	analyze;`

// A diagnosedCase is a script in which :n is a number, and the first fix for it without "index on public.". "" means no fix.
type diagnosedCase struct{ script, fix string }

var commonCases = []diagnosedCase{
	{"select * from users where id = :n", ""},
	{"select sum(total) from orders", ""},
	{"select * from users where born = :n", "users (born)"},
	{"select * from users where \"Mail\" = 'M' || :n", `users ("Mail")`},
	{"select * from users where born in (:n, 5, 6)", "users (born)"},
	{"select * from users where born between :n and :n + 9", "users (born)"},
	{"select * from users where lower(name) = 'a' || :n", "users ((lower(name)))"},
	{"select id from orders where coalesce(edited, at) = :n", "orders ((COALESCE(edited, at)))"},
	{"select * from users where born = :n or name = 'a'", "users (born) and users (name)"},
	{"select * from users where tags @> array[:n::text]", "users USING gin (tags)"},
	{"select id from orders order by edited desc nulls last limit 3", "orders (edited DESC NULLS LAST)"},
	{"select id from orders where shop = :n % 40 order by at desc limit 3", "orders (shop, at)"},
	{"select max(at) from orders", "orders (at)"},
	{"select o.id from users u join orders o on o.buyer = u.id where u.code = :n::text", "orders (buyer)"},
	{"select * from users where born <> :n and name = 'a'", "users (name)"},
	{"begin \\; update orders set total = 0 where at = :n \\; commit", "orders (at)"},
	{"delete from authors where id = :n + 4000", "notes (author)"},
	{"delete from users where id = :n", "orders (buyer)"},
}

// nestedCases need plans from inside functions.
var nestedCases = []diagnosedCase{
	{"select spent(:n)", "orders (buyer)"},
	{"insert into clicks values (:n)", "users (born)"},
}

// firstFix returns the first fix of the statements of a script, and its evidence.
func firstFix(t *testing.T, address, script string, protocol pgbench.Protocol) (fix, evidence string) {
	t.Helper()
	config, err := sqladdress.ParseNode(address, "test")
	require.NoError(t, err)
	conn, err := sqladdress.Connect(t.Context(), config)
	require.NoError(t, err)
	defer conn.Close(t.Context())
	schema, err := diagnosis.ReadSchema(t.Context(), conn)
	require.NoError(t, err)
	tracer, err := trace.Open(t.Context(), config, time.Minute)
	require.NoError(t, err)
	defer tracer.Close(t.Context())
	parsed, err := pgbench.Parse("a.sql", "\\set n random(1, 1000)\n"+script+";")
	require.NoError(t, err)
	traced, err := tracer.Script(t.Context(), pgbench.NewClients(1, pgbench.Options{Seed: 1, Protocol: protocol})[0], parsed, 3, time.Minute)
	require.NoError(t, err)
	require.Empty(t, traced.Error, script)
	for _, s := range traced.Statements {
		for _, p := range schema.Diagnose(&s) {
			if evidence += strings.Join(p.Evidence, "; "); len(p.Fixes) > 0 {
				return strings.ReplaceAll(p.Fixes[0].String(), "index on public.", ""), evidence
			}
		}
	}
	return "", evidence
}

func checkFixes(t *testing.T, address string, lists ...[]diagnosedCase) {
	t.Helper()
	for _, x := range slices.Concat(lists...) {
		fix, evidence := firstFix(t, address, x.script, pgbench.Simple)
		assert.Equal(t, x.fix, fix, "%s: %s", x.script, evidence)
	}
}

func TestDiagnosisOnPostgreSQL(t *testing.T) {
	slowtest.MarkLong(t)
	t.Parallel()
	at := postgres.Need(t, "autovacuum=off").Address()
	mustRunSQL(t, diagnosedSchema+`
		create table stays as select i as id, int4range(i, i + 3) as during, point(i, i % 50) as place, ('10.0.0.0'::inet + i) as ip from generate_series(1, 5000) i;
		create table cards as select i as id, i % 2000 as owner from generate_series(1, 6000) i;
		alter table cards enable row level security; create policy own on cards using (owner = current_setting('app.owner')::int);
		create table logs (day int, who int) partition by range (day); create table logs_a partition of logs for values from (0) to (5);
		create table logs_b partition of logs default; insert into logs select i % 10, i % 3001 from generate_series(1, 9000) i;
		create table events (id int primary key, state text); insert into events select i, 'open' from generate_series(1, 6000) i; create index on events (state);
		create table posts (id int primary key, at timestamptz, state int); insert into posts select i, now() - i * interval '1 day', i from generate_series(1, 3000) i;
		create unique index on posts ((case when state > 0 then id end));
		create table likes (post int references posts deferrable initially deferred); insert into likes select 1 + i % 1000 from generate_series(1, 3000) i;
		create role app login; grant all on all tables in schema public to app; vacuum analyze; update events set state = 'closed' where id > 5;
		create table fresh (a int, b int, c int, primary key (a, b)); create index on fresh (a, c); insert into fresh select 1, i, i from generate_series(1, 3000) i; grant all on fresh to app;`, at)
	own := []diagnosedCase{
		{"select id from orders where state <> 'done' order by at limit 1", "orders (at) WHERE state <> 'done'::text"},
		{"select id from users where not gone", "users (id) WHERE NOT gone"},
		{"select * from open_orders where who = :n", "orders (buyer) WHERE edited IS NULL"},
		{"select * from users where doc ->> 'k' = :n::text", "users ((doc ->> 'k'::text))"},
		{"select * from users where code::int = :n", "users (((code)::integer))"},
		{"select * from users where name like 'abc%'", "users (name text_pattern_ops)"},
		{"select * from users where name ilike '%a1b2%'", "users USING gin (name gin_trgm_ops)"},
		{"select * from stays where during && int4range(:n, :n + 2)", "stays USING gist (during)"},
		{"select * from stays where ip <<= '10.0.1.0/29'", "stays USING gist (ip inet_ops)"},
		{"select * from stays order by place <-> point(:n, 1) limit 2", "stays USING gist (place)"},
		{"select sum(total) from orders where shop = :n % 40", "orders (shop) INCLUDE (total)"},
		{"select count(*) from logs where who = :n", "logs (who)"},
		{"select id from events where state = 'open'", "VACUUM ANALYZE public.events"},
		{"select * from fresh where a = 1 and c > :n + 2990 order by b limit 1", "VACUUM ANALYZE public.fresh"},
		{"delete from posts where id = :n + 1000", "likes (post)"},
		{"begin; delete from posts where id = :n + 1000; select 1; end", "likes (post)"},
		{"select * from posts where state = :n", "posts (state)"},
		{"select * from posts where at::date = '2020-01-01'", ""},
		{"select count(*) from authors a, authors b where a.id < 150 and b.id < 150", ""},
		{"begin; set local role app; set local app.owner = 7; select id from cards; end", "cards (owner)"},
	}
	checkFixes(t, at, commonCases, nestedCases, own)
	checkFixes(t, at+" user=app", commonCases, own) // without auto_explain
	_, evidence := firstFix(t, at+" user=app", "select spent(id) from users where id = :n", pgbench.Simple)
	require.Equal(t, "it reads 12000 rows of orders in a function or trigger", evidence)
	for _, address := range []string{at, at + " user=app"} {
		fix, _ := firstFix(t, address, "select * from users where id = :n; select * from users where born = :n", pgbench.Prepared)
		require.Equal(t, "users (born)", fix)
	}
	require.Equal(t, "6000 0", answerOf(t, at, "select (select count(*) from users) || ' ' || (select count(*) from clicks)"), "nothing is committed")
}

func TestDiagnosisOnPhantomDB(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	node, _ := serving(t)
	mustRunSQL(t, diagnosedSchema+`
		create table lines (id int, cart int, sku int, primary key (cart, id)) shard by hash (id) buckets 8; create index on lines (sku);
		create table logs (day int, who int) partition by range (day); create table logs_a partition of logs for values from (0) to (5);
		create table logs_b partition of logs default; insert into logs select i % 10, i % 3001 from generate_series(1, 9000) i;
		insert into lines select i, i / 4, i % 900 from generate_series(1, 3000) i; analyze;`, node["sql"])
	checkFixes(t, node["sql"], commonCases, nestedCases, []diagnosedCase{
		{"select id from orders where state <> 'done' order by at limit 1", "orders (at) WHERE state <> 'done'"},
		{"select * from users where name like 'abc%'", "users (name)"},
		{"select * from users where name ilike '%a1b2%'", "users USING gin (name gin_trgm_ops)"},
		{"select count(*) from logs where who = :n", "logs (who)"},
		{"select * from users where doc ->> 'k' = :n::text", "users ((doc ->> 'k'))"},
		{"select * from lines where cart = :n % 700", "ALTER TABLE public.lines SHARD BY HASH (cart) BUCKETS 8"},
		{"select * from lines where sku = :n % 900", "ALTER TABLE public.lines SHARD BY DEFAULT"},
	})
}
