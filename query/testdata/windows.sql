create table t (a int primary key, b text, c int, d numeric(10,2), e date, f float8);
insert into t values (1, 'x', 3, 1.50, '2024-01-01', 0.5), (2, 'x', 1, 2.25, '2024-01-03', 1.5), (3, 'y', null, 0, '2024-01-04', null), (4, 'y', 3, null, '2024-02-01', 4),
  (5, null, 1, 7, '2024-02-02', -2), (6, 'x', 3, -3.5, null, 8), (7, null, 5, 10.25, '2024-03-01', 0.25), (8, 'z', 2, 4, '2024-03-02', 16), (9, 'x', null, 4.75, '2024-03-02', 2), (10, 'y', 9, 1, '2024-12-31', 1);
create table u (a int primary key, b text, c int);
insert into u values (1, 'x', 10), (2, 'y', 20), (3, 'w', 30), (12, 'x', 40);

-- Ranking functions.
select a, row_number() over (order by a desc), rank() over (order by c), dense_rank() over (order by c), percent_rank() over (order by c), cume_dist() over (order by c) from t order by a;
select a, b, rank() over (partition by b order by c desc nulls last), row_number() over (partition by b order by c, a) from t order by a;
select a, ntile(3) over (order by a), ntile(4) over (partition by b order by a), ntile(20) over (order by a), ntile(null) over (order by a) from t order by a;
select a, ntile(c) over (order by a) from t order by a;
select rank() over (), dense_rank() over (), percent_rank() over (), cume_dist() over (), count(*) over () from t;
select row_number() over (order by a) from t where a > 100;
select percent_rank() over (partition by a), cume_dist() over (partition by a) from t where a < 3;
select row_number() over (), 1;

-- Functions that read other rows.
select a, lag(b) over (order by a), lead(b) over (order by a), lag(a, 2) over (order by a), lead(a, 3, 0) over (order by a), lag(c, 0) over (order by a) from t order by a;
select a, lag(a, c, -a) over (order by a), lead(a, -1) over (order by a), lead(d, 1, 1) over (partition by b order by a), lag(a, 1, 2.5) over (order by a) from t order by a;
select a, lag(b, 1, 'none') over (order by a), lag('k', 1, 'l') over (order by a), lag('k'::text) over (order by a) from t order by a;
select lag('k') over () from t;
select a, first_value(a) over (order by a), last_value(a) over (order by a), last_value(c) over (order by c), nth_value(a, 2) over (order by a), first_value(b) over (partition by c order by a desc) from t order by a;
select a, nth_value(a, c) over (order by a rows between unbounded preceding and unbounded following), last_value(b) over (order by a rows between 1 following and 2 following) from t order by a;

-- Aggregates.
select a, sum(a) over (), count(*) over (order by a), sum(c) over (partition by b), avg(d) over (order by a), min(c) over (order by a desc), max(b) over (order by a) from t order by a;
select a, sum(d) over (order by a), sum(f) over (order by a), string_agg(b, ',') over (order by a), bool_or(c > 3) over (order by a), count(d) over (order by c) from t order by a;
select a, string_agg(b, '-') over (partition by c order by a), array_agg(a) over (order by a rows 2 preceding), round(stddev(d) over (order by a), 6), round(var_pop(c) over (order by a rows 3 preceding), 6) from t order by a;
select a, sum(a) filter (where c > 1) over (order by a), count(*) filter (where b = 'x') over (partition by c) from t order by a;

-- Frames of rows.
select a, sum(a) over (order by a rows 2 preceding), sum(a) over (order by a rows between 1 preceding and 1 following), sum(a) over (order by a rows between current row and unbounded following) from t order by a;
select a, sum(d) over (order by a rows between 2 preceding and 1 preceding), min(d) over (order by a rows between 1 following and 3 following), max(c) over (order by a rows between 2 preceding and current row) from t order by a;
select a, avg(f) over (order by a rows 1 preceding), sum(f) over (order by a rows between 1 preceding and 2 following), count(f) over (order by a rows between 5 preceding and 4 preceding) from t order by a;
select a, sum(a) over (order by a rows between 2 following and 1 following), sum(a) over (order by a rows between 1 preceding and 2 preceding), count(*) over (order by a rows between 2 following and 1 following) from t order by a;
select a, bool_and(c > 1) over (order by a rows 1 preceding), min(b) over (order by a rows between 1 preceding and 2 following), max(e) over (order by a rows 2 preceding) from t order by a;
select a, sum(a) over (partition by b order by a rows between 1 + 1 preceding and (select 1) following) from t order by a;
select a, sum(a) over (order by a rows between 9000000000000000000 preceding and 9000000000000000000 following) from t order by a;

