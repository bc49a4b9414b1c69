-- Types. The first columns of kinds are those of format 1.
create type mood as enum ('sad', 'ok', 'happy')
create domain positive as int not null default 1 check (value > 0)
create type address as (street text, city text, zip int)
create table kinds (id int primary key, b bool, i2 int2, i8 int8, n numeric(20,5), f float8, t text, v varchar(10), c char(5), y bytea,
	d date, ts timestamp, tz timestamptz, iv interval,
	r real, nm name, tm time, u uuid, j json, jb jsonb, ip inet, net cidr, bits bit(4), vbits varbit, tv tsvector, tq tsquery,
	m mood, p positive, at address, ints int[], texts text[], moods mood[], ats address[])
insert into kinds select i, i % 2 = 0, i, i * 10000000000, i * 1.00001, i / 3.0, 'text ' || i, 'v' || i, 'c' || i, 'ab'::bytea,
	date '1999-12-31' + i, timestamp '2001-02-03 04:05:06.789' + i * interval '1 hour', timestamptz '2001-02-03 04:05:06+02' + i * interval '1 day',
	i * interval '1 month 2 days 3 seconds', i / 4.0, 'name' || i, time '01:02:03.5' + i * interval '1 minute', md5(i::text)::uuid,
	('{"b":  ' || i || ', "a": null}')::json, jsonb_build_object('n', i % 10, 'k' || i % 7, jsonb_build_array(i, 'é', true)),
	('10.0.0.' || i)::inet, ('10.' || i || '.0.0/16')::cidr, (i % 16)::bit(4), B'10110', to_tsvector('english', 'sailing ships number' || i),
	to_tsquery('ship & !storm:*'), (array['sad', 'ok', 'happy'])[i % 3 + 1]::mood, i, row('street ' || i, 'city ' || i % 5, i)::address,
	array[i, null, i % 9], array['t' || i % 20, 'a "b"'], '{ok,sad}', array[row('s', null, i)::address] from generate_series(1, 100) i
insert into kinds (id) values (1000)
alter type mood add value 'fine' after 'ok'
update kinds set m = 'fine', t = 'changed ' || id where id % 10 = 3
delete from kinds where id % 7 = 0
create table extremes (id int primary key, n numeric, wide numeric(60,20), d date, ts timestamp, grid int[], ip inet)
insert into extremes values
	(1, 123456789012345678901234567890123456789012345.6789, 1e39, '4000-01-01 BC', '200000-01-01 12:00', '{{1,2},{3,4}}', '2001:db8::1/64'),
	(2, 'NaN', -0.00000000000000000001, '12345-06-07', 'infinity', '{}', '::1'),
	(3, '-Infinity', 0, '-infinity', '0044-03-15 12:00 BC', null, null), (4, 1e-50, null, null, null, null, null)
create index on extremes (n)
create index on extremes (d)

-- Keys and indexes.
create table keyed (u uuid, m mood, tm time, ip inet, r real, primary key (u, m, tm, ip, r))
insert into keyed select u, m, tm, ip, r from kinds where id < 20
create unique index kinds_u on kinds (u)
create index kinds_m on kinds (m desc) include (t)
create index kinds_hash on kinds using hash (nm)
create index kinds_city on kinds (((at).city))
create index kinds_member on kinds ((jb->>'n')) where b
create index kinds_texts on kinds using gin (texts)
create index kinds_jb on kinds using gin (jb)
create index kinds_tv on kinds using gin (tv)
create table posts (id int generated always as identity primary key, body text, doc jsonb,
	words tsvector generated always as (to_tsvector('english', body)) stored)
create index posts_search on posts using gin (words, doc jsonb_path_ops)
insert into posts (body, doc) select 'Elections of leaders, part' || i, jsonb_build_object('a', jsonb_build_object('b', i)) from generate_series(1, 60) i
create table hashed (c int, id int, amount int, primary key (c, id)) shard by hash (c) buckets 3
insert into hashed select i % 10, i, i * i from generate_series(1, 100) i
create table keyless (v text)
insert into keyless values ('same'), ('same'), (null)

