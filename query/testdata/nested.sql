-- The query level of an aggregate, the order of its input, and ANY and ALL of empty subqueries.
create table t (id int primary key, grp text, x int, ok bool);
create table u (id int primary key, t int, y int);
insert into t values (1, 'a', 5, true), (2, 'a', 7, false), (3, 'b', null, null), (4, 'b', 1, true);
insert into u values (1, 1, 30), (2, 1, 10), (3, 3, 20), (4, 4, null), (5, 1, 20);
-- An aggregate belongs to the innermost query whose columns it references.
select (select count(*) filter (where t.ok)) from t;
select (select sum(t.x) from u where u.id = 1), count(*) from t;
select (select sum(t.x + u.y) from u where u.t = t.id) from t order by 1;
select (select (select max(t.x) from u limit 1) from u limit 1) from t;
select (select sum(u.y + count(t.x)) from u) from t;
select (select sum(count(t.x))) from t;
select sum((select max(t.x))) from t;
select grp, (select sum(t.x)) s from t group by grp having (select count(t.x) > 0) order by (select -sum(t.x));
select case when (select count(t.x)) > 2 then 'many' else 'few' end, sum((select max(t.x))) over () from t;
select (select string_agg(t.grp, '-' order by t.id desc)) from t;
select id from t where (select count(t.x)) > 1;
select count(*) from t group by (select max(t.x));
select 1 from t, lateral (select max(t.x)) q;
select t.id, (select count(t.x)) from t;
select (select s from (values (sum(t.x)), (0)) v (s) order by s desc limit 1) from t;
select (select sum(u.y) filter (where t.ok) from u) from t order by 1;
-- array_agg and string_agg keep the order of their input.
select array_agg(x), string_agg(x::text, ',') from (select x from t order by x desc) s;
select array_agg(x) from (select x, id from t order by grp, id desc) s where id <> 2;
with s as (select y from u order by y nulls first) select array_agg(y), count(*) from s;
select array_agg(y) from (select distinct y from u order by y desc) s;
select array_agg(y) from (select y from u order by y limit 3) s;
select array_agg(y) from (select y from u union select x from t order by 1 desc) s;
select t, array_agg(y) from (select t, y from u order by y) s group by t order by t;
select id, (select array_agg(y) from (select y from u where u.t = t.id order by y) s) from t order by id;
select id, (select string_agg(y::text, ',') from (select y from u where u.t >= t.id order by id desc) s) from t order by id;
select id, l from t, lateral (select array_agg(y) from (select y from u where u.t = t.id order by y desc) s) q (l) order by id;
select array_agg(distinct y), string_agg(distinct y::text, ',') from (select y from u order by id desc) s;
select array_agg(f) from (select first_value(y) over (partition by t order by y) f from u order by id) s;
-- For an empty subquery, ANY is false and ALL is true, for any operand.
select null::int = any ('{}'), null::int <> all (array[]::int[]), 1 = any (null::int[]), null = any (array[1]);
select id from t where not (x = any ('{}')) order by id;
select id from t where x <> all ('{5,null}') or x <> all ('{}') order by id;
select id, x in (select y from u where y > 100), x not in (select y from u where y > 100), x > all (select y from u where false) from t order by id;
-- IN, ANY and ALL in the select list.
select id, x in (select y / 10 from u), x <> all (select y from u where y is not null), x < any (select y / 4 from u), x >= all (select y / 20 from u where y > 0) from t order by id;
select id, x = all (select 5), x <> any (select 5 union all select 7), x <> any (select 5), x = all (select null::int), x > any (select y - 18 from u) from t order by id;
select sum(x) filter (where x in (select y / 2 from u where y < 15)), count(*) filter (where x not in (select y from u)) from t;
select id, x::numeric in (select 1.0 union select 5.00), grp in (select 'a') from t order by id;
select id from t order by x in (select y / 10 from u), id;
-- Absorption: (a AND b) OR a is a.
select id, (x > 1 and ok) or x > 1, x > 1 or (ok and x > 1), (x > 1 and ok) or (grp = 'a' and x > 1 and ok) from t order by id;
select id from t where (x > 1 and ok) or x > 1 order by id;
select id from t where (ok and grp = 'a') or (x > 4 and ok) or ok order by id;
select t.id, u.id from t join u on (u.t = t.id and y > 10) or u.t = t.id order by 1, 2;
