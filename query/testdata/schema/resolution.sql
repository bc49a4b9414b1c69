-- All syntax finds its operators, and all calls their overloads, by the same rules.
create schema rs_app;
create schema rs_other;
set search_path = rs_app, public;

create type rs_length as (amount int, unit text);
create function rs_mm(rs_length) returns int immutable language sql as $$ select $1.amount * case $1.unit when 'm' then 1000 else 1 end $$;
create function rs_eq(rs_length, rs_length) returns boolean immutable language sql as 'select rs_app.rs_mm($1) = rs_app.rs_mm($2)';
create function rs_lt(rs_length, rs_length) returns boolean immutable strict language plpgsql as 'begin return rs_app.rs_mm($1) < rs_app.rs_mm($2); end';
create function rs_ge(rs_length, rs_length) returns boolean immutable language sql as 'select rs_app.rs_mm($1) >= rs_app.rs_mm($2)';
create table rs_rod (id int, size rs_length);
create table rs_gap (name text, size rs_length);
insert into rs_rod values (1, (2, 'm')), (2, (900, 'mm')), (3, null), (4, (null, null));
insert into rs_gap values ('wide', (2000, 'mm')), ('narrow', (900, 'mm'));
create view rs_before as
  select id, size in (select size from rs_gap) as a, size is distinct from (2000, 'mm')::rs_length as b,
    case size when (2000, 'mm')::rs_length then 1 end as c, (select count(*) from rs_rod join rs_gap using (size)) as d from rs_rod;
create operator = (leftarg = rs_length, rightarg = rs_length, function = rs_eq);
create operator < (leftarg = rs_length, rightarg = rs_length, function = rs_lt);
create operator >= (leftarg = rs_length, rightarg = rs_length, function = rs_ge);

-- Subqueries.
select id, size < all (select (5, 'm')::rs_length), size < any (select size from rs_gap), size < all (select size from rs_gap where false) from rs_rod order by 1;
select id, size in (select size from rs_gap), size not in (select size from rs_gap) from rs_rod order by 1;
select id from rs_rod where size in (select size from rs_gap) order by 1;
select id from rs_rod r where size = any (select size from rs_gap where length(name) > r.id + 1) order by 1;
select id from rs_rod where size operator(pg_catalog.=) any (select size from rs_gap) order by 1;
select size operator(rs_other.=) any (select size from rs_gap) from rs_rod;
select name, name like any (select 'w%'), name !~ all (values ('^n'), ('x')), array[name] && any (select array['wide']) from rs_gap order by 1;
select 1 + any (select 1);
select 'a & b'::tsquery > any (select 'a'::tsquery), 'a'::tsquery in (select 'a'::tsquery);
select (select size from rs_rod where random() >= 0 and id = 2) < any (select size from rs_gap);
create sequence rs_calls;
create function rs_next() returns rs_length volatile language sql as $$ select nextval('rs_app.rs_calls')::int, 'm' $$;

-- USING, CASE, NULLIF, IS DISTINCT FROM, IN and BETWEEN.
select id, name, size from rs_rod join rs_gap using (size) order by 1;
select id, name, size from rs_gap natural left join rs_rod order by 1;
select id, case size when (2000, 'mm')::rs_length then 'two' when (900, 'mm')::rs_length then 'less' end from rs_rod order by 1;
select id, nullif(size, (2000, 'mm')::rs_length), nullif(size, '(2000,mm)') from rs_rod order by 1;
select id, size is distinct from (2000, 'mm')::rs_length, size is not distinct from size, size is distinct from null from rs_rod order by 1;
select id, (id, size) is distinct from (1, (2000, 'mm')::rs_length) from rs_rod order by 1;
select rs_next() is distinct from (2000, 'mm')::rs_length, currval('rs_calls');
-- NOT IN applies <>, and NOT BETWEEN < and >. Of these only < is created.
select id, size in ((2000, 'mm')::rs_length), size not in ((2000, 'mm')::rs_length) from rs_rod where id < 4 order by 1;
select id, size between (1000, 'mm')::rs_length and (950, 'mm')::rs_length, size not between (1, 'm')::rs_length and (1000, 'm')::rs_length from rs_rod where id < 4 order by 1;

