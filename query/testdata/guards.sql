-- What can fail or has an effect meets no more rows than the text gives it.
create table owner (id int primary key, k int, kind text, doc jsonb, n int, boss int);
insert into owner select i, i % 8, case when i % 8 < 4 then 'list' else 'map' end, case when i % 8 < 4 then '[1, 2]' else '{"a": 1}' end::jsonb,
  case when i % 8 < 4 then 4 else 0 end, 1 from generate_series(1, 100) i;
create table item (id int primary key, k int, v text, big int, f float8, name text);
insert into item select i, i % 8, case when i % 8 < 4 then i::text else 'bad' end, case when i % 8 < 4 then 1 else 2147483647 end,
  case when i % 8 < 4 then 1 else 1e308 end, case when i % 8 < 4 then 'n' || i end from generate_series(1, 40) i;
create table nobody (id int primary key, k int);
-- A guard around a correlated subquery.
select sum(case when kind = 'list' then (select sum(e::int) from jsonb_array_elements(doc) e) end) from owner;
select count(*) from owner where kind = 'map' or exists (select from jsonb_array_elements_text(doc) e where e = '2');
select sum(case when kind = 'map' then 0 else (select count(*) from jsonb_object_keys(doc -> 'x')) + (select count(*) from generate_series(1, 8, n)) end) from owner;
select sum(coalesce(nullif(k / 4, 0), (select sum(i.big + 1) from item i where i.k = o.k))) from owner o;
select sum(case when k < 4 then (select sum(f) from item i where i.k = o.k) end) from owner o;
select count(case when k < 4 then (select jsonb_object_agg(name, id) from item i where i.k = o.k) end) from owner o;
select sum(case when k < 4 then (select count(*) from item i where i.id = 8 / o.n) end) from owner o;
select sum(case when (select max(big) from item i where i.k = o.k) = 1 then (select max(big * 2) from item i where i.k = o.k) end) from owner o;
-- The correlation is a guard too.
select sum((select sum(i.big * 2) from item i where i.k = o.k)) from owner o where k < 4;
select (select sum(i.big * 2) from item i where i.k = o.k) from owner o where id = 1;
select sum((select count(*) from item i where i.k = o.k and ln(2 - i.big) >= 0)) from owner o where k < 4;
select sum((select count(*) from item i where o.n <> 0 and i.id = 8 / o.n)) from owner o;
select sum((select i.big + 8 / o.n from item i where i.id = o.id and i.k < 4)) from owner o;
select sum(l.s) from owner o, lateral (select sum(f) s from item i where i.k = o.k) l where o.k < 4;
select count(*) from owner o where k < 4 and id in (select v::int from item i where i.k = o.k);
select count(*) from owner o where k < 4 and id not in (select v::int from item i where i.k = o.k);
-- The rows that get there still fail.
select sum((select sum(i.big * 2) from item i where i.k = o.k)) from owner o;
select sum((select count(*) from item i where i.k = o.k and v::int > 0)) from owner o;
select sum(case when k < 5 then (select sum(f) from item i where i.k = o.k) end) from owner o;
select count(*) from owner where id not in (select v::int from item);
select coalesce(nullif(k, 7), (select id from item)) from owner;
select count(*) from owner where k = (select id from item);
select id from owner where id = (select id from item);
-- No row needs the subquery.
select sum(coalesce(boss, (select id from item))) from owner;
select coalesce(boss, (select id from item)) from owner where id = 3;
select count(*) from owner where boss = 1 or k = (select id from item);
select count(*) from owner where kind = 'none' and k = (select id from item);
select id from owner where (select count(*) from item) = 1 and id = (select id from item);
select id from owner where boss = 1 or k = (select id from item) order by id limit 2;
select (select max(v::int) from item) from nobody;
select (select count(*) from item i where i.v::int = b.k) from nobody b;
select count(*) from nobody where k not in (select v::int from item);
update owner set boss = coalesce(boss, (select id from item)) where k = 1;
-- FILTER comes before the arguments.
select id, sum(8 / n) filter (where n > 0) over (order by id) from owner where id < 7 order by id;
select string_agg(repeat(v::int::text, 2), ',' order by v::int) filter (where k < 4) from item;
select sum((select sum(big + 1) from item i where i.k = o.k)) filter (where k < 4) from owner o;
-- A select list waits for joins and limits.
select sum(s.v) from owner o left join (select id, v::int v from item) s on s.id = o.id where o.kind = 'list';
select count(s.v) from owner o full join (select id, k, v::int v from item) s on s.id = o.id where coalesce(s.k, 0) < 4;
select count(s.z), count(s.v) from owner o left join (select id, coalesce(big - 1, 0) z, 1 / length(coalesce(name, 'x')) v from item) s on s.id = o.id;
select 1 / (3 - x) from generate_series(1, 5) x limit 2;
select x from generate_series(1, 5) x where 1 / (3 - x) >= 0 limit 2;
select x from generate_series(1, 5) x where 1 / (3 - x) >= 0 limit 3;
select count(*) from item where v::int > 0 and k < 4;
select sum(((k = 1 and v::int > 0) or (k = 2 and v::int > 0))::int) from item;
-- The left operands of IN, ANY and ALL wait for a row of the subquery.
create table few (id int primary key, k int, n int);
insert into few values (1, 1, 1), (2, 2, null), (3, 3, 4), (9, 1, 9);
select count(*) from item where (k, v::int) not in (select k, k from nobody);
select count(*) from item where (k, v::int) not in (select id, id from nobody);
select count(*) from item where (k, v::int) in (select id, k from nobody);
select count(*) from item where v::int not in (select k from nobody);
select count(*) from item where v::int not in (select id from nobody);
select count(*) from item where big + 1 not in (select id from nobody);
select count(*) from item where v::int in (select k from nobody);
select count(*) from item where v::int > all (select k from nobody);
select id, v::int in (select k from nobody), (k, v::int) < all (select id, k from nobody) from item where id < 7 order by id;
select id, (k, v::int) in (select k, n from few f where f.id = i.id), v::int <> all (select n from few f where f.id = i.id) from item i where id < 10 order by id;
select id, v::int >= any (select n from few f where f.k = i.k), (v::int, k) not in (select n, k from few f where f.k = i.k offset 0) from item i where id < 10 order by id;
select count(*) from item i where v::int in (select n from few f where f.id = i.id);
select count(*) from item i where v::int not in (select n from few f where f.k = i.k);
select count(*) from item i where (v::int, k) in (select n, k from few f where f.id = i.id);
select count(*) from item i where (big + 1, id) not in (select id, id from few f where f.k = i.k);
select count(*) from item where k < 4 and v::int not in (select id from few);
select count(*) from item where k < 4 and (v::int, nullif(k, 2)) not in (select id, id from few);
select count(*) from item i join few f on f.id = i.id where v::int + f.k not in (select id from few);
select count(*) from item i where (v::int, k) not in (select id, id from few f where f.k = i.k);
select count(*) from item i where (v::int, k) in (select n, k from few f where f.k = i.k) or k = 5;
select count(*) from (select k, v from item) i where (v::int, k) in (select n, k from few f where f.k = i.k) or k = 5;
select count(*) from item i where k > 3 or (v::int, k) in (select id, k from owner o where o.k = i.k);
select count(*) from (select k, v from item) i where k > 3 or (v::int, k) in (select id, k from owner o where o.k = i.k);
select count(*) from item i where v::int in (select n from few f where f.k = i.k and random() < 2);
select v::int in (select k from nobody where id = 1), (k, v::int) not in (select k, n from few f where f.id = i.id) from item i where id = 4;
select (select v from item where id = 4)::int in (select k from nobody), (1, (select id from item)) not in (select id, k from nobody);
select id, (v::int in (select k from owner)) in (select k > 0 from few f where f.id = i.id) from item i where id < 7 order by id;
-- With such a row they fail.
select count(*) from item where v::int not in (select id from few);
select count(*) from item where (k, v::int) not in (select k, n from few);
select count(v::int < any (select n from few)) from item;
select count(v::int in (select n from few f where f.k = i.k - 1)) from item i;
select count((v::int, k) in (select n, k from few f where f.k = i.k - 1)) from item i;
select v::int in (select n from few where id = 2) from item where id = 4;
select (select v from item where id = 4)::int in (select k from few);
-- A join finds its pairs by a guarded equality, whose sides may fail for other rows.
select count(*) from owner o where k = 1 or exists (select from item i where i.id + 1 = o.id);
select sum(coalesce(nullif(k, 1), (select max(id) from item i where i.id * 3 = o.id))) from owner o;
select sum((select count(*) from item i where i.k = o.k and i.id + 8 = o.id)) from owner o;
select sum((select count(*) from item i where i.k = o.k and v::int = o.id)) from owner o where k < 4;
select sum(case when k < 4 then (select count(*) from item i where i.k = o.k and v::int = o.id) end) from owner o;
select count(*) from owner o where boss = 1 or exists (select from item i where v::int = o.id);
select count(*) from owner o where id = 3 and (boss = 1 or exists (select from item i where v::int = o.id));
select sum(case when k + 1 < 5 then (select count(*) from item i where i.id + 1 = 8 / o.n) end) from owner o;
select sum((select count(*) from item i where i.id = o.id and i.k < 4 and i.k + 1 = 8 / o.n)) from owner o;
select count(*), count(i.id) from generate_series(1, 3000) g left join item i on case when g % 2500 + 0 > 0 then i.id + 1 = 5000 / (g % 2500) end;
select count(*), count(g) from owner o left join generate_series(1, 30000) g on case when o.k < 4 then g + 1 = o.id end;
select count(*), count(g) from owner o left join generate_series(1, 30000) g on case when o.id < 4 and g < 9 then 8 / (29000 - g) + g = o.id end;
select count(*) from owner o where k > 0 or exists (select from item i where v::int = o.id);
select sum((select count(*) from item i where i.k = o.k and v::int = o.id)) from owner o;
select sum(case when k < 5 then (select count(*) from item i where i.id + 1 = 8 / o.n) end) from owner o;
-- A row can have several matches, for which alone the left operand is computed.
select count(*) from item i where v::int in (select n from few f where f.k = i.k);
select count(*) from item i where (v::int, k) in (select n, k from few f where f.k = i.k);
select count(*) from item i where v::int not in (select id from few f where f.k = i.k);
select count(*) from item i where v::int >= all (select id from few f where f.k = i.k);
select count(*) from owner o where k < 4 and id in (select v::int from item i where i.k = o.k);
-- The correlation guards the conditions of LATERAL, and those of a join within a subquery.
select count(*) from few f, lateral (select distinct id from item i where i.k = f.k and v::int > 3) l;
select count(l.id) from few f left join lateral (select id from item i where i.k = f.k and v::int > 3 order by id) l on true;
select sum((select count(*) from item i join owner o on o.id = i.v::int where i.k = f.k)) from few f;
select sum((select count(*) from owner o join item i on o.id = i.v::int where i.k = f.k)) from few f;
select sum((select count(o.id) from item i left join owner o on o.id = i.v::int + 1 and o.k > 1 where i.k = f.k)) from few f;
select count(*) from few f where n + 0 in (select o.id from item i join owner o on o.id = i.v::int where i.k = f.k);
select sum((select count(*) from item i join owner o on o.id = i.v::int where i.k = f.k + 1)) from few f;
-- The other conditions of a left join guard a subquery among them.
select count(f.id) from owner o left join few f on f.k = o.k and (o.id = 3 or (select count(*) from item i where i.id = 8 / o.n) > 0);
select count(f.id) from owner o left join few f on f.k = o.k and o.id < (select max(i.big * 20) from item i where i.k = o.k);
select count(f.id) from owner o left join few f on f.k = o.k - 1 and o.id < (select max(i.big * 20) from item i where i.k = o.k);
-- A column on the nullable side waits for the join, even if it has a value for nulls.
select count(*), sum(s.n) from owner o left join (select id, coalesce(v, '7')::int n from item where k < 4) s on s.id = o.id where o.k < 6;
select count(*), sum(s.n) from owner o left join (select id, k, coalesce(v, '7')::int n from item where k < 4) s on s.id = o.id where s.k is distinct from 2;
