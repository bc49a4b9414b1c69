-- ANY and ALL of rows, with every pattern of nulls on both sides. A sum has two bits for each row's result: 0 false, 1 true, 2 null.
create table rs_left (id int primary key, a int, b int, c text);
insert into rs_left select row_number() over (order by a, b, c), a, b, c
from (values (1), (2), (null)) x (a), (values (1), (2), (null)) y (b), (values ('x'), ('y'), (null)) z (c);
create table rs_right (id int primary key, part int not null, a bigint, b numeric, c varchar(3));
insert into rs_right select 2 * id + n, id, a, b, c from (select id, a, b, c, 0 as n from rs_left union all select id % 27 + 1, a, b, c, 101 from rs_left where id % 4 > 0) x;
update rs_right set part = part * 5 % 27 + 1 where id > 100;
create table rs_key (a int, b int, v int not null default 0, primary key (a, b));
insert into rs_key values (1, 1), (1, 2), (3, 1);
select p, (select sum(coalesce(((a, b, c) = any (select a, b, c from rs_right where part = p))::int, 2)::bigint << 2 * id) from rs_left),
  (select sum(coalesce(((a, b, c) = all (select a, b, c from rs_right where part = p))::int, 2)::bigint << 2 * id) from rs_left)
from generate_series(0, 27) p order by p;
select p, (select sum(coalesce(((a, b, c) <> any (select a, b, c from rs_right where part = p))::int, 2)::bigint << 2 * id) from rs_left),
  (select sum(coalesce(((a, b, c) <> all (select a, b, c from rs_right where part = p))::int, 2)::bigint << 2 * id) from rs_left)
from generate_series(0, 27) p order by p;
select p, (select sum(coalesce(((a, b, c) < any (select a, b, c from rs_right where part = p))::int, 2)::bigint << 2 * id) from rs_left),
  (select sum(coalesce(((a, b, c) < all (select a, b, c from rs_right where part = p))::int, 2)::bigint << 2 * id) from rs_left)
from generate_series(0, 27) p order by p;
select p, (select sum(coalesce(((a, b, c) <= any (select a, b, c from rs_right where part = p))::int, 2)::bigint << 2 * id) from rs_left),
  (select sum(coalesce(((a, b, c) <= all (select a, b, c from rs_right where part = p))::int, 2)::bigint << 2 * id) from rs_left)
from generate_series(0, 27) p order by p;
select p, (select sum(coalesce(((a, b, c) > any (select a, b, c from rs_right where part = p))::int, 2)::bigint << 2 * id) from rs_left),
  (select sum(coalesce(((a, b, c) > all (select a, b, c from rs_right where part = p))::int, 2)::bigint << 2 * id) from rs_left)
from generate_series(0, 27) p order by p;
select p, (select sum(coalesce(((a, b, c) >= any (select a, b, c from rs_right where part = p))::int, 2)::bigint << 2 * id) from rs_left),
  (select sum(coalesce(((a, b, c) >= all (select a, b, c from rs_right where part = p))::int, 2)::bigint << 2 * id) from rs_left)
from generate_series(0, 27) p order by p;
-- The subquery does not depend on the row.
select sum(coalesce(((a, b, c) in (select a, b, c from rs_right where part in (2, 14)))::int, 2)::bigint << 2 * l.id),
  sum(coalesce(((a, b, c) not in (select a, b, c from rs_right where part in (2, 14)))::int, 2)::bigint << 2 * l.id),
  sum(coalesce(((a, b, c) <> any (select a, b, c from rs_right where part in (2, 14)))::int, 2)::bigint << 2 * l.id),
  sum(coalesce(((a, b, c) < any (select a, b, c from rs_right where part in (2, 14)))::int, 2)::bigint << 2 * l.id),
  sum(coalesce(((a, b, c) <= all (select a, b, c from rs_right where part in (2, 14)))::int, 2)::bigint << 2 * l.id),
  sum(coalesce(((a, b, c) > all (select a, b, c from rs_right where part in (2, 14)))::int, 2)::bigint << 2 * l.id),
  sum(coalesce(((a, b, c) >= any (select a, b, c from rs_right where part in (2, 14)))::int, 2)::bigint << 2 * l.id)
