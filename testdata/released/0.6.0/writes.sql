-- Constraints.
fails: insert into kinds (id, u) values (2000, md5('5')::uuid)
fails: insert into kinds (id, p) values (2000, 0)
fails: insert into kinds (id, m) values (2000, 'angry')
fails: insert into keyed select u, m, tm, ip, r from kinds where id = 5
fails: insert into shop.customers (mail) values ('no address')
fails: insert into shop.customers (mail) values (null)
fails: insert into shop.customers (mail) values ('ANN@a.example')
fails: insert into shop.orders (id, customer, amount) values (4, 999, 1)
fails: insert into shop.orders (id, customer, amount) values (4, 1, -1)
fails: alter table shop.orders validate constraint paid
fails: insert into shop.parcels values (2, 1, null)
fails: insert into shop.large values (4, 1, 5)
fails: insert into shop.altered (id, label) values (3, 'first')
fails: insert into posts (id) values (100)
begin
insert into shop.parcels values (2, 99, 1)
fails: commit

-- Sequences continue after their last value; a restart may leave a gap.
insert into shop.customers (mail) values ('bob@a.example') returning id > 3
insert into shop.orders (id, customer, amount) values (4, 1, 50) returning number > 1020, number % 10, gross
insert into posts (body) values ('Snapshots of followers') returning id > 60, words
select nextval('shop.dice')

-- Triggers, procedures and the actions of foreign keys.
call shop.discount(4)
update shop.orders set amount = amount where id = 4
update shop.customers set gone = true where id = 3
delete from shop.customers where id = 3
select id, customer, referrer, amount, gross, edits from shop.orders order by id
select * from shop.audit order by what
refresh materialized view shop.counted
select * from shop.counted

-- Indexes follow the rows.
update kinds set texts = '{moved}', at.city = 'Rome', m = 'fine' where id = 11
select id from kinds where texts @> '{t11}' order by id
select id, m from kinds where texts @> '{moved}' and (at).city = 'Rome'
select body from posts where words @@ to_tsquery('snapshot')
insert into keyless values ('same')
select count(*) from keyless
update large set t = t || '!' where id = 1 returning length(t), md5(t)
insert into shop.altered (id) values (3) returning added

-- Format 3.
fails: insert into spans (d, i, n) values ('{"a": 1}', '24 hours', 7)
fails: insert into spans (d, i) values ('3', '1 day')
fails: insert into names values ('ann')
fails: insert into names values ('ROOT')
insert into names values ('Cy') returning g
truncate names
select * from name_log order by what
fails: drop function folded

-- Format 4.
update divided set note = 'both sides' where id in (19, 21)
select id, note from divided where note is not null order by id
fails: insert into converted values (41, -1)
insert into labels values (3) returning made, given
insert into marks values (3, 3)
fails: insert into marks values (4, 3)
fails: insert into marks values (3, 4)
fails: insert into padded (b) values ('a')
insert into padded (b, c) values ('b', 'É')
fails: delete from padded
fails: drop function label(numeric)

-- Format 5.
update attached set n = 1 where id < 4
update attached set body = 'short' where id = 4
select id, n, md5(body), length(doc::text) from attached order by id
fails: insert into extended (mail) values ('BOB@a.example')
fails: drop extension citext
fails: drop function is_near
truncate name_log
fails: insert into sales values (2030, 9, 404, 1)
fails: insert into sales values (2030, 9, 1, 7)
fails: insert into sales values (2000, 9, 1, 1)
fails: insert into sales_old values (2030, 9, 1, 8)
update sales set year = 2040 where id = 1
select tableoid::regclass::text from sales where id = 1
fails: drop index sales_old_store_idx
drop index sales_store
drop trigger noted on sales
insert into sales values (2030, 10, 1, 1)
select indexname from pg_indexes where tablename like 'sales%' order by 1
alter table things drop label
select * from tools
select * from toys
fails: insert into bookings values (2, '[4,6)', 3)
update bookings set seat = 3 - seat
insert into bookings values (2, '[9,10)', 3)
insert into booking_rooms values (3)
select * from name_log order by what
insert into unchecked values (404)
set role guest
insert into notes values (4, 'GUEST', 'new')
fails: insert into notes values (5, 'Boss', 'forged')
fails: insert into notes values (5, 'guest', 'much too long')
reset role
fails: drop function key_of

-- Format 6.
fails: drop operator <~> (int, int)
insert into tickets (store) values (404) returning id > 2
delete from tickets where id = 1
fails: insert into stubs values (404)

-- Dependencies and privileges.
fails: drop type mood
fails: drop function shop.count_edit
fails: drop table shop.customers
fails: drop role staff
create table shop.newer (id int primary key)
set role clerk
select count(*) from shop.newer
insert into shop.audit values ('by the clerk', 0)
fails: delete from shop.audit

\c second
insert into kinds (t) values ('later') returning id > 1
