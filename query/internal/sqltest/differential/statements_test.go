package differential_test

// Each statement has one correct answer: an ORDER BY is total, and no row's change depends on another row of the same statement.
// generator.expand describes the placeholders.

// conditions select rows of one table: by key, by a prefix of a key or an index, by a range, and by none of them.
var conditions = []string{
	"p = {p}", "p = {p}", "p = {p}", "p = {p}",
	"p = {p} and n = {n}",
	"p = {p} and n in ({list})",
	"p = {p} and n {<|<=|>|>=} {n}",
	"p = {p} and n between {range}",
	"p = {p} and v % 3 = {0|1|2}",
	"n between {range}",
	"n = any (array[{list}])",
	"k = {k}",
	"k = {k} and v {<|>=} {size}",
	"p in ({p}, {q})",
	"v {<|=} {size}",
}

const hashJoin = "select b.name, count(*), sum(a.v) from {t} a join parent b on b.id = a.v where b.id < {3|9} group by 1"

var queries = []string{
	"select {columns} from {t} where {where}",
	"select {columns} from {t} where {where} order by {order}",
	"select {columns} from {t} where {where} order by {order} {limit}",
	"select {columns} from {t} where p = {p} order by n {asc|desc} {limit}",
	"select {columns} from {t} order by {order} {limit}",
	"select {columns} from {flat order by n|flat order by n desc|pairs order by p, n|pairs order by p desc, n desc} {limit}",
	"select {columns} from {t} where p = {p}",
	"select {columns} from {t} where {where} {lock}",
	"select {columns} from {t} where {where} order by {order} {limit} {lock}",
	"select {count(*), sum(v)|min(n), max(n)|max(v)|count(distinct k)} from {t} where {where}",
	"select {p|k}, count(*), sum(v), max(s) from {t} group by 1",
	"select p, k, count(*), {sum(v)|avg(v), max(s)|count(distinct v)} from {t} where {where} group by {rollup (p, k)|cube (p, k)|grouping sets (p, k, ())}",
	"select distinct on (p) p, n from {t} order by p, n {asc|desc} {|limit 3}",
	"select distinct {p|k} from {t} order by 1 {limit}",
	"select exists (select from {t} where {where} and n + 0 = {n})",
	"select a.n, b.v from {t} a {join|left join} {u} b on b.p = a.p and b.n = a.n + {0|1} where a.p = {p}",
	"select a.n, b.name from {t} a join parent b on b.id = a.k where {where}",
	hashJoin,
	"select id, n from parent, lateral (select n from {t} where p = id order by n {asc|desc} limit {1|2|5}) l",
	"select n, sum(v) over (order by p, n) from {t} where {where}",
	"select total_{t}({p}), walk_{t}({p}, {n})",
	"select attname, typname from pg_class c join pg_attribute on attrelid = c.oid join pg_type t on t.oid = atttypid where {relname|lower(relname)} = '{t}' and attnum > 0",
}

var changes = []string{
	"insert into {t} select {p}, {row} from generate_series({new}) g",
	"insert into {t} select {p}, {row} from generate_series({new}) g returning n, v",
	"insert into {t} values {values}",
	"insert into {t} select {p}, {row} from generate_series({old}) g on conflict do nothing",
	"insert into {t} as a select {p}, {row} from generate_series({old}) g on conflict on constraint {t}_pkey do update set v = a.v + 1",
	"insert into {u} select * from {t} where p = {p} on conflict do nothing",
	"insert into copied select n, v from {t} where {where}",
	"insert into copied select n, v from {t} where {where} order by {order} {limit}",
	"update {t} set {v = v + 1|k = 1 + v % 5|k = 2|s = repeat('y', v % 90 * 30)} where {where} {|returning n, v}",
	"update {t} set v = v + 1 where p = {p} and n = {n}",
	"update {t} set n = n - {unique} * 10000000 where {where} and n > 0",
	"update {t} a set v = b.v + 1 from {u} b where a.p = {p} and b.p = a.p and b.n = a.n + 1",
	"update parent set name = name || 'x' where id = {k}",
	"delete from {t} where {where} {|returning n}",
	// PostgreSQL may run a plain subquery again for each row, and then deletes more.
	`with taken as materialized (select n from {t} where p = {p} order by n {limit} for update skip locked)
		delete from {t} where p = {p} and n in (select n from taken) returning n`,
	"with gone as (delete from {t} where {where} returning n, v) insert into copied select * from gone returning n",
	`merge into {m} a using (select * from {t} where {where}) b on a.p = b.p and a.n = b.n
		when matched and a.v % 4 = 0 then delete when matched then update set v = b.v + 1
		when not matched then insert values (b.p, b.n, b.k, b.v, b.s)`,
}

