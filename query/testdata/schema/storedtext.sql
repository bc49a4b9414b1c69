-- A stored definition keeps its meaning, and the catalog shows it as PostgreSQL does.
create table st_votes (id int, x bool, y bool, l int[], open bool generated always as ((x and y) is null) stored, check ((x or y) in (true, x)));
insert into st_votes values (1, false, null, null), (2, true, null, '{5}'), (3, false, false, '{6}') returning open;
create view st_operands as select id, (not x) is null as a, (x = y) is not distinct from (x or y) as b, (coalesce(l, '{7}'))[1] as c,
  (id in (select 1))::int as d, (x or y) in (select false) as e, x between (y and x) and (x or y) as f, (array(select id))[1] as g,
  'abc'::pg_catalog.bpchar::text || id::pg_catalog.bpchar as h, 't'::boolean as i, (id > 1) = (id = any (select 2)) as j from st_votes;
create function st_twice("The Value" int) returns int language sql immutable as 'select 2 * $1';
create view st_quotes as select sum("Both".id) over "All Rows" as a, st_twice("The Value" => id) as b
  from st_votes join st_votes o using (id) as "Both" window "All Rows" as (order by id);
create view st_distinct as select distinct x from st_votes;
create view st_first as select distinct on (x) x, id from st_votes order by x, id desc;
create view st_ties as select x from st_votes order by x fetch first (2 - 1) rows with ties;
create materialized view st_kept as select id, (x or y) is null as a from st_votes;
alter table st_votes rename y to z;
alter table st_votes rename to st_ballots;
refresh materialized view st_kept;
select * from st_kept order by id;
select * from st_operands order by id;
do $$ declare v record; begin for v in select * from pg_views where viewname like 'st\_%' loop execute format('create or replace view %I as %s', v.viewname, v.definition); end loop; end $$;
select * from st_operands order by id;
select * from st_quotes order by 1;
select * from st_distinct order by 1;
select * from st_first order by 1;
select * from st_ties;
-- Defaults.
create type st_mood as enum ('low', 'high');
create sequence st_numbers;
create table st_defaults (a timestamp default (now() at time zone 'Asia/Tokyo'), b bool default (1 in (1, 2)), c bool default (not false), d int default -1,
  e bigint default '5', f numeric(5,2) default 1.50, g varchar(9) default 'it''s', h char(3) default 'a', i jsonb default '{"a":1}', j text[] default '{a, b}',
  k timestamptz default now() + '1 day', l date default current_date + 1, m st_mood default 'low', n text default 'n' || nextval('st_numbers'),
  o float8 default 2 * random(), p text default E'a\\b', q varchar[] default array[]::varchar[], r interval default '90 minutes', s bit(2) default b'01',
  t text default current_user, u bigint default extract(epoch from now())::bigint, v jsonb default jsonb_build_object('a', 1), w bigint default 5000000000,
  x text default case when 1 > 0 then 'a' end, y timestamp(3) default current_timestamp(3), z int default st_twice(1 + 1));
select adnum, pg_get_expr(adbin, adrelid), pg_get_expr(adbin, adrelid, true) from pg_attrdef where adrelid = 'st_defaults'::regclass order by 1;
-- Checks and indexes.
create domain st_count as int check (value not between -5 and -1) default 1 + 1;
create table st_checks (i int, b bigint, n numeric, f real, t text, v varchar(9), c char(2), d date, j jsonb, l int[], m st_mood, k st_count, "it's" bool,
  constraint a check (i - (b - 1) * -i > n), constraint b check (f > 0 and b in (1, 2) or i not in (b, 3)), constraint c check (v like 'a%' and c <> 'b' and c = t),
  constraint d check (d between '2020-01-01' and d + 1), constraint e check ((j ->> 'a')::int > 0 and j ?& '{a}'), constraint f check ((l || 1)[2] = any (l)),
  constraint g check (("it's" or m = 'low') is not true), constraint h check (k > 0), constraint i check (trim(v) is not distinct from substring(t from 2)),
  constraint j check (coalesce(i, n, 0) < case t when 'a' then 1 else b end), constraint k check (t not like 'a!%' escape '!'),
  constraint l check (to_tsvector('simple', v) @@ 'a' and j @? '$."a"'), constraint m check ('st_numbers'::regclass is not null));
select conname, pg_get_constraintdef(oid), pg_get_constraintdef(oid, true) from pg_constraint where conrelid = 'st_checks'::regclass or contypid = 'st_count'::regtype order by 1;
create index st_keys on st_checks (lower(v), (i + 1), st_twice(i), ((i > 0 or b > 0) is null), (case when i > 0 then t end)) where j @> '{"a":1}' and i not in (1, 2);
select pg_get_indexdef('st_keys'::regclass), pg_get_indexdef('st_keys'::regclass, 0, true);
-- pg_dump has an empty search path.
set search_path = '';
select pg_get_indexdef('public.st_keys'::regclass);
select check_clause from information_schema.check_constraints where constraint_name in ('g', 'm') order by constraint_name;
select column_default from information_schema.columns where table_name = 'st_defaults' and column_name in ('m', 'n', 'z') order by column_name;
reset search_path;