from rs_left l;
select sum(coalesce(((a, b, c) in (select a, b, c from rs_right where part in (6, 22)))::int, 2)::bigint << 2 * l.id),
  sum(coalesce(((a, b, c) not in (select a, b, c from rs_right where part in (6, 22)))::int, 2)::bigint << 2 * l.id),
  sum(coalesce(((a, b, c) <> any (select a, b, c from rs_right where part in (6, 22)))::int, 2)::bigint << 2 * l.id),
  sum(coalesce(((a, b, c) < any (select a, b, c from rs_right where part in (6, 22)))::int, 2)::bigint << 2 * l.id),
  sum(coalesce(((a, b, c) <= all (select a, b, c from rs_right where part in (6, 22)))::int, 2)::bigint << 2 * l.id),
  sum(coalesce(((a, b, c) > all (select a, b, c from rs_right where part in (6, 22)))::int, 2)::bigint << 2 * l.id),
  sum(coalesce(((a, b, c) >= any (select a, b, c from rs_right where part in (6, 22)))::int, 2)::bigint << 2 * l.id)
from rs_left l;
select sum(coalesce(((a, b, c) in (select a, b, c from rs_right where a = 2 and b = 2 and c > ''))::int, 2)::bigint << 2 * l.id),
  sum(coalesce(((a, b, c) not in (select a, b, c from rs_right where a = 2 and b = 2 and c > ''))::int, 2)::bigint << 2 * l.id),
  sum(coalesce(((a, b, c) <> any (select a, b, c from rs_right where a = 2 and b = 2 and c > ''))::int, 2)::bigint << 2 * l.id),
  sum(coalesce(((a, b, c) < any (select a, b, c from rs_right where a = 2 and b = 2 and c > ''))::int, 2)::bigint << 2 * l.id),
  sum(coalesce(((a, b, c) <= all (select a, b, c from rs_right where a = 2 and b = 2 and c > ''))::int, 2)::bigint << 2 * l.id),
  sum(coalesce(((a, b, c) > all (select a, b, c from rs_right where a = 2 and b = 2 and c > ''))::int, 2)::bigint << 2 * l.id),
  sum(coalesce(((a, b, c) >= any (select a, b, c from rs_right where a = 2 and b = 2 and c > ''))::int, 2)::bigint << 2 * l.id)
from rs_left l;
select sum(coalesce(((a, b, c) in (select a, b, c from rs_right where false))::int, 2)::bigint << 2 * l.id),
  sum(coalesce(((a, b, c) not in (select a, b, c from rs_right where false))::int, 2)::bigint << 2 * l.id),
  sum(coalesce(((a, b, c) <> any (select a, b, c from rs_right where false))::int, 2)::bigint << 2 * l.id),
  sum(coalesce(((a, b, c) < any (select a, b, c from rs_right where false))::int, 2)::bigint << 2 * l.id),
  sum(coalesce(((a, b, c) <= all (select a, b, c from rs_right where false))::int, 2)::bigint << 2 * l.id),
  sum(coalesce(((a, b, c) > all (select a, b, c from rs_right where false))::int, 2)::bigint << 2 * l.id),
  sum(coalesce(((a, b, c) >= any (select a, b, c from rs_right where false))::int, 2)::bigint << 2 * l.id)