// fragments are the placeholders that stand for one of some strings.
var fragments = map[string][]string{
	"where":   conditions,
	"columns": {"*", "n", "n, v", "p, n, k", "v, s"},
	"order":   {"p, n", "p desc, n desc", "n, p", "n desc, p desc", "v desc, n, p", "k, v, p, n", "p desc, n"},
	"limit":   {"limit 1", "limit {size}", "limit {size} offset {size}", "limit {2|3} offset {0|1}"},
	"lock":    {"for update", "for share", "for update nowait", "for no key update skip locked"},
	"row":     {"g, 1 + g % 5, g % 100, repeat('x', case when g % 11 = 0 then g % 3 * 1100 else 1 end) || g", "g, {k}, g * 7 % 31, null"},
	"level":   {"read committed", "repeatable read", "serializable"},
}

// schema has two tables with the same columns. In both p is the prefix of a key: of the primary key in pairs, and of an index in flat.
var schema = []string{
	"create table parent (id int primary key, name text, hits int)",
	"insert into parent select g, 'p' || g, 0 from generate_series(1, 8) g",
	"create table pairs (p int, n int, k int {|references parent}, v int, s text, primary key (p, n)) {||shard by range|shard by hash (p) buckets 3}",
	"create table flat (p int references parent, n int primary key, k int, v int, s text) {||shard by range}",
	"create index on pairs ({k|k, v})",
	"create {|unique} index on flat (p, n)",
	"create table copied (n int, v int)",
	"create table tickets (id int, turn int, primary key (id, turn))", // its buckets share a shard
	"create table loaded (n int primary key, v int) shard by range",
}

// routines are defined for both tables.
var routines = []string{
	`create function total_{t}(x int) returns bigint {stable|volatile} language plpgsql as $$ declare r record; total bigint := 0; begin
		for r in select n, v from {t} where p = x loop total := total + r.n + r.v; end loop; return total; end $$`,
	`create function walk_{t}(x int, y int) returns bigint {stable|volatile} language plpgsql as $$ declare one int; total bigint := 0; begin
		for i in 0..7 loop select v into one from {t} where p = x and n = y + i; total := 3 * total + coalesce(one, -1); end loop; return total; end $$`,
	`create function audit_{t}() returns trigger language plpgsql as $$ begin
		insert into copied select n, v from {t} where p = new.p order by n desc limit 2; return null; end $$`,
}

// races are transactions that several sessions run at once. Every serial order of them has the same effect, so none fires the
// trigger. A session's number replaces #.
var races = []string{
	"update parent set hits = hits + 1 where id = 1",
	"begin isolation level {level}; update parent set hits = hits + # where id = 1; commit",
	`begin isolation level serializable; select name from parent where id = 1 + # % 2;
		update parent set hits = hits + 1 where id = 2 - # % 2; commit`,
	"begin isolation level serializable; insert into tickets select {unique} * 10 + #, count(*) from tickets; commit",
	"begin isolation level {level}; update {t} set v = v + # where p = {p} and n between {range} and n % 16 <> 0; commit",
}

// finalQueries read all tables, and the two large ones also by their indexes.
var finalQueries = []string{
	"select * from pairs", "select * from flat", "select * from parent", "select * from copied", "select * from loaded", "select turn from tickets",
	"select id, (select sum(n) from pairs where k = id), (select sum(n) from flat where p = id) from parent",
}