-- Schemas, constraints and sequences.
create schema shop
create table shop.customers (id serial primary key, mail text not null check (mail like '%@%'), gone bool not null default false)
create unique index customers_mail on shop.customers (lower(mail)) where not gone
insert into shop.customers (mail, gone) values ('Ann@a.example', false), ('bob@a.example', true), ('cy@a.example', false)
create sequence shop.numbers start 1000 increment 10 cache 1
create sequence shop.dice minvalue 1 maxvalue 2 cycle cache 1
select setval('shop.dice', 2)
create table shop.orders (id int primary key, number bigint unique default nextval('shop.numbers'),
	customer int references shop.customers on delete cascade on update cascade, referrer int references shop.customers on delete set null,
	amount numeric(10,2), gross numeric generated always as (amount * 1.2) stored, edits int default 0, unique (id, customer))
insert into shop.orders (id, customer, referrer, amount) values (1, 1, 3, 10), (2, 1, null, -5), (3, 3, 1, 30)
alter table shop.orders add constraint paid check (amount > 0) not valid
create table shop.parcels (id int primary key, "order" int, customer int,
	foreign key ("order", customer) references shop.orders (id, customer) match full deferrable initially deferred)
insert into shop.parcels values (1, 1, 1)
comment on table shop.orders is 'what was ordered'
comment on column shop.orders.gross is 'with tax'

-- Views, functions and triggers.
create view shop.large as select id, customer, amount from shop.orders where amount >= 20 with check option
create view shop.totals with (security_barrier) as select mail, sum(amount) total from shop.customers c join shop.orders o on o.customer = c.id group by mail
create materialized view shop.counted as select count(*) n from shop.orders
create function twice(x int, plus int default 0) returns int language sql immutable as 'select x * 2 + plus'
create index hashed_twice on hashed (twice(id, 0))
create function squares(n int) returns table (i int, square int) language plpgsql as $$
	begin for k in 1..n loop i = k; square = k * k; return next; end loop; end $$
create table shop.audit (what text, id int)
create function shop.count_edit() returns trigger language plpgsql as $$ begin new.edits = old.edits + 1; return new; end $$
create function shop.log() returns trigger language plpgsql as $$ begin insert into shop.audit values (tg_op || tg_argv[0], old.id); return null; end $$
create trigger edited before update of amount on shop.orders for each row when (new.amount <> old.amount) execute function shop.count_edit()
create trigger logged after delete on shop.orders for each row execute function shop.log(' of an order')
create trigger swept after update on shop.customers for each statement execute function shop.log(' of customers')
create procedure shop.discount(which int) language sql as 'update shop.orders set amount = amount - 1 where id = which'
call shop.discount(1)

-- Values that are stored out of line, one of them in two chunks.
create table large (id int primary key, note text, t text, y bytea, jb jsonb)
insert into large values (1, 'text', repeat('0123456789abcde', 80000) || 'end', null, null),
	(2, 'bytes', null, repeat('xyz', 100000)::bytea, null), (3, 'json', null, null, jsonb_build_object('pad', repeat('p', 300000), 'k', 7))
update large set note = 'long text' where id = 1

-- Rows of several versions of a table.
create table draft (id int primary key, dropped text, widened int, renamed text)
insert into draft values (1, 'x', 10, 'first')
alter table draft alter column widened type numeric(12,1)
alter table draft drop column dropped
alter table draft add column added text not null default 'old default'
insert into draft values (2, 20.5, 'second', 'given')
alter table draft alter column added set default 'new default'
alter table draft rename column renamed to label
alter table draft add unique (label)
alter table draft rename to altered
alter table altered set schema shop
create table emptied (id int primary key)
insert into emptied values (1), (2)
truncate emptied
insert into emptied values (3)
create table gone (id int primary key)
drop table gone

-- Roles and privileges.
create role staff
-- The password is "secret", with a fixed salt.
create user clerk password 'SCRAM-SHA-256$4096:c3RvcmVkIHRlc3QgZGF0YQ==$uKf09glE4IpLtzOVVLkzjxfqXEDK/DvrQrz1bbMYno8=:uISww4yqanLii23i1Zb1zrwm4sq0PfmX7Ru34tYwo8M='
	in role staff connection limit 5
create user guest
alter role clerk set statement_timeout = '50s'
grant usage on schema shop to staff
grant select, insert on shop.audit to staff
grant select (id) on shop.customers to clerk
grant select on shop.totals to staff
alter table emptied owner to guest
alter default privileges in schema shop grant select on tables to staff

