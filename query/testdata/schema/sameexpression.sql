-- An expression of the result is one of GROUP BY only if their subqueries are equal in all respects.
create schema first_half;
create schema second_half;
create table first_half.t (x int);
create table second_half.t (x int);
create table grouped (k int primary key);
insert into first_half.t values (1), (2);
insert into second_half.t values (10);
insert into grouped values (0);
select (select max(x) from second_half.t) from grouped group by (select max(x) from first_half.t);
select (select array_agg(x order by x desc) from first_half.t) from grouped group by (select array_agg(x order by x) from first_half.t);
select (select array_agg(nullif(x, 1) order by nullif(x, 1) nulls first) from first_half.t) from grouped group by (select array_agg(nullif(x, 1) order by nullif(x, 1)) from first_half.t);
select (select b from (select 1 a, 2 b) s) from grouped group by (select a from (select 1 a, 2 b) s);
select (select max(x) + k from first_half.t) from grouped group by (select max(x) + k from first_half.t);
drop schema first_half, second_half cascade;
