create table v (i int primary key, g int, x float8 default random());
insert into v (i, g) select i, i % 5 from generate_series(1, 100) i;

-- Each row has a value of its own, and each call too.
select count(distinct x) > 90, min(x) >= 0, max(x) < 1 from v;
select count(distinct r) > 90, bool_and(r = s), bool_or(r = t) from (select r, r as s, t from (select random() r, random() t from v) a) b;
select count(*) from v where random() = random();
select count(*) from v where random() >= 0 and random() < 1 and i <= 7;
select count(*) between 1 and 99 from v where random() < 0.5;
select i from v where x = random();
select i from v where i = 5 + floor(random()) and random() < 2;
select count(distinct random()) > 90, count(distinct random()) > 90, sum(random()) = sum(random()) from v;
select g, count(distinct r) from (select g, (random() * 0)::int r from v) s where r = 0 group by g order by g;
select bool_and(a = b) from (select sum(r) over () a, sum(s) over () b from (select r, r s from (select random() r from v) c) d) e;
select sum(random()) over () = sum(random()) over () from v limit 1;

-- A volatile value is not used for a key lookup.
create table steps (x float8 primary key);
insert into steps select i / 1000.0 from generate_series(1, 1000) i;
select count(*) between 400 and 600 from steps where x >= random();
select count(*) between 400 and 600 from steps where x <= random();
select count(*) between 400 and 600 from steps where random() > x;
select count(*) between 400 and 600 from steps where random() < x;
drop table steps;

-- One of several branches.
select count(*), count(k) from (select case floor(random() * 3) when 0 then 'a' when 1 then 'b' when 2 then 'c' end k from v) s;
select count(distinct k) from (select case floor(random() * 3) when 0 then 'a' when 1 then 'b' when 2 then 'c' end k from generate_series(1, 1000)) s;
select bool_and(floor(random() * 3) in (0, 1, 2)), bool_or(floor(random() * 3) not in (0, 1, 2)), bool_and(floor(random() * 3) = any (array[0, 1, 2])) from v;
select count(nullif(floor(random() * 2), 0)) between 10 and 90, max(nullif(floor(random() * 2), 0)), min(nullif(floor(random() * 2), 0)) from v;
select count(coalesce(nullif(random() < 0.5, true), false)) from v;

-- A subquery that does not depend on the row runs once.
select count(distinct r) from (select (select random()) r from v) s;
select count(distinct r) > 90 from (select (select random() where i > 0) r from v) s;
select count(distinct r) > 90 from (select (select random() + min(u.g) from v u where u.i = v.g + 1) r from v) s;
select count(*) from v where (select random()) >= 0;
select count(*) in (0, 100) from v where (select random()) < 0.5;
select count(*) from v where i in (select floor(random() * 100)::int + 1);
select count(*) from v where exists (select 1 from v u where u.i = v.i and random() < 2);
select count(*) from v a, lateral (select random() r from v u where u.i = a.i) s where r < 1;
select min(r) < max(r), count(*) from v a, lateral (select random() r from v u where u.g = a.g and u.i <= 5) s;

-- Joins, orders, groups and sets.
select count(*) from v a join v b on a.i = b.i where random() < 2;
select count(*) from v a join v b on a.i = b.i and random() < 2;
select count(*) from v a join v b on a.i = b.i and a.x = b.x + random() * 0;
select count(*) from v a left join v b on a.i = b.i and random() < 0;
select count(*), count(distinct r) > 90 from (select a.i, random() r from v a join v b on a.i = b.i join v c on c.i = b.i) s;
select count(distinct i) from (select i from v order by random()) s;
select count(distinct i) from (select i from v order by random() limit 7) s;
select bool_and(r >= coalesce(before, 0)) from (select r, lag(r) over () before from (select random() r from v order by random()) s) t;
select bool_and(r >= coalesce(before, 0)) from (select r, lag(r) over () before from (select random() r from v order by 1 limit 50) s) t;
select count(distinct n) from (select row_number() over (order by random()) n from v) s;
select count(*) between 2 and 100 from (select floor(random() * 100) from v group by 1) s;
select count(*) from (select random() from v union all select random() from v) s where random < 1;
select count(*) from (select distinct random() from v) s;
select count(*) between 0 and 5 from (select i from v limit floor(random() * 6)::int) s;
select count(*) = 3 from (select i from v order by i limit 3 + floor(random())::int) s;
with r as (select i, random() x from v) select count(*), count(distinct x) > 90 from r;
select random(1);

-- Changes.
insert into v values (101, 1, random()), (102, 1, random()), (103, 1, default);
select count(distinct x), count(*) from v where i > 100;
update v set x = random() + 1 where i > 50;
select count(distinct x) > 45, min(x) >= 1 from v where i > 50;
insert into v select i + 1000, g, random() + 2 from v;
select count(distinct x) > 90, min(x) >= 2 from v where i > 1000;
delete from v where random() >= 0 and i > 1000;
select count(*) from v;

-- The clock.
select clock_timestamp() >= now(), statement_timestamp() >= now(), statement_timestamp() <= clock_timestamp();
select count(*) from v where clock_timestamp() > '2020-01-01' and i < 4;
select bool_and(a <= b) from (select clock_timestamp() a, clock_timestamp() b from v) s;
drop table v;