-- What needs format 3: keys of more types, functions of any language in definitions, and more triggers and privileges.
create table spans (d jsonb, i interval, n int unique nulls not distinct, c text collate "C", primary key (d, i))
insert into spans values ('{"a": 1.0}', '1 day', null, 'Ünë'), ('[2, "x"]', '1 month', 1, 'b'), ('null', '-3 seconds', 2, 'A')
create index spans_upper on spans (upper(c))
create function folded(a text) returns text language plpgsql immutable as 'begin return lower(a); end'
create table names (a text check (folded(a) <> 'root'), g text generated always as (folded(a)) stored)
create unique index names_folded on names (folded(a))
create table name_log (what text)
create function log_added() returns trigger language plpgsql as 'begin insert into name_log select a from added; return null; end'
create function log_op() returns trigger language plpgsql as 'begin insert into name_log values (tg_op); return null; end'
create trigger added after insert on names referencing new table as added execute function log_added()
create trigger emptied after truncate on names execute function log_op()
insert into names values ('Ann'), ('BOB')
create function count_names() returns bigint language sql security definer set search_path = public as 'select count(*) from names'
revoke execute on function count_names from public
grant execute on function count_names to staff
create view may_count as select has_function_privilege('count_names()', 'execute') may
create table lines (tenant int, id int, total int, primary key (tenant, id))
insert into lines select i % 7, i, i from generate_series(1, 500) i
begin
select count(*) from (select id from lines where id < 10 for update) locked
update lines set total = 0 where id < 5
commit

-- What needs format 4. The tables above are ordered, or have ordered indexes. A shard begins at each row with the note 'split here'.
create index lines_total on lines (total)
create table divided (id int primary key, note text) shard by hash (id) buckets 1
insert into divided select i, case i when 20 then 'split here' end from generate_series(1, 40) i
create table converted (id int primary key, n int unique, note text) shard by hash (id) buckets 1
insert into converted select i, -i from generate_series(1, 40) i
alter table converted shard by default
update converted set note = 'split here' where id = 20
create function label(x numeric) returns text language sql immutable as $$ select 'numeric ' || x $$
create table labels (id int primary key, made text generated always as (label(id)) stored, given text default label(7))
create index labels_label on labels (label(id))
create view labeled as select label(id) from labels
create function label(x int) returns text language sql immutable as $$ select 'integer ' || x $$
create function label(x numeric, unit text default '') returns text language sql immutable as $$ select 'with unit' $$
insert into labels values (1), (2)
create function is_listed(x int) returns bool language plpgsql stable as 'begin return x < 4; end'
create domain listed as int check (folded(value::text) <> '4')
create table marks (a listed, b int check (is_listed(b)))
insert into marks values (1, 2)
create function less_one(x positive) returns positive language plpgsql as 'declare y positive = x - 1; begin return y; end'
create table padded (b bpchar primary key, o oid, r regclass, t regtype, c text collate "C" check (c not ilike 'é'))
insert into padded values ('a  ', 4000000000, 'marks', 'mood', 'É')
create table pads (b text references padded)
insert into pads values ('a ')
create view unnested as select unnest(moods) m, count(*) from kinds group by unnest(moods)

-- What needs format 5: attachments, extensions, created routines, families, policies, ranges and more constraints.
create table attached (id int primary key, n int, body text, doc jsonb)
insert into attached select i, 0, repeat(md5(i::text), 100), jsonb_build_object('pad', repeat('p', 3000), 'k', i) from generate_series(1, 6) i
update attached set body = body || 'more' where id < 3
delete from attached where id = 6
create extension citext
create extension hstore
create extension ltree
create extension pg_trgm
create table extended (mail citext primary key, props hstore, path ltree, title text, price money, at timetz, mac macaddr, place point, page xml)
insert into extended values ('Ann@A.example', 'a=>1', 'top.left', 'distributed database', 12.5, '07:00+09', '08:00:2b:01:02:03', '(1,2)', '<a>b</a>'),
	('bob@a.example', 'b=>null', 'top.right.low', 'benchmark', null, null, null, null, null)
