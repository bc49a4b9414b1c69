-- GROUPING SETS, ROLLUP and CUBE.
create table t (id int primary key, region text, kind text, n int);
insert into t values (1, 'n', 'a', 1), (2, 'n', 'b', 2), (3, 's', 'a', 4), (4, 's', 'b', 8), (5, null, 'a', 16);
select region, kind, sum(n), count(*) from t group by rollup (region, kind) order by region nulls last, kind nulls last, 3;
select region, kind, grouping(region), grouping(region, kind), sum(n) from t group by cube (region, kind) order by 4, region, kind;
select region, kind, sum(n) from t group by grouping sets ((region), (kind), ()) order by region, kind, sum(n) desc limit 4;
select upper(region) as r, sum(n) from t group by grouping sets (upper(region), ()) having sum(n) > 5 order by grouping(upper(region)), r;
select region, kind, sum(n) from t group by region, rollup (kind) order by 1, 2;
select kind, sum(n) from t where false group by rollup (kind);
select region, sum(n) from t group by rollup (1) order by 2;
select id, sum(n) from t group by rollup (region);
select distinct kind is null from t group by cube (region, kind) order by 1;
drop table t;
-- GROUPING goes by what its arguments mean, not by how they are written.
create table sets (a int, b int, c text);
insert into sets values (1, 1, 'x'), (1, 2, null), (2, 2, 'y'), (2, 2, 'x'), (null, 5, 'z');
select a, grouping(sets.a), (select grouping(s.a) from (select 1) v), grouping(s.a, b) from sets s, (select 1 as z) sets group by rollup (s.a, s.b);
select s.a, grouping(s.a), (select grouping(s.a) + count(*) from sets), grouping(a, b) from sets s group by rollup (a, s.b) order by 1, 2, 3, 4;
select a + 1 as next, grouping(a + 1) from sets group by rollup (next) having grouping(a + 1) < 2 order by grouping(a + 1), 1;
select a, grouping(a), (select max(grouping) from (select grouping(b) from sets group by rollup (b)) i) from sets group by a order by 1;
select grouping(b) from sets group by rollup (a);
select a from sets where grouping(a) = 0 group by a;
select sum(grouping(a)) from sets group by a;
select grouping(a) from sets group by 1;
select a as one, a as two, count(*) from sets group by one, rollup (two) order by 1, 2, 3;
select a, a, count(*) from sets group by rollup (1, 2) order by 1, 2, 3;
-- Ranks of a hypothetical row.
select rank(2) within group (order by b), dense_rank(2.5) within group (order by b), percent_rank(2) within group (order by a desc),
  cume_dist(2, 'x') within group (order by b, c nulls first), rank(null) within group (order by c) filter (where b < 5) from sets;
select a, rank(a) within group (order by b), dense_rank(a + 1, 'y') within group (order by b desc, c) from sets group by rollup (a) order by 1, 2, 3;
select rank(1) within group (order by a), percent_rank(1) within group (order by a), cume_dist(1) within group (order by a) from sets where false;
select rank(a) within group (order by b) from sets;
select rank(1, 2) within group (order by b) from sets;
select rank('x'::text) within group (order by b) from sets;
select rank(sum(a)) within group (order by b) from sets;
select (select percentile_disc(p) within group (order by b) from (values (0.5)) v(p)) from sets;
select a, b, count(*) from sets group by distinct rollup (a, b), rollup (sets.a) order by 1, 2, 3;
select a, count(*) from sets group by rollup (a) order by 3;
select distinct on (a + 1) a, b from sets group by rollup (a, b) order by a + 1, b;
select a, b, count(*) from sets group by grouping sets ((a, (a, b)), c) order by 1, 2, 3;
-- A grouping expression with a constant, beside the column from which it could be computed.
select n / 4, n, count(*) from t where id < 5 group by grouping sets ((n), (n / 4)) order by 1, 2;
select n / 8, n, count(*) from t where id < 4 group by grouping sets ((n), (n / 8)) order by 1, 2;
select n / 4, n, count(*) from t where id < 5 group by grouping sets ((n), (n / 8)) order by 1, 2, 3;
select region || 'x', region, sum(n) from t group by rollup (region || 'x', region) having region || 'x' > 'o' order by 1, 2;