-- Definitions keep their operators, whatever the path is and whatever is created later.
select * from rs_before order by 1;
create view rs_after as
  select id, size in (select size from rs_gap) as a, size < all (select size from rs_gap) as b, size is distinct from (2000, 'mm')::rs_length as c,
    size is not distinct from (2000, 'mm')::rs_length as d, nullif(size, (2000, 'mm')::rs_length), case size when (2000, 'mm')::rs_length then 1 else 0 end,
    size not in ((2000, 'mm')::rs_length) as e, size between (1000, 'mm')::rs_length and (950, 'mm')::rs_length as f,
    size not between symmetric (1, 'm')::rs_length and (1000, 'm')::rs_length as g
  from rs_rod where id < 4;
create view rs_grouped as select size in (select size from rs_gap) as a, count(*) from rs_rod where id < 3 group by rollup (1);
create view rs_joined as select id, name, size from rs_rod join rs_gap using (size);
create view rs_outer as select * from rs_gap natural left join rs_rod where size is not null;
create view rs_chained as
  select size, count(*) from rs_rod a right join rs_gap using (size) join (select size from rs_rod) b using (size) group by rollup (size);
create table rs_stock (
  size rs_length check (size is distinct from (2000, 'mm')::rs_length),
  kind int generated always as (case size when (1000, 'mm')::rs_length then 1 else 0 end) stored);
create function rs_is_metre(rs_length) returns boolean immutable language sql as $$ select $1 is not distinct from (1000, 'mm')::rs_app.rs_length $$;
create role rs_reader;
grant usage on schema rs_app to rs_reader;
grant select on rs_rod, rs_gap to rs_reader;
alter table rs_rod enable row level security;
create policy rs_fits on rs_rod using (size in (select size from rs_gap) and nullif(size, (900, 'mm')::rs_length) is not null);
set search_path = rs_other;
set role rs_reader;
select id from rs_app.rs_rod;
reset role;
drop policy rs_fits on rs_app.rs_rod;
drop owned by rs_reader;
drop role rs_reader;
select * from rs_app.rs_after order by 1;
select "nullif", "case" from rs_app.rs_after order by id;
select * from rs_app.rs_grouped order by 1;
select * from rs_app.rs_joined order by 1;
select * from rs_app.rs_outer order by 1;
alter table rs_app.rs_gap rename to rs_opening;
select * from rs_app.rs_chained order by 1;
alter table rs_app.rs_opening rename to rs_gap;
insert into rs_app.rs_stock values ('(2,m)');
insert into rs_app.rs_stock values ('(1,m)') returning kind;
select id from rs_app.rs_rod where size in (select size from rs_app.rs_gap) order by 1;
set search_path = rs_app, public;
select rs_is_metre(size) from rs_stock;
drop view rs_after, rs_joined, rs_outer, rs_chained;
drop table rs_stock;
drop operator = (rs_length, rs_length);
drop view rs_grouped;
drop operator = (rs_length, rs_length);

