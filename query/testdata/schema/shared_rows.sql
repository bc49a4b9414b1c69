-- A WITH query or a subquery that must run once runs once, and a fence keeps conditions out.
create sequence s;
create table item (id int primary key, grp int, note text);
insert into item select i, i % 2, i::text from generate_series(1, 6) i;
create table calls (n int);
create function logged(n int) returns int language plpgsql as $$ begin insert into calls values (n); return n; end $$;
create function drain() returns text language sql as $$ with gone as (delete from calls
returning n) select string_agg(n::text, ',' order by n) from gone $$;
-- Several readers.
with n as (select nextval('s') v from item) select (select sum(v) from n), (select sum(v) from n), count(*) from n a join n b using (v);
with n as (select gen_random_uuid() u from item) select count(*) from (select u from n except select u from n) d;
with n as not materialized (select nextval('s') v) select a.v, b.v from n a, n b;
with a as (select nextval('s') v), b as (select v from a union all select v from a) select x.v, y.v from b x, b y;
with n as (select id from item order by random() limit 3) select count(*) from n where id in (select id from n);
with n as (select id, row_number() over (order by random()) r from item) select count(*) from n a join n b using (id, r);
with recursive n (i, v) as (select 1, nextval('s') union all select i + 1, nextval('s') from n where i < 3) select a.v, b.v from n a join n b using (i) order by 1;
select currval('s');
-- One reader that starts for each row.
with n as (select nextval('s') v) select id, (select v from n where id > 0) from item order by 1;
with n as (select nextval('s') v) select id, l.x from item, lateral (select v + id x from n offset 0) l order by 1;
with n as (select logged(id) id from item where id < 4) select count(*) from item i where exists (select from n where n.id = i.id);
select drain();
with recursive n as (select nextval('s') v), r (i, v) as (select 1, 0::bigint union all select i + 1, n.v from r, n where i < 4) select * from r;
-- Rows on demand.
with n as (select logged(i) from generate_series(1, 9) i) select * from n limit 2;
select drain();
with n as (select logged(i) i from generate_series(1, 9) i) (select i from n limit 2) union all (select i from n limit 3);
select drain();
with n as (select nextval('s') v from generate_series(1, 9)) (select v from n limit 2) union all (select v from n limit 1);
select currval('s');
with n as (select logged(1)) select 1;
with n as (select logged(1) v) select case when id < 0 then (select v from n) + (select v from n) end from item;
with n as (select logged(1) v) select (select v from n), (select v from n) from item where id < 0;
select drain();
with recursive r (i) as (select 1 union all select i + 1 from r) (select i from r limit 2) union all (select i from r limit 3);
-- No condition enters.
with n as (select id, logged(id) from item) select id from n where id = 2;
select drain();
with n as (select id, logged(id) from item) select count(*) from n join item i using (id) where i.id = 2;
select drain();
insert into item values (7, 2, 'seven');
create table kind (grp int primary key, is_number bool);
insert into kind values (0, true), (1, true), (2, false);
with n as materialized (select i.* from item i join kind using (grp) where is_number) select id from n where note::int > 5;
with n as (select i.* from item i join kind using (grp) where is_number) select a.id from n a join n b on a.note::int = b.id where b.note::int > 5;
select id from (select i.* from item i join kind using (grp) where is_number offset 0) n where note::int > 5;
select id from (select i.* from item i join kind using (grp) where is_number limit all) n where note::int > 5;
select id from item where exists (select from (select i.* from item i join kind using (grp) where is_number offset 0) n where note::int = item.id + 5);
create view numbers as with n as materialized (select i.* from item i join kind using (grp) where is_number) select * from n;
select id from numbers where note::int > 5;
delete from item where id = 7;
-- A WITH query starts again with the outer row that it refers to, and only then.
select id, (with n as (select nextval('s') + 0 * grp v) select a.v + b.v from n a, n b) from item order by 1;
select id, (with n as (select nextval('s') v) select v + id from n) from item order by 1;
select o.id, (select sum((with n as (select nextval('s') + 0 * o.id v) select v + 0 * i.id from n)) from item i) from item o where id < 3 order by 1;
select id, (with n as (select i.id from item i where i.grp = o.grp and i.id <= o.id) select (select count(*) from n) + (select max(id) from n)) from item o order by 1;
select id, (with a as materialized (select o.id x), b as materialized (select x + 1 y from a) select (select (select y from b) + i.id from item i where i.id = 1)) from item o order by 1;
with recursive r (i) as (select 1 union all (with last as (select i from r) select a.i + (select max(i) from last) from last a where a.i < 20)) select * from r;
-- Subqueries.
select id, (select (select nextval('s')) + 100 * o.id from item where id = 1) from item o order by 1;
select o.id, (select sum((select (select nextval('s') + 0 * o.id) + 0 * i.id)) from item i) from item o where id < 3 order by 1;
select id, (select o.id in (select logged(i) from generate_series(2, 3) i)) from item o order by 1;
select drain();
select id, l.* from item o, lateral (select o.id + i from generate_series(1, 2) i where exists (select where logged(7) > 0) limit 1) l order by 1;
select drain();
with recursive r (i, v) as (select 1, 0::bigint union all select i + 1, (select nextval('s')) from r where i < 4) select * from r;
create table big (id int primary key, k int);
insert into big select i, i from generate_series(1, 6000) i;
create index on big (k);
analyze big;
analyze item;
select id, (select b.id + (select nextval('s')) from big b where b.k = o.id order by b.id offset 0) from item o order by 1;
select id, (with n as (select nextval('s') v) select b.id + v from big b, n where b.k = o.id) from item o order by 1;
select id, (select b.id + (select logged(o.id)) from big b where b.k = o.id offset 0) from item o order by 1;
select drain();
-- Changes, whose clauses have plans of their own.
create table target (id int primary key, v bigint);
with n as (select nextval('s') v) insert into target select id, (select v from n where id > 0) from item returning id, v, (select v from n), logged(id);
with n as (select nextval('s') v) update target set v = (select v from n where id > 0) where id <= (select 3 + 0 * v from n) returning v;
with n as (select nextval('s') v) insert into target select id, v from item, n on conflict (id) do update set v = (select v from n) - excluded.v returning v;
insert into target select id, 0 from item on conflict (id) do update set v = (select nextval('s')) returning v;
update target set v = 0 returning (select nextval('s')), logged(0);
with
  n as (select nextval('s') v) merge into target t using n on true when matched then update set v = (select v from n where t.id > 0) - n.v;
