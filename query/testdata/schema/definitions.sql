-- Keys of jsonb and interval, and NULLS NOT DISTINCT.
create table filters (owner int, rule jsonb, every interval, unique (owner, rule));
create index on filters (every);
insert into filters values (1, '{"a": 1.50, "b": [null, true, "x\"\n", -0.012]}', '1 mon'), (1, '[]', '30 days'), (1, '12e3', '-1 hour'), (1, '"a"', '720 hours');
insert into filters values (1, '{"b": [null, true, "x\"\n", -0.0120], "a": 1.5}', null);
select rule, every from filters where owner = 1 and rule = '{"a": 1.5, "b": [null, true, "x\"\n", -0.012]}';
select every, rule from filters where every = '30 days' order by rule;
select every from filters where every < '1 day';
insert into filters values (1, '12000.0', '2 days') on conflict (owner, rule) do update set every = excluded.every returning rule, every;
create table plans (period interval primary key, n int);
create table documents (body jsonb primary key, n int);
insert into plans values ('1 mon', 1), ('1 day', 2), ('-3 years', 3);
insert into plans values ('24 hours', 4);
select * from plans order by period;
select * from plans where period = '30 days';
insert into documents values ('{"a": 1.0}', 1), ('[1, 2]', 2), ('null', 3);
insert into documents values ('{"a": 1}', 4);
update documents set n = 9 where body = '{"a": 1.00}' returning *;
select d.body, p.period from documents d join plans p using (n) order by 1;
create table slots (room int, day int, unique nulls not distinct (room, day));
insert into slots values (1, null), (2, null), (null, null);
insert into slots values (1, null);
insert into slots values (null, null) on conflict (room, day) do update set room = 7 returning *;
update slots set room = 1 where room = 2;
delete from slots where room = 1;
insert into slots values (1, null) returning *;
select * from slots where day is null order by room;
create unique index by_day on slots (day) nulls not distinct;
select pg_get_constraintdef(oid) from pg_constraint where conrelid = 'slots'::regclass;
select pg_get_indexdef(indexrelid), indnullsnotdistinct from pg_index where indrelid = 'slots'::regclass;

-- The user's own immutable functions in definitions.
create type size as enum ('small', 'large');
create function part(s text, n int) returns text language plpgsql immutable strict as $$ begin return split_part(s, '-', n); end $$;
create function kind(s text) returns text language plpgsql immutable as $$
declare z size := 'small'; begin
  if s = 'bad' then raise exception 'bad name' using errcode = '22023'; end if; begin perform part(s, 2)::int; exception when invalid_text_representation then z := 'large'; end; return part(s, 1) || ':' || z; end $$;
create function total(a int[]) returns bigint language sql immutable as 'select sum(x) from unnest(a) x';
create table streams (id int primary key, name text check (kind(name) <> 'x:small'), sizes int[], sum bigint generated always as (total(sizes)) stored);
insert into streams values (1, 'cart-1', '{1,2}'), (2, 'cart-a', '{}'), (3, null, null);
create unique index on streams (kind(name));
insert into streams values (4, 'cart-2');
insert into streams values (4, 'x-2');
insert into streams values (4, 'bad');
insert into streams values (4, 'cart-3', '{5}') on conflict (kind(name)) do update set sizes = excluded.sizes returning *;
update streams set name = 'user-1' where kind(name) = 'cart:large' returning id;
select id from streams where kind(name) = 'user:small';
select id from streams where kind(name) = 'cart:large';
alter table streams add head text generated always as (part(name, 1)) stored;
select kind(name), head, sum from streams group by kind(name), head, sum order by 1;
drop function kind;
create type status as enum ('a');
create function unquoted(t text) returns text language plpgsql immutable as $$ declare status text := replace(t, '"', ''); begin return replace(later(status), '"', ''); end $$;
create table quotes (t text check (unquoted(t) <> 'x'));
create function later(t text) returns text language plpgsql immutable as $$ begin return lower(t); end $$;
drop type status;
insert into quotes values ('a');
insert into quotes values ('"X"');
create function changing(s text) returns text language plpgsql as $$ begin return s; end $$;
create index on streams (changing(name));

-- Strings that name relations follow them.
create schema other;
create sequence tickets;
create table parts (id int, n bigint default currval('tickets'));
create view next_ticket as select nextval('tickets') as n, 'parts'::regclass::text as source;
alter sequence tickets rename to old_tickets;
create sequence tickets start 500;
alter table parts rename to pieces;
alter table pieces set schema other;
select * from next_ticket;
drop table other.pieces;
drop sequence old_tickets cascade;
select * from next_ticket;
drop schema other cascade;
create table marks (id int, since timestamptz default 'now', at timestamptz default ('now'::text)::timestamptz);
insert into marks (id) values (1) returning at = now(), since < now();

-- Columns keep their domains and collations.
create domain positive as int check (value > 0);
create table keys (name text collate "C", other text, n positive, code char(4));
insert into keys values ('café', 'café', 1, N'ab ');
create view shown as select name, n from keys;
create table copied as select name, n from keys;
insert into copied values ('a', 0);
select table_name, domain_name from information_schema.columns where column_name = 'n' and table_name in ('shown', 'copied') order by 1;
select upper(name), upper(name || 'é'), upper(other collate "C"), lower('É' collate "C"), array[code], array[code, 'x'] from keys;
select upper(name) from shown;
select length(N'ab '::varchar), N'ab ' = 'ab', N'ab ', 'ab' = any (array[code]), code = any (array[code]) from keys;

-- Built-in functions for triggers.
select hashtext(s), hashtextextended(s, 0), hashtextextended(s, -7) from (select left('The quick brown fox jümps over', n) s from generate_series(0, 27) n) t order by s;
create table posts (title text, body text, words tsvector);
create trigger words before insert or update on posts for each row execute function tsvector_update_trigger(words, 'pg_catalog.english', title, body);
insert into posts values ('Sailing on', 'the ships'), (null, 'cats') returning words;
update posts set title = 'dogs' where title is null returning words;
select pg_get_triggerdef(oid) from pg_trigger where tgrelid = 'posts'::regclass;

-- The lines of old dumps.
set default_with_oids = false;
comment on extension plpgsql is 'a language';
create table old (id int) with (oids = false, autovacuum_enabled = off);
alter table old alter id set (n_distinct = 5), set tablespace pg_default;
select coalesce(1, sum(1 / x)) from (values (0), (0)) v (x);