-- Operators of built-in types: the better match wins, and then the search path.
create function rs_yes(varchar, varchar) returns boolean immutable language sql as 'select true';
create function rs_yes(text, text) returns boolean immutable language sql as 'select true';
create function rs_yes(int, numeric) returns boolean immutable language sql as 'select true';
create function rs_yes(int, bigint) returns boolean immutable language sql as 'select true';
create function rs_yes(int[], int[]) returns boolean immutable language sql as 'select true';
create function rs_yes(json, json) returns boolean immutable language sql as 'select true';
create domain rs_code as text;
create function rs_yes(rs_code, rs_code) returns boolean immutable language sql as 'select true';
create operator > (leftarg = varchar, rightarg = varchar, function = rs_yes);
create operator > (leftarg = text, rightarg = text, function = rs_yes);
create operator > (leftarg = int, rightarg = numeric, function = rs_yes);
create operator > (leftarg = int, rightarg = bigint, function = rs_yes);
create operator > (leftarg = int[], rightarg = int[], function = rs_yes);
create operator = (leftarg = json, rightarg = json, function = rs_yes);
create operator = (leftarg = rs_code, rightarg = rs_code, function = rs_yes);
create operator ~~ (leftarg = varchar, rightarg = varchar, function = rs_yes);
select 'a'::varchar > 'b'::varchar, 'a'::varchar > 'b', 'a'::text > 'b', 'a' > 'b', 'a'::varchar > 'b'::text;
select 1 > 2.5, 1 > 2::bigint, 1 > 2, 1::smallint > 2::bigint, array[1] > array[2], array[1.0] > array[2.0];
select 1::smallint > 2.5;
select 1 > any (select 2.5), 1 > all (array[2.5]), 1 not between 0 and 2.5;
select '1'::json is distinct from '2'::json, nullif('1'::json, '2'), case '1'::json when '2' then 1 end, '1'::json in (select '2'::json);
select 'a'::rs_code = 'b'::rs_code, 'a'::rs_code = 'b', 'a'::rs_code = 'b'::text, 'a'::rs_code in (select 'b'::rs_code), nullif('a'::rs_code, 'b');
select 'a'::varchar like 'b', 'a'::text like 'b', 'a'::varchar not like 'b';
set search_path = rs_app, pg_catalog;
select 'a'::text > 'b', 'a' > 'b', 1 > 2::bigint, 1 > 2;
set search_path = rs_app, public;

-- Functions.
create view rs_built_in as select concat_ws('-', 1, 2) as a, lower('A'::varchar) as b, round(1.5::float8) as c;
select concat_ws('-', 1, 2), lower('A'::varchar);
create function concat_ws(text, variadic int[]) returns text immutable language sql as $$ select 'created' $$;
create function lower(varchar) returns text immutable language sql as $$ select 'created' $$;
create function upper(text) returns text immutable language sql as $$ select 'created' $$;
create function round(int) returns text immutable language sql as $$ select 'created' $$;
create function round(float8, int default 0) returns text immutable language sql as $$ select 'created' $$;
create function abs(text) returns text immutable language sql as $$ select 'created' $$;
create function array_length(int[], int) returns text immutable language sql as $$ select 'created' $$;
create function to_jsonb(int) returns text immutable language sql as $$ select 'created' $$;
create function sum(text) returns text immutable language sql as $$ select 'created' $$;
create function generate_series(smallint, smallint) returns setof text immutable language sql as $$ select 'created' $$;
create function unnest(text[]) returns setof int immutable language sql as 'select 0';
create function sqrt(anyelement) returns text immutable language sql as $$ select 'created' $$;
create function repeat(text, bigint) returns text immutable language sql as $$ select 'created' $$;
select concat_ws('-', 1, 2), lower('A'::varchar);
select concat_ws('-', 'a', 'b');
select concat_ws('-', 1, 2.5), concat_ws('-', variadic array[1, 2]), pg_catalog.concat_ws('-', 1, 2);
select lower('A'), lower('A'::text), upper('a'), rs_app.upper('a'), lower(int4range(1, 2));
select round(1), round(1.5), round(1.5::float8), round(1.5::float8, 1), round(1.55, 1), round(1::bigint), abs('-1'), abs(-1);
select array_length(array[1], 1), array_length(array['a'], 1), to_jsonb(1), to_jsonb(1.5), sqrt(4), repeat('a', 2), repeat('a', 2::bigint);
select sum('a'), sum(id) from rs_rod;
select sum(sum(id)) from rs_rod;
select * from generate_series(1::smallint, 2::smallint) a, generate_series(1, 2) b order by b;
select generate_series(1::smallint, 2::smallint), unnest(array['a']), unnest(array[5]);
select * from unnest(array['a']) a, unnest(array[5]) b;
select lower(lower(lower(lower(lower(lower(lower(lower(lower(lower(lower(lower(lower(lower(lower(lower(lower(lower(lower(lower(lower(lower(lower(lower(lower(lower('A'))))))))))))))))))))))))));
select * from rs_built_in;
create view rs_created as select concat_ws('-', 1, 2) as a, lower('A'::varchar) as b;
set search_path = rs_app, pg_catalog;
select upper('a'), round(1.5::float8);
select * from rs_built_in;
set search_path = rs_other;
select concat_ws('-', 1, 2), * from rs_app.rs_created;
-- An overload of an earlier schema hides one that takes the same arguments by a default or as VARIADIC.
create function rs_other.rs_which(int, int default 0) returns text language sql as $$ select 'other' $$;
create function rs_app.rs_which(int) returns text language sql as $$ select 'app' $$;
create function rs_other.rs_many(variadic int[]) returns text language sql as $$ select 'other' $$;
create function rs_app.rs_many(int) returns text language sql as $$ select 'app' $$;
set search_path = rs_other, rs_app;
select rs_which(1), rs_many(1);
set search_path = rs_app, rs_other;
select rs_which(1), rs_many(1);
create function rs_any(boolean) returns int language sql as 'select 1';
create function rs_any(json) returns int language sql as 'select 2';
select rs_any('true');

