-- SET of several columns to a query.
create table pairs (id int primary key, a int, b text, c int generated always as (a + id) stored);
insert into pairs values (1, 1, 'x'), (2, 2, 'y');
update pairs p set (a, b) = (select o.a * 10, o.b || p.b from pairs o where o.id = p.id + 1) returning *;
update pairs set (a, b) = (select max(a), min(b) from pairs) returning *;
insert into pairs values (1, 5, 'z') on conflict (id) do update set (b, a) = (select excluded.b, excluded.a + pairs.a) returning *;
update pairs set (a, b) = (select a, b from pairs);
update pairs set (a, b) = (select 1);
select column_name, dependent_column from information_schema.column_column_usage where table_name = 'pairs' order by 1;
-- A conflict target with an operator class or a collation needs an index with it.
create unique index on pairs (lower(b) collate "C", a, b text_pattern_ops);
insert into pairs values (3, 25, 'z') on conflict (a, b text_pattern_ops, lower(b) collate "C") do nothing returning id;
insert into pairs values (3, 25, 'z') on conflict (a, b collate "C", lower(b)) do nothing;
insert into pairs values (3, 25, 'z') on conflict (id desc) do nothing;
-- WITH RECURSIVE can refer to later queries.
with recursive a (n) as (select n from b union all select n + 1 from a where n < 3), b (n) as (select * from c), c as (select 1) select * from a;
with recursive a as (select * from b), b as (select * from a) select 1;
-- lastval needs its sequence.
create sequence brief;
select nextval('brief');
drop sequence brief;
select lastval();
begin;
create temporary table emptied (id int primary key) on commit delete rows;
create temporary table stays (id int references emptied);
commit;
