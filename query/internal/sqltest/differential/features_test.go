package differential_test

import (
	"math/rand/v2"
	"testing"

	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/target/postgres"
)

// A feature has its own tables. None of its statements fails, which would abort a transaction.
type feature struct {
	name                             string
	schema, statements, finalQueries []string
}

// useFeature adds about count statements of a feature, alone and in transactions.
func (g *generator) useFeature(f feature, count int) {
	g.add(plainly, f.schema...)
	for end := len(g.steps) + count; len(g.steps) < end; {
		if g.IntN(3) > 0 {
			template := g.pick(f.statements)
			g.add(plainly, template, template) // the second meets the plan cache
			continue
		}
		g.add(plainly, "begin isolation level {level}", g.pick(f.statements), g.pick(f.statements), g.pick(f.statements), "{commit|commit|rollback}")
	}
	g.add(plainly, f.finalQueries...)
}

// Long sessions of each feature have PostgreSQL's answers.
func TestFeaturesAgreeWithPostgreSQL(t *testing.T) {
	slowtest.Mark(t)
	ask := postgres.Need(t, "jit=off").Ask(t)
	for _, f := range features {
		t.Run(f.name, func(t *testing.T) {
			for i := range sessions(1, 20) {
				g := &generator{Rand: rand.New(rand.NewPCG(seedOf(i), 0))}
				g.useFeature(f, 300)
				compareWithPostgreSQL(t, ask, seedOf(i), session{g.steps[:len(f.schema)], g.steps[len(f.schema):]})
			}
		})
	}
}