-- Frames of groups.
select a, c, sum(a) over (order by c groups between 1 preceding and 1 following), count(*) over (order by c groups current row), sum(a) over (order by c groups between unbounded preceding and 1 preceding) from t order by a;
select a, c, first_value(c) over (order by c desc groups between 2 following and unbounded following), min(a) over (order by c groups between 1 following and 2 following) from t order by a;

-- Frames of ranges.
select a, c, sum(a) over (order by c range between current row and unbounded following), count(*) over (order by c range current row) from t order by a;
select a, c, sum(a) over (order by c range between 1 preceding and 1 following), sum(a) over (order by c desc range between 1 preceding and 1 following), sum(a) over (order by c nulls first range between 2 preceding and 1 preceding) from t order by a;
select a, d, count(*) over (order by d range between 1.5 preceding and 2 following), max(a) over (order by d range 3 preceding), min(a) over (order by d desc range between unbounded preceding and 1 following) from t order by a;
select a, e, count(*) over (order by e range between '1 month' preceding and interval '1 day' following), sum(a) over (order by e desc nulls last range '40 days' preceding) from t order by a;
select a, f, count(*) over (order by f range between 1.5 preceding and 1e308 following) from t order by a;
select a, count(*) over (order by e::timestamp range between '1 day' preceding and '1 day' following), count(*) over (order by a::bigint range between 9223372036854775807 preceding and 2 preceding) from t order by a;

-- Named windows.
select a, sum(a) over w, rank() over w, first_value(a) over (w rows 1 preceding) from t window w as (partition by b order by a) order by a;
select a, sum(a) over (w order by c), count(*) over w, sum(a) over (v) from t window w as (partition by b), v as (w order by a desc) order by a;

-- Windows over grouped rows.
select b, sum(c), sum(sum(c)) over (order by b), rank() over (order by count(*) desc, b), count(*) over () from t group by b order by b;
select c % 2, count(*), max(count(*)) over () from t group by c % 2 having count(*) > 1 order by 1;
select distinct count(*) over (partition by b) from t order by 1;
select distinct b, max(c) over (partition by b) from t order by 1, 2;
select a from t order by rank() over (order by c desc), a;
select a, sum(a) over (order by a) s from t order by s desc limit 3;
select row_number() over (order by a), a from t order by a limit 3 offset 2;
select sum(count(*)) over () from t;
select count(*), row_number() over () from t where a > 100;

-- In other queries.
select * from (select a, b, row_number() over (partition by b order by c desc nulls last, a) n from t) x where n = 1 order by a;
select * from (select a, b, count(*) over (partition by b) n, sum(a) over (order by a) s from t) x where b = 'x' order by a;
select * from (select a, b, count(*) over (partition by b) n from t) x where b = 'x' and a > 1 order by a;
select * from (select a, b, count(*) over (partition by b, c) n, rank() over (partition by b order by a) r from t) x where b in ('x', 'y') and r < 3 order by a;
select x.a, y.a, y.n from t x join (select a, rank() over (order by c) n from t) y on x.a = y.n order by 1, 2;
select u.a, (select max(n) from (select row_number() over (order by a) n from t where t.b = u.b) x) from u order by 1;
select a, (select n from (select a, rank() over (order by d) n from t) x where x.a = u.a) from u order by 1;
select a from u where exists (select row_number() over () from t where t.a = u.a) order by 1;
select a from u where a in (select rank() over (order by t.a) + 1 from t) order by 1;
select u.a, x.a, x.n from u left join lateral (select t.a, row_number() over (order by t.a) n from t where t.b = u.b) x on true order by 1, 2;
select count(*) from (select row_number() over (order by c) from t) x;
with w as (select a, row_number() over (order by c) n from t) select count(*) from w x join w y using (a, n);
select t.a, sum(u.c) over (partition by t.b order by t.a) from t left join u on t.b = u.b order by 1, 2;
select a, sum((select max(c) from u where u.b = t.b)) over (order by a) from t order by a;
select a, rank() over (order by (select max(c) from u where u.b = t.b), a) from t order by a;
select a, row_number() over (order by a) from t union all select a, rank() over (order by b) from u order by 1, 2;
select a, sum(a) over (partition by 1 order by 2, a) from t order by a;
select sum(a) over (partition by b, c), sum(a) over (partition by b order by c), sum(a) over (partition by b) from t order by 1, 2, 3;
insert into u select a + 100, b, row_number() over (order by a desc) from t;
select * from u order by a;
update u set c = x.n from (select a, dense_rank() over (order by b) n from u) x where x.a = u.a and u.a > 100;
select * from u order by a;

