-- Immutable SQL functions in constraints, indexes and generated columns, and xmax after ON CONFLICT.
create type state as enum ('new', 'done');
create function in_mask(mask bit(2), state state) returns boolean language sql immutable
  as $$ select case state when 'new' then get_bit(mask, 0) else get_bit(mask, 1) end = 1; $$;
create function twice(int) returns bigint language sql immutable strict as 'select coalesce($1, 0) * 2';
create function fourfold(n int) returns int language sql immutable as 'select twice(twice(n)::int)';
create function unsteady(int) returns int language sql as 'select $1 + random()';
create table jobs (id int primary key check (twice(id) < 20), key text, s state default 'new', mask bit(2), four int generated always as (fourfold(id)) stored);
create unique index one_job on jobs (key) where key is not null and in_mask(mask, s);
create index on jobs (twice(id));
create index on jobs (unsteady(id));
insert into jobs values (1, 'a', 'new', B'10'), (2, 'a', 'done', B'10');
insert into jobs values (3, 'a', 'done', B'01');
insert into jobs values (10);
insert into jobs (id, key, mask) values (3, 'a', '11'), (4, 'b', '11') on conflict (key) where key is not null and in_mask(mask, s)
  do update set key = jobs.key returning id, four, xmax <> 0;
insert into jobs values (5) returning xmax = 0;
select id, twice(null), fourfold(id) from jobs where twice(id) = 4 or in_mask(mask, s) order by id;
select indexdef from pg_indexes where indexname = 'one_job';
alter table jobs rename s to status;
alter type state add value 'lost';
insert into jobs values (6, 'b', 'lost', B'01');
drop function in_mask;
drop function twice;
drop type state cascade;
drop table jobs;
drop function twice, fourfold, unsteady;
