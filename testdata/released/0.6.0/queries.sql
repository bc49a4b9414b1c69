select * from kinds where id in (1, 3, 1000) order by id
select count(*), md5(string_agg(kinds::text, ',' order by id)) from kinds
select m, count(*) from kinds group by m order by m
select e::text from extremes e order by id
select count(*), md5(string_agg(keyed::text, ',' order by u)) from keyed
select c, sum(amount) from hashed where c in (1, 2, 3) group by c order by c
select v, count(*) from keyless group by v order by v

-- Each of these reads an index, so that a change in the encoding of keys shows.
select id from extremes where n = 123456789012345678901234567890123456789012345.6789
select id from extremes where n = 'NaN'
select id from extremes where d = '4000-01-01 BC'
select r from keyed where u = md5('5')::uuid and m = 'happy' and tm = '01:07:03.5' and ip = '10.0.0.5' and r = 1.25::real
select id from kinds where u = md5('5')::uuid
select id from kinds where m = 'fine' order by id
select id from kinds where nm = 'name8'
select count(*) from kinds where (at).city = 'city 2'
select id from kinds where jb->>'n' = '4' and b order by id
select id from kinds where texts @> '{t11}' order by id
select id from kinds where jb @> '{"k5": [12]}'
select id from kinds where tv @@ to_tsquery('number12')
select id, words from posts where words @@ to_tsquery('part17')
select id from posts where doc @> '{"a": {"b": 9}}'
select amount from hashed where twice(id, 0) = 14
select id from shop.customers where lower(mail) = 'ann@a.example' and not gone

select * from shop.orders order by id
select * from shop.large
select * from shop.totals order by mail
select * from shop.counted
select twice(4), twice(plus => 1, x => 4), sum(square) from squares(4)
select id, note, length(t), md5(t), length(y), md5(y), jb->'k', length(jb->>'pad') from large order by id
select * from shop.altered order by id
select * from emptied
fails: select * from gone

select n from spans where d = '{"a": 1}' and i = '24 hours'
select n from spans where upper(c) = 'B'
select upper(c) from spans order by c
select a, g from names where folded(a) = 'bob'
select * from name_log order by what
select * from may_count
select count(*), sum(total) from lines where tenant = 3

select relname, phantom_sharding(oid) from pg_class where relname in ('kinds', 'keyless', 'lines', 'divided', 'converted') order by 1
select id from lines where total between 98 and 101 order by total
select count(*), sum(id), count(note) from divided
select id from divided join converted using (id) where id between 19 and 21 order by id desc
select id from converted where n = -30
select * from labels order by id
select * from labeled order by 1
select * from marks
select less_one(2)
fails: select less_one(1)
select octet_length(b), o, r::text, t::text, c from padded where b = 'a'
select * from unnested order by m

select id, md5(body), doc->'k' from attached order by id
select props::text, path::text, price::text, at::text, mac::text, place::text, page::text from extended where mail = 'ann@a.EXAMPLE'
select mail::text from extended where props ? 'b'
select mail::text from extended where path <@ 'top.right'
select mail::text from extended where title like '%tribut%'
select * from near_five
select at::text from kinds where id = 3
select tableoid::regclass::text, * from sales order by id
select id from sales where store = 2 and year > 2019 order by id
select tableoid::regclass::text, * from things order by label
select room, during::text, free::text from bookings where during @> 4
select note_count('Boss')
select inhrelid::regclass::text, inhparent::regclass::text from pg_inherits order by 1
select attrelid::regclass::text, attname, attislocal, attinhcount from pg_attribute where attrelid in ('tools'::regclass, 'toys'::regclass) and attnum > 0 order by 1, 2
select policyname, permissive, cmd, roles::text from pg_policies order by 1
select stxname from pg_statistic_ext

-- Format 6.
select id from near_stores order by id
select a from like_names order by a

-- The catalog.
select indexdef from pg_indexes where schemaname in ('public', 'shop') order by indexname
select conname, pg_get_constraintdef(oid) from pg_constraint where connamespace = 'shop'::regnamespace order by conname
select obj_description('shop.orders'::regclass), col_description('shop.orders'::regclass, 6)
select rolname, rolcanlogin, rolconnlimit, rolconfig from pg_roles where rolname in ('staff', 'clerk', 'guest') order by 1
select rolpassword from pg_authid where rolname = 'clerk'
select tableowner from pg_tables where tablename = 'emptied'
select pg_get_userbyid(datdba) from pg_database where datname = 'second'

set role clerk
select id from shop.customers order by id
select count(*) from shop.totals
fails: select mail from shop.customers
fails: select * from shop.orders
select count_names()
set role guest
fails: select count_names()
fails: select * from shop.audit
select body from notes order by id

\c second
show search_path
show default_transaction_isolation
select * from kinds

\c localized
select w from words order by w

\c misspelled
select * from kept