create index extended_props on extended using gin (props)
create index extended_path on extended using gist (path)
create index extended_title on extended using gin (title gin_trgm_ops)
create domain small as positive check (value < 10)
create function is_near(a int, b int) returns bool language sql immutable as 'select abs(a - b) < 2'
create operator <~> (leftarg = int, rightarg = int, function = is_near)
create function times(a bigint, b int) returns bigint language sql immutable as 'select a * b'
create aggregate product(int) (sfunc = times, stype = bigint, initcond = '1')
create function city_of(address) returns text language sql immutable as 'select $1.city'
create cast (address as text) with function city_of
create view near_five as select product(id) from kinds where id <~> 5
create table stores (id int primary key)
insert into stores values (1), (2)
create table sales (year int, id int, store int references stores deferrable, amount small check (amount <> 7), primary key (year, id)) partition by range (year)
create index sales_store on sales (store)
create trigger noted after insert on sales for each row execute function log_op()
create table sales_old partition of sales for values from (minvalue) to (2020)
create table sales_new (amount small constraint sales_amount_check check (amount <> 7), store int constraint own_store references stores deferrable,
	id int not null, year int not null) partition by hash (id)
create table sales_even partition of sales_new for values with (modulus 2, remainder 0)
create table sales_odd partition of sales_new for values with (modulus 2, remainder 1)
alter table sales attach partition sales_new default
create unique index sales_own on sales_old (amount)
insert into sales select 2017 + i, i, i % 2 + 1, i from generate_series(1, 6) i
create table things (id int primary key, label text check (label <> ''))
create table tools (label text, weight int) inherits (things)
create table toys (age int) inherits (things)
insert into things values (1, 'thing')
insert into tools values (1, 'saw', 3)
insert into toys values (2, 'top', 4)
create table bookings (room int, during int4range, seat int unique deferrable initially deferred, free tstzmultirange, exclude using gist (during with &&))
insert into bookings values (1, '[1,5)', 1, '{[2030-01-01 00:00+00,2030-01-02 00:00+00)}'), (1, '[5,9)', 2, '{}')
create constraint trigger booked after insert on bookings deferrable initially deferred for each row execute function log_op()
create view booking_rooms as select distinct room from bookings
create trigger instead instead of insert on booking_rooms for each row execute function log_op()
create table unchecked (store int references stores)
alter table unchecked disable trigger all
create statistics sales_pairs on store, amount from sales_old

-- Policies and standard bodies.
create table shares (obsolete int, reader text, giver text, note int)
create table notes (id int primary key, author text, body text)
insert into shares values (0, 'guest', 'boss', 3), (0, 'boss', 'guest', 2)
insert into notes values (1, 'Guest', 'mine'), (2, 'Boss', 'hidden'), (3, 'Boss', 'shared')
create function key_of(who text) returns text stable security definer language sql return lower(who)
create function is_same(a text, b text) returns bool stable security definer language sql begin atomic select a = b; end
create function note_count(who text) returns bigint stable language sql return (select count(*) from notes where author = who)
alter table notes enable row level security
create policy own on notes using (is_same(key_of(author), current_user))
create policy shared on notes for select to guest using (id in (select note from shares as s (unused, login) where login = current_user))
create policy short on notes as restrictive for insert with check (length(body) < 10)
grant all on notes, shares to guest
create schema guests authorization guest
set role guest
create function guests.lower(text) returns text language sql as $$ select 'guest' $$
create function guests.always(text, text) returns bool language sql as 'select true'
create operator guests.= (leftarg = text, rightarg = text, function = guests.always)
reset role
truncate name_log
insert into name_log values ('Ann'), ('BOB')

-- What needs format 6: any operator before a subquery. The partitions above have stored their links.
create view near_stores as select id from kinds where id <~> any (select id from stores)
create view like_names as select a from names where a like any (select what from name_log)

-- A sequence without CACHE, of which the release has taken a block, and foreign keys that are off for their whole table.
create table tickets (id serial primary key, store int references stores)
insert into tickets (store) values (1), (2)
create table stubs (ticket int references tickets)
insert into stubs values (1)
alter table tickets disable trigger all

-- Databases. One has a locale that the release has ignored, and a connection has created another one.
create database localized template template0 locale 'de_DE.UTF-8'
\c localized
create table words (w text primary key)
insert into words values ('a'), ('B')
\c misspelled
create table kept (id int primary key)
insert into kept values (1)
\c phantom
create database second owner clerk
alter database second set search_path = app, public
alter database second set default_transaction_isolation = 'read committed'
\c second
create schema app
create table kinds (id serial primary key, t text)
insert into kinds (t) values ('of the second database')
-- Only this database has statistics. With them, the planner would scan the small tables of the first, not their indexes.
analyze