select sum(v) from target;
with n as (select id from item order by random() limit 2) delete from target where id in (select id from n) returning id in (select id from n);
with n as (select t.id) update target t set v = 1 from n;
create table other (id bigint);
truncate target;
with n as (select nextval('s') v from item), a as (insert into target select v, v from n), b as (insert into other select v from n) select count(*) from n;
select count(*) from target join other using (id);
create view drawn as select nextval('s') v from item;
with n as (select * from drawn), a as (insert into target select v, v from n) insert into other select v from n returning id;
select count(*) from target join other using (id);
with recursive n (i, v) as (select 1, nextval('s') union all select i + 1, nextval('s') from n where i < 3), a as (insert into target select v, v from n) insert into other select v from n returning id;
select count(*) from target join other using (id);
with recursive n (i) as (select 1000 union all select i + 1 from n), a as (insert into target select i, i from n limit 2) select i from n limit 2;
-- Prepared statements, functions and cursors draw anew at each execution.
prepare twice (int) as with n as (select nextval('s') + $1 v) select a.v, b.v from n a, n b;
execute twice (0);
execute twice (1000);
create function twice() returns bigint language plpgsql as $$ begin return (with n as (select nextval('s') v) select a.v - b.v + a.v from n a, n b); end $$;
select twice() from item order by 1;
create function halves(g int) returns setof int language sql stable as $$ with n as (select id from item where grp = g) select a.id from n a where a.id < (select max(id) from n) $$;
select k.grp, h from kind k, halves(k.grp) h order by 1, 2;
begin;
declare c cursor for with n as (select id, nextval('s') v from (select id from item order by id) o) select id, v - (select min(v) from n) from n;
fetch 2 from c;
update item set note = 'changed';
fetch all from c;
commit;
-- The order of shared rows stays.
with n as (select id from item order by id desc) select (select string_agg(id::text, ',') from n), (select array_agg((select max(i.id) from item i where i.id < n.id)) from n);
-- Each query of a chain reads the last one twice.
with a as (select 1 v), b as (select x.v + y.v v from a x, a y), c as (select x.v + y.v v from b x, b y), d as (select x.v + y.v v from c x, c y),
  e as (select x.v + y.v v from d x, d y), f as (select x.v + y.v v from e x, e y), g as (select x.v + y.v v from f x, f y), h as (select x.v + y.v v from g x, g y),
  i as (select x.v + y.v v from h x, h y), j as (select x.v + y.v v from i x, i y), k as (select x.v + y.v v from j x, j y), l as (select x.v + y.v v from k x, k y),
  m as (select x.v + y.v v from l x, l y), n as (select x.v + y.v v from m x, m y), o as (select x.v + y.v v from n x, n y), p as (select x.v + y.v v from o x, o y),
  q as (select x.v + y.v v from p x, p y), r as (select x.v + y.v v from q x, q y), t as (select x.v + y.v v from r x, r y), u as (select x.v + y.v v from t x, t y),
  w as (select x.v + y.v v from u x, u y), z as (select x.v + y.v v from w x, w y) select v from z;