from rs_left l;
-- As a conjunct, and in other places of a condition.
select array_agg(id order by id) from rs_left l where (a, b) in (select a, b from rs_key);
select array_agg(id order by id) from rs_left l where (a, b) in (select a, b from rs_right where part = 5);
select array_agg(id order by id) from rs_left l where (a, b) in (select a, b from rs_right r where r.part = l.id);
select array_agg(id order by id) from rs_left l where (a, b) not in (select a, b from rs_key);
select array_agg(id order by id) from rs_left l where (a, b) not in (select a, b from rs_right where part = 5);
select array_agg(id order by id) from rs_left l where (a, b) not in (select a, b from rs_right r where r.part = l.id);
select array_agg(id order by id) from rs_left l where (a, b) <> any (select a, b from rs_key);
select array_agg(id order by id) from rs_left l where (a, b) <> any (select a, b from rs_right where part = 5);
select array_agg(id order by id) from rs_left l where (a, b) <> any (select a, b from rs_right r where r.part = l.id);
select array_agg(id order by id) from rs_left l where (a, b) = all (select a, b from rs_key);
select array_agg(id order by id) from rs_left l where (a, b) = all (select a, b from rs_right where part = 5);
select array_agg(id order by id) from rs_left l where (a, b) = all (select a, b from rs_right r where r.part = l.id);
select array_agg(id order by id) from rs_left l where (a, b) < any (select a, b from rs_key);
select array_agg(id order by id) from rs_left l where (a, b) < any (select a, b from rs_right where part = 5);
select array_agg(id order by id) from rs_left l where (a, b) < any (select a, b from rs_right r where r.part = l.id);
select array_agg(id order by id) from rs_left l where (a, b) >= all (select a, b from rs_key);
select array_agg(id order by id) from rs_left l where (a, b) >= all (select a, b from rs_right where part = 5);
select array_agg(id order by id) from rs_left l where (a, b) >= all (select a, b from rs_right r where r.part = l.id);
select a, b from rs_key where (a, b) not in (select a, b + 1 from rs_key) order by 1, 2;
select a, b from rs_key where (a, b) not in (select a, b from rs_right where part = 7) order by 1, 2;
select array_agg(id order by id) from rs_left l where (a, b) not in (select l.b, b from rs_key);
select array_agg(id order by id) from rs_left l where (a, b) not in (select a, b from rs_key order by 1, 2 limit 1);
select array_agg(id order by id) from rs_left l where (a, b) in (select a, a from rs_key) or c = 'y';
select array_agg(id order by id) from rs_left l where ((a, b) in (select a, b from rs_right r where r.part = l.id + 1)) is null;
select k.a, k.b, count(l.id) from rs_key k left join rs_left l on l.a = k.a and l.b = 1 where (l.a, k.b) <> any (select 1, 1 union all select 2, 2) group by 1, 2 order by 1, 2;
select k.a, k.b, count(l.id) from rs_key k left join rs_left l on l.a = k.a and (l.a, l.b) not in (select a, b from rs_key where b = 2) group by 1, 2 order by 1, 2;
select a, count(*) from rs_left group by a having (a, count(*)) in (select a, 9 from rs_key) order by 1;
select a, b from rs_key where (a, b) in (select max(a), min(b) from rs_key);
select a, b from rs_key k where row(k.*) in (select * from rs_key where b = 1) order by 1;
select (1, 2) in (select a, b from rs_key), (1, null) in (select a, b from rs_key), (2, null) in (select a, b from rs_key), row(3) in (select a from rs_key);
select (row(1, null::int), 1) in (select row(1, null::int), 1), ('a '::char(3), 1) in (select 'a'::char(2), 1), ('a'::tsquery, 1) < any (select 'a & b'::tsquery, 0);
select (1, 2) in (select 1);
select (1, 2) in (select 1, 2, 3);
select (1, 2) in (select 1, true);
select ('a', 'b') ~~ any (select 'a', 'b');

-- A correlated subquery over a union becomes a join.
create table rs_more (id int, a int, b text);
insert into rs_more values (1, 0, 'X'), (2, 2, 'x'), (3, 0, 'z');
select l.id from rs_left l where not exists (select from (select * from rs_more union all select a, b, 'Y' from rs_key) p where p.id = l.a and lower(p.b) = l.c) and l.b = 1 order by 1;
select k.a, k.b, (select count(*) from (select a from rs_left union all select b from rs_key) u where u.a = k.a),
  exists (select from rs_left where a = k.a and c = 'x' union all select from rs_key where b = k.a + 5),
  (k.a, k.b) in (select a, b from rs_left where id = k.b union all select a, b from rs_key where a = k.b)
from rs_key k order by 1, 2;
select k.a, u.* from rs_key k left join lateral (select b, c from rs_left where id = k.a union all select a, b from rs_more where id = k.a) u on true order by 1, 2, 3;

-- So does one in the condition of a left join, unless it could fail for a row without a match.
select l.id, k.b from rs_left l left join rs_key k on k.a = l.a and (l.c = 'y' or exists (select from rs_right r where r.part = l.id and r.a = 1))
where l.b = 1 order by 1, 2;
select count(k.a) from rs_left l left join rs_key k on k.a = l.a and (select sum(1 / (r.a - 2)) from rs_right r where r.id = 2 * l.id) < 0;
