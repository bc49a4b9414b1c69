-- A column of the type name has up to 63 bytes.
create table t (n name primary key, list name[], other text);
insert into t values ('a', '{b,c}', repeat('é', 40)), (repeat('x', 70), array[repeat('y', 70)], 'z');
insert into t (n) values (repeat('x', 64));
insert into t (n) select other from t;
select n, list, pg_typeof(n), octet_length(n) from t order by n;
select n from t where n = 'a' or n like 'z%' order by n;
alter table t alter other type name;
select other from t;
select column_name, data_type from information_schema.columns where table_name = 't';
-- The labels of an enum are those of now.
create type size as enum ('s');
select enum_last(null::size);
alter type size add value 'm';
select enum_last(null::size);
drop type size;
-- A sequence follows the type of its column, and keeps limits that were those of its type.
create table i (id smallint generated always as identity);
alter table i alter id type int;
create sequence q as smallint minvalue -32768 start -32768;
alter sequence q as int;
select sequencename, data_type::text, min_value, max_value from pg_sequences;
drop sequence q;
create table j (id int not null);
alter table j alter id add generated always as identity, alter id set increment 10;
insert into j values (default), (default) returning id;
create table k (id int generated always as identity null);
create table k (a int generated always as (1) stored generated always as (2) stored);
alter table j alter id add generated always as identity;
-- A temporary table can refer to itself, and an action can name a column twice.
create temporary table tree (id int primary key, parent int references tree on delete set null (parent, parent));
insert into tree values (1, null), (2, 1);
delete from tree where id = 1;
select * from tree;
drop table tree;
-- Numbers follow the order of the result, and end with its limit.
create sequence q;
create table v (a int primary key, b int);
insert into v select n, n * 7 % 10 from generate_series(1, 9) n;
select a, nextval('q') + b from v order by b desc limit 3;
select array(select nextval('q') * 10 + a from v order by b);
select b % 2, nextval('q') + count(*) from v group by 1 order by 1;
drop sequence q;
