-- Subqueries keep the order of a list. Arrays show it, since rows without ORDER BY are compared as a set.
create table stock (item int, bin int, units int, primary key (item, bin));
insert into stock select g % 30, g, g % 30 * 10 from generate_series(1, 900) g;
create table basket (id int primary key, items int[], units int[]);
insert into basket values (1, '{21,4,17,99,4,8}'), (2, '{6,5,28,1}'), (3, '{}');
create function favorites() returns setof int language plpgsql as $$ begin return next 12; return next 2; return next 25; return next 7; end $$;
analyze;
select array(select (select max(units) from stock where item = x) from (values (21), (4), (99), (17), (4), (null), (8)) v (x));
select array(select (select max(units) from stock where item = x) from generate_series(33, 1, -4) x);
select array(select (select max(units) from stock where item = x) from favorites() x);
select array(select (select max(units) from stock where item = x::int) from regexp_split_to_table('19 2 11 5', ' ') x);
select array(select key || (select max(units) from stock where item = value::int) from json_each_text('{"z": 9, "a": 22, "m": 1}'));
select array(select n || ':' || (select max(units) from stock where item = x) from unnest(array[9, 22, 1, 14]) with ordinality u (x, n));
select array(select (select max(units) from stock where item = x) from (select 14 union all select 3 union all select 27 union all select 9) u (x));
select array(select (select max(units) from stock where item = x) from (select unnest(array[7, 2]) union all values (29), (1)) u (x));
select array(select x || ':' || exists (select from stock where item = x) from unnest(array[40, 9, 50, 2, 16]) x);
select array(select m from unnest(array[9, 22, 77, 1, 14]) x, lateral (select max(units) m from stock where item = x) s);
select array(select bin from unnest(array[9, 22, 1]) x, lateral (select bin from stock where item = x order by bin desc limit 2) s);
select array(select (select max(units) from stock where item = y) from (values (20), (3)) v (x), generate_series(x + 3, x, -1) y);
select array(select m from (values (20), (3)) v (x), lateral (select (select max(units) from stock where item = y) m from generate_series(x + 3, x, -1) y) s);
select array(select y from (values (20), (3)) v (x), lateral (select y from generate_series(x, x + 3) y order by y desc) s);
select array(select y from (values (2), (0), (1)) v (x), lateral (select y from generate_series(9, 1, -1) y where y % 3 = x offset 0) s);
select string_agg((select max(units) from stock where item = x)::text, ' ') from unnest(array[9, 22, 1, 14]) x;
select x, lag((select max(units) from stock where item = x)) over (), row_number() over () from unnest(array[9, 22, 1, 14]) x;
select id, array_agg((select max(units) from stock where item = x)) from basket, unnest(items) x group by id;
select id, (select array_agg(x) from (values (9), (2), (7), (4), (1), (8)) v (x) where x % 2 = id % 2) from basket;
select id, (select array_agg(x) from generate_series(6, 1, -1) x where x > id) from basket;
select id, (select array_agg(distinct x) from unnest(array[5, 3, 5, 4, 1]) x where x > id) from basket;
select id, (select x from unnest(items) x where (select max(units) from stock where item = x) < 100 limit 1) from basket;
with recursive r (x) as (values (26), (11) union all select (select max(item) - 4 from stock where item = x) from r where x > 3) select array_agg(x) from r;

-- A limit ends a list that has no end of its own.
with recursive r (x) as (select 20 union all select x + 1 from r) select x from r where (select count(*) from stock where item = x) = 0 limit 2;
with recursive r (x) as (select 20 union all select x + 1 from r) select x, (select max(units) from stock where item = x) from r limit 3 offset 8;
select id, (with recursive r (x) as (select id union all select x + 1 from r) select x from r where not exists (select from stock where item = x) limit 1) from basket;
select id, (with recursive r (x) as (select 1 union all select x + 1 from r) select x from r where not exists (select from stock where item = x + id) limit 1) from basket;
select id, (with recursive r (x) as (select 1 union all select x + 1 from r) select x + id from r where not exists (select from stock where item = x) limit 1) from basket;
with recursive r (x) as (select 1 union all select x + 1 from r) select item from (select x from r where x not in (select item from stock) limit 2) s join stock on bin = x;

-- The order is stored.
update basket set units = array(select (select min(units) from stock where item = x) from unnest(items) x);
select * from basket;
create table picks (n serial primary key, units int);
insert into picks (units) select (select max(units) from stock where item = x) from unnest(array[9, 22, 1, 14]) x;
select array_agg(units order by n) from picks;