-- A setting that shared rows choose, and shared rows that read it.
set app.grp = '2';
with t as (select set_config('app.grp', '1', true) g) select id, (select g from t) from t, item where grp = current_setting('app.grp')::int order by 1;
with t as (select set_config('app.grp', '0', true)), n as (select id from item where grp = current_setting('app.grp')::int)
  select a.id from t, n a join n b using (id) order by 1;
with n as materialized (select 1 / (id - id) v from item) select case when id < 0 then (select max(v) from n) end from item;
-- Parts of a statement read no more of a query than they need.
create table word (id int primary key, text text);
insert into word values (1, '1'), (2, 'two');
create table taken (n int);
with recursive r (n) as (select 1 union all select n + 1 from r), q as (select n from r), i as (insert into taken select n from q limit 3 returning n)
  select * from i, (select * from q limit 2) b order by 1, 2;
with c as not materialized (select text::int n, id from word), i as (insert into taken select n from c where id = 1 returning n),
  j as (insert into taken select n + 1 from c where id = 1 returning n) select * from i, j;
-- Names that are no second reference.
with taken as (select text::int n, id from word) update taken set n = (select n from taken where id = 1) where n = 3 returning n;
with c as (select text::int n, id from word) select n, (with c as (select 5 z) select z from c) from c where id = 1;
with c as (select text::int n, id from word) select n from c, word c2 where c.id = 1 and c2.id = 1 and exists (select from word c for share of c);
with c as (select text::int n, id from word) select (with d as (select n from c where id = 1), c as (select * from d) select a.n from c a, c b);
-- Shared rows keep their keys.
with c as (select id, grp from item) select id, (select d.grp from c d where d.id = c.id + 1) from c order by 1;
with c as (select id, grp from item) select id, (select d.id from c d where d.grp = c.grp) from c order by 1;
with c as (select id, grp from item) select c.id, n.id from c, lateral (select id from c d where d.grp = c.grp order by id desc limit 1) n order by 1;
-- Shared rows with an effect wait for a row that asks for them.
create sequence unused;
with w as (select nextval('unused') n from item) update taken set n = 0 where n = 99 and n + 1 in (select n from w) returning n;
with w as (select nextval('unused') n) select id from item where id = 99 and exists (select from w where n = grp);
with w as (select nextval('unused') n) select id, (select n from w where n = grp) from item where id = 99;
select nextval('unused');
-- A join or a subquery around a volatile select list spares none of its calls. DISTINCT ON and a list of items make PostgreSQL's.
create table numbered (id int primary key, g int);
insert into numbered select i, i % 100 from generate_series(1, 3000) i;
analyze numbered;
create sequence draws cache 100000;
select setval('draws', 1, false);
select sum(n) from numbered join (select id, nextval('draws') n from numbered order by id) x using (id) where g = 3;
select setval('draws', 1, false);
select sum(n) from (select id, nextval('draws') n from numbered order by id) x where id in (select id from numbered where g = 3);
select setval('draws', 1, false);
select sum(n) from (select id, nextval('draws') n from numbered order by id) x where not exists (select from numbered o where o.id = x.id and g > 0);
select setval('draws', 1, false);
select sum(n) from (select id, nextval('draws') n from numbered order by id) x join (values (2500), (2600)) v (id) using (id);
select setval('draws', 1, false);
select distinct on (g) g, nextval('draws') from numbered where g < 3 order by g, id;
select id = any (array[id, nextval('draws')]), nextval('draws') from numbered where id = 1;
select id in (1, nextval('draws')), nextval('draws') from numbered where id = 1;
update numbered set g = 0 where id < 3 returning (with w as (select nextval('draws') n) select n + g from w);