-- Errors.
select row_number() from t;
select lower(b) over () from t;
select nothing(b) over () from t;
select row_number(a) over () from t;
select ntile(b) over () from t;
select lag(a, 1, 'x') over () from t;
select a from t where row_number() over () = 1;
select a from t group by row_number() over ();
select count(*) from t having row_number() over () = 1;
select t.a from t join u on rank() over () = 1;
select sum(row_number() over ()) from t;
select sum(sum(a) over ()) over () from t;
select rank() over (order by rank() over ()) from t;
select a, count(*) over () from t group by b;
select sum(a) over (order by c) from t group by b;
select count(distinct a) over () from t;
select sum(a order by a) over () from t;
select rank() filter (where a > 1) over () from t;
select count(*) filter (where sum(a) > 1) over () from t;
select count(*) filter (where c > 1) over (), c from t group by c order by c;
select sum(a) over w from t;
select sum(a) over (w) from t;
select 1 from t window w as (order by a), w as (order by b);
select sum(a) over (w partition by b) from t window w as (order by a);
select sum(a) over (w order by b) from t window w as (order by a);
select sum(a) over (w) from t window w as (order by a rows 1 preceding);
select sum(a) over (w order by a) from t window w as (rows 1 preceding);
select sum(a) over (order by a rows a preceding) from t;
select sum(a) over (order by a rows 'x' preceding) from t;
select sum(a) over (order by a rows 1.5 preceding) from t;
select sum(a) over (order by a rows -1 preceding) from t;
select sum(a) over (order by a rows between 1 preceding and null following) from t;
select a, sum(a) over (order by 1 range 1 preceding), count(*) over (partition by b order by now() range between '1 day' following and unbounded following) from t order by a;
select a, sum(a) over (order by null::int range between 1 preceding and 1 following), last_value(a) over (partition by a order by 2.5 desc range 0.5 preceding) from t order by a;
select sum(a) over (order by a groups between 1 preceding and -1 following) from t;
select sum(a) over (groups 1 preceding) from t;
select sum(a) over (order by a, b range 1 preceding) from t;
select sum(a) over (range 1 preceding) from t;
select sum(a) over (order by b range 1 preceding) from t;
select sum(a) over (order by a range '1 day'::interval preceding) from t;
select sum(a) over (order by a range -1 preceding) from t;
select sum(a) over (order by a rows between unbounded following and current row) from t;
select sum(a) over (order by a rows between current row and 1 preceding) from t;
select ntile(0) over (order by a) from t;
select nth_value(a, 0) over (order by a) from t;
insert into u values (row_number() over (), 'x', 1);
update u set c = row_number() over ();
delete from u where rank() over () = 1;
select a from t limit row_number() over ();
-- Infinite offsets.
select x, count(*) over (order by x range between 'inf' preceding and 'inf' preceding), count(*) over (order by x range between 'inf' following and 'inf' following),
  count(*) over (order by x desc range between 'inf' preceding and 'inf' preceding), count(*) over (order by x desc range between 'inf' following and 'inf' following),
  count(*) over (order by x range between 0.1 preceding and 'inf' following)
from unnest('{-inf,1,1.1,inf,NaN,null}'::real[]) x order by x;
select x, count(*) over (order by x range between 'inf' preceding and 'inf' preceding), count(*) over (order by x range between 'inf' following and 'inf' following),
  count(*) over (order by x desc range between 'inf' preceding and 'inf' preceding), count(*) over (order by x desc range between 'inf' following and 'inf' following),
  count(*) over (order by x range between 0.1 preceding and 'inf' following)
from unnest('{-inf,1,1.1,inf,NaN,null}'::float8[]) x order by x;
select x, count(*) over (order by x range between 'inf' preceding and 'inf' preceding), count(*) over (order by x range between 'inf' following and 'inf' following),
  count(*) over (order by x desc range between 'inf' preceding and 'inf' preceding), count(*) over (order by x desc range between 'inf' following and 'inf' following),
  count(*) over (order by x range between 0.1 preceding and 'inf' following)
from unnest('{-inf,1,1.1,inf,NaN,null}'::numeric[]) x order by x;
select count(*) over (order by 1::real range 'NaN' preceding);