-- Aggregates.
create function rs_count(bigint, varchar) returns bigint language sql as 'select $1 + 100';
create function rs_count(bigint, int) returns bigint language sql as 'select $1 + 100';
create aggregate max(varchar) (sfunc = rs_count, stype = bigint, initcond = '0');
create aggregate array_agg(int) (sfunc = rs_count, stype = bigint, initcond = '0');
create aggregate min(int) (sfunc = rs_count, stype = bigint, initcond = '0');
select max(name::varchar), max(name), array_agg(1), array_agg(1.5), min(1) from rs_gap;
select array_agg(id) over (), min(id) over () from rs_rod where id = 1;
set search_path = rs_app, pg_catalog;
select min(id) from rs_rod;
reset search_path;

-- A function's own search path can put pg_catalog last, wherever the function is called.
create schema rs_own;
create function rs_own.upper(text) returns text language sql immutable as $$ select 'own' $$;
create function rs_sql(text) returns text immutable set search_path = rs_own, pg_catalog language sql as $$ select upper($1) $$;
create function rs_pl(text) returns text immutable set search_path = rs_own, pg_catalog language plpgsql as $$ begin return upper($1); end $$;
create function rs_first(text) returns text immutable set search_path = rs_own language sql as $$ select upper($1) $$;
select rs_sql('b'), rs_pl('b'), rs_first('b');
create table rs_last (a text, b text generated always as (rs_sql(a)) stored, c text generated always as (rs_pl(a)) stored, d text generated always as (rs_first(a)) stored);
insert into rs_last values ('b') returning *;

-- A materialized view means the same when it is created and refreshed, under any path.
create function rs_own.greater(int, int) returns boolean immutable language sql as 'select $1 > $2';
create operator rs_own.= (leftarg = int, rightarg = int, function = rs_own.greater);
create table rs_pairs (a int, b int);
insert into rs_pairs values (3, 3), (1, 4), (5, 2), (null, 1);
create materialized view rs_plain as select a, a = b as equal, upper('b'::text) from rs_pairs;
set search_path = rs_own, pg_catalog, public;
create materialized view public.rs_distinct as select a, a is distinct from b as differs, nullif(a, b), pg_catalog.upper('b'::text) from rs_pairs;
select * from rs_distinct order by a;
refresh materialized view rs_distinct;
refresh materialized view rs_plain;
select * from rs_distinct order by a;
select * from rs_plain order by a;
reset search_path;
drop table rs_last;
drop schema rs_app, rs_other, rs_own cascade;