var features = []feature{{
	name: "extensions",
	schema: []string{
		"create extension citext", "create extension hstore", "create extension ltree",
		"create table names (name citext primary key, city citext, more hstore, path ltree, due money) {|shard by range|shard by hash (name) buckets 3}",
		"create index on names ({city|path|due})",
		`insert into names select 'Na' || g, (array['rome', 'Rome', 'OSLO', null])[1 + g % 4], hstore('k' || g % 3, g::text), ('a.' || g % 5)::ltree, g
			from generate_series(1, 100) g`,
	},
	statements: []string{
		"select * from names where name {=|<|>=|like} '{na|NA|Na}{size}'",
		"select name from names where city {=|>|<>} '{ROME|oslo}' order by name {asc|desc} limit {size}",
		"select lower(city), count(*), sum(due) from names group by city",
		"select count(*) from names a join names b using ({city|path}) where a.more ? 'k{0|1}'",
		"select name from names where path {<@|@>|=|>} '{a|a.1|a.2.b}' and due < '{size}'",
		"insert into names values ('{na|NA}{size}', 'Oslo') {on conflict do nothing|on conflict (name) do update set due = names.due * 2}",
		"update names set name = upper(name), more = more || 'x=>1', path = path || 'b'::text where name = 'nA{size}' returning *",
		"delete from names where name in ('NA{size}', 'na{size}')",
	},
	finalQueries: []string{"select * from names"},
}, {
	name: "classes",
	schema: []string{
		"create extension pg_trgm", "create extension hstore", "create extension ltree", "create extension btree_gin",
		"create table found (id int primary key, n int, name text, more hstore, path ltree, net inet, doc jsonb) {|shard by range|shard by hash (id) buckets 3}",
		"create index on found using gin (n, name gin_trgm_ops, more, doc {|jsonb_path_ops})",
		`insert into found select g, g % 9 - 2, concat((array['Tea pot', 'teapots', 'a_tea%', 'Cafe-tea', ''])[1 + g % 5], ' ', g % 7 * 11), hstore('k' || g % 3, nullif(g % 4, 0)::text),
			subltree(concat_ws('.', 'a' || g % 2, 'b' || g % 3, 'Cc_d')::ltree, 0, g % 7 % 4), set_masklen('10.0.0.0'::inet + g * 5, 20 + g % 13),
			(array[o, jsonb_build_array(o), jsonb_build_object('a', jsonb_build_array(o, 1.0)), jsonb_build_object('a', o)])[1 + g % 4]
			from generate_series(1, 150) g, jsonb_build_object('a', g % 5 - 2, 'b', (array['"x"', '"xy"', 'true', 'null', '["x"]', '[]', '2.5'])[1 + g % 7]::jsonb) o`,
		"create index on found using gist (path, net inet_ops)",
	},
	statements: []string{
		`select id from found where name {like|ilike} '{|%|%|_}{tea|Tea|a pot|afe|a\_t|ea\%|tea 1|2}{|%|%|_%|%11|% 22}' {||escape '\'|escape '_'|escape ''}`,
		`select id from found where name {~|~*} '{||^|\m|(?i)}{tea|Tea|(tea)+|(pot)?|caf[ex]|t.a}{|pot| pot|s*|(?!pot)|% 1}{||$|.*33$}' {|or name ~ concat_ws(chr(124), 'pots', '44$')}`,
		"select id from found where name {%|%>|%>>|=} '{teapot|tea pot 11|Cafe-tea 0|cafe|}'",
		"select id from found where similarity('{teapot|tea 11|}', name) {>|>=|<|=} {0|0.25|0.5|1}",
		"set pg_trgm.{|word_}similarity_threshold = {0|0.2|0.7}",
		"select id from found where n {=|<|<=|>|>=} {-1|3|5000000000|2.5} {and|or} more {? 'k1'|@> 'k1=>2'|@> 'k0=>NULL'|@> ''|?& array['k1', null]}",
		"select id from found where path {<@|@>|=} '{|a1|a1.b2|a0.b0.Cc_d.e}'",
		"select id from found where path ~ '{a1|*|!a0|a*|A1@}{|.b1|.*}{|.*|.Cc_d|.d%|.!b1}' or path @ '{b2|C*|!b1} & {a0|cc_d@}'",
		"select id from found where net {<<|<<=|>>|>>=|&&|=} '{10.0.1.4|10.0.0.0|10.0.2.200|::}/{8|20|23|27|32}'",
		`select id from found where doc @@ '{|strict} ${|[*]|.a|.a[*]|.*|.**}{.a|.b|.b[0]|.a.abs()} {==|==|<|>=|!=} {1|-1|"x"|null|true} {||&& exists($.b ? (@ == "x"))}'`,
		`select id from found where doc {@?|@?|@@} '${|.a|[0]} ? ({|!}({1|2.50|"x"} {==|<|>} {@|@.a|@.b|$.a})){|.b}'`,
		"select a.id, b.id from found a join found b on {b.net << a.net|b.path <@ a.path|b.name % a.name|b.name like a.name} where a.id in ({size}, {size})",
		"update found set {name = concat(name, id)|path = 'a1.b2'|more = null|net = net + 256|id = -id} where id = {size}",
		"delete from found where name like '%pot 1%' and id < {size}",
	},
}, {
	name: "partitions",
	schema: []string{
		"create table parts (k int, id int, tag text, v int) partition by range (k)",
		"create table parts_low partition of parts for values from (minvalue) to ({1|8|16}) partition by list (tag)",
		"create table parts_a partition of parts_low for values in ('a', {null|'b'})", "create table parts_z partition of parts_low default",
		"create table parts_high partition of parts for values from (33) to ({64|65|maxvalue}) partition by hash (id)",
		"create table parts_0 partition of parts_high for values with (modulus 2, remainder 0)",
		"create table parts_1 partition of parts_high for values with (modulus 2, remainder 1)",
		"create table parts_rest (v int, gone int, tag text, id int, k int)", "alter table parts_rest drop gone",
		"alter table parts attach partition parts_rest default", "create unique index on parts (k, id, tag)", "create index on parts ({v|id})",
		"insert into parts select nullif(g % 70, 5), g, (array['a', 'b', 'c', null])[1 + g % 4], g % 9 from generate_series(1, 150) g",
		"create table base (id int primary key, v int)", "create table heir (more text) inherits (base)",
		"insert into base select g, 0 from generate_series(1, 40) g", "insert into heir select g, 1 from generate_series(1, 80, 2) g",
	},
	statements: []string{
		"select tableoid::regclass::text, * from parts where {|not} (k {=|=|<|<=|>|>=|<>} {size}{||.5|::int8} {and|or} {tag = 'a'|tag is null|tag > 'a'|id = 33|k is null})",
		"select * from parts where k {in|not in} ({size}, {size}, {33|null}) or (k, id) = ({size}, {size})",
		"select id from parts where k = any (array[{size}, {size}]) {and|or} k between {size} and {size}",
		"select k, id from parts order by k {asc|desc}, id limit {size}",
		"select {tag|k}, count(*), sum(v), max(id) from {parts|parts_low|only parts} group by 1",
		"select count(*), avg(v + 1), min(tag) filter (where id > {size}){|, count(distinct v)} from parts where id > {size} {|group by k % 3}",
		"select b.id, p.id from base b {|left|full} join parts p on p.k = b.id and p.k {<|=} {size} where {b.id < 9|p.k is null|p.k = 2}",
		"insert into parts values ({size}, {size}, {'a'|'c'|null}, 0) on conflict (k, id, tag) do {nothing|update set v = parts.v + 1} returning *",
		"insert into parts select g, 1000 + {unique}, 'b', 1 from generate_series({size}, 70, 9) g",
		"update parts set v = v + 1 where k {=|=|<} {size} {|and tag = 'a'|and id > 20} returning *",
		"update parts set k = {size}, tag = null where {k|id} = {size} returning tableoid::regclass::text, *",
		"delete from parts where k = {size} and id {=|>} {size} returning id",
		"merge into parts p using (values ({size})) s (k) on p.k = s.k when matched then update set k = 40, tag = null when not matched then insert (k) values (s.k)",
		"update {|only} base set v = v + 1 where id {=|<} {size} returning *",
		"select distinct id{|, v} from {|only} base where id {=|<} {size}",
		"select id, count(*), {sum|avg|bit_or}(v) from {|only} base where id < {size} group by id",
		"select v, count(id), {min|avg|bit_or}(id) from (select id, v from parts where k < {size} union all select id, v + 1 from base) u group by v",
	},
	finalQueries: []string{"select tableoid::regclass::text, * from parts", "select * from base"},
}, {
	name: "policies",
	schema: []string{
		`do $$ begin create role staff; create role ann in role staff; create role bob noinherit in role staff; create role keeper;
			exception when duplicate_object then null; end $$`,
		"create table notes (id int primary key, author text, level int, v int) {|shard by range}", "create index on notes (level)",
		"insert into notes select g, (array['ann', 'bob', null])[1 + g % 3], nullif(g % 5, 4), 0 from generate_series(1, 70) g",
		"create table readers as select * from (values ('ann', 1), ('bob', 2), ('keeper', 3)) r (name, rank)",
		"create view own_notes as table notes", "create view your_notes with (security_invoker) as table notes",
		"create function seen() returns setof int {stable|volatile} security {definer|invoker} language sql as 'select id from notes'",
		// Errors are results, so that the transaction goes on.
		`create function try(who text, command text) returns text language plpgsql as $$ declare n int; begin
			perform set_config('role', who, true); execute command; get diagnostics n = row_count; return n;
			exception when insufficient_privilege or division_by_zero or unique_violation then return sqlstate; end $$`,
		"grant all on schema public to public", "grant all on all tables in schema public to public",
		"alter table notes owner to keeper", "alter view own_notes owner to {keeper|ann}", "alter function seen owner to {keeper|bob}",
		"alter table notes enable row level security", "set app.level = 2",
		"create policy p1 on notes to {public|staff} using ({policy})",
		"create policy p2 on notes as {permissive|restrictive} for {all|update} to {grantee} using ({policy}) with check ({policy})",
		"create policy p3 on notes as {permissive|restrictive} for {select|delete} to {grantee} using ({policy})",
		"create policy p4 on notes as {permissive|restrictive} for insert to {grantee} with check ({policy})",
	},
	statements: []string{
		"set role {ann|bob|keeper|staff}", "set role {ann|bob}", "set app.level = {0|1|3}",
		"do $$ declare me text := current_setting('role'); begin reset role; {policy change}; perform set_config('role', me, false); end $$",
		"select * from {notes|own_notes|your_notes} where {id|level} {=|=|<} {size}",
		"select count(*), max(id), (select sum(s) from seen() s) from notes",
		"select name, id from readers left join {notes|own_notes} on {level|id} = rank",
		"select id from notes where id < {size} for {share|update}",
		"delete from notes where id = {size} {|returning *}",
		"select try('{ann|bob|keeper}', 'select from {notes|your_notes} where 1 / (id - {size}) = 0')",
		"select try('{ann|bob|keeper}', 'update {notes|own_notes} set {v = 1|v = v + 1|author = current_user} {|where level = 1|where id = 2} {|returning id}')",
		`select try('{ann|bob|keeper}', 'insert into notes values ({size}, {current_user|null}, {0|1|3}, 0)
			{|on conflict do nothing|on conflict (id) do update set level = 2} {|returning id}')`,
	},
	finalQueries: []string{"reset role", "select * from notes"},
}, {
	name: "ranges",
	schema: []string{
		"create extension if not exists btree_gist",
		"create table stays (id int primary key, room int, during int4range, price numrange, exclude using gist (room with =, during with &&) {|where (id % 5 > 0)})",
		"create index on stays using {btree|gist} (price)", "create table queue (id int primary key, place int unique deferrable {|initially deferred})",
		"insert into queue select g, g from generate_series(1, 40) g",
		"insert into stays select g, g % 4, int4range(g, g + g % 5), numrange(nullif(g % 9, 0) / 2.0, 4 + g % 3, '[]') from generate_series(1, 60) g",
		`create function attempt(command text) returns text language plpgsql as $$ begin execute command; set constraints all immediate; return 'ok';
			exception when exclusion_violation or unique_violation then return sqlstate; end $$`,
	},
	statements: []string{
		"select id from stays where during {&&|@>|<@|<<|>>|&<|&>|=|<} int4range({null|0|7|31}, {31|32|40|null}, '{[|(}{]|)}') {|and room = 1} {|and id % 5 > 0}",
		"select id from stays where price {&&|@>|<@|=|>=} '{[|(}{|0.5|2.00|4},{4|5.0|}{]|)}'::numrange",
		"select id from stays where during @> {size} {and|or} price @> {0.5|4.0|5.5}",
		"select room, range_agg(during) {-|*|+} int4multirange(int4range(0, {size})), count(distinct price) from stays group by room",
		"select a.id, b.id from stays a join stays b on {b.price = a.price|b.price @> a.price|b.during && a.during and b.room = 2} where a.id = {size}",
		"insert into stays select 100 * {unique} + g, {1|2|null}, int4range(n + g, n + g + {1|3}) from generate_series(0, 2) g, abs({size}) n order by g on conflict do nothing returning id",
		"select attempt('update stays set {room = 1|room = 7|during = int4range(lower(during), null)|id = -id} where id = {size}')",
		"select attempt('update queue set place = {place + 1|41 - place|null} where id {<=|>|=} {size}')",
		"delete from stays where ctid in (select ctid from stays where during @> {size} order by id limit 1) returning id",
	},
	finalQueries: []string{"select * from stays", "select * from queue"},
}}

func init() {
	fragments["grantee"] = []string{"public", "staff", "ann", "bob, keeper"}
	fragments["policy"] = []string{
		"author = current_user", "id % {2|3} = 0", "level {<|=|>=} current_setting('app.level')::int", "{true|true|null}",
		"level <= (select rank from readers where name = current_user)", "{|not} exists (select from readers where name = author and rank = level)",
	}
	fragments["policy change"] = []string{
		"alter policy p{1|2|3} on notes to {grantee} using ({policy})", "alter policy p{2|4} on notes with check ({policy})",
		"alter table notes {force|no force} row level security",
	}
}
