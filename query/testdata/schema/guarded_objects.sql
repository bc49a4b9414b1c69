-- Guards hold for parameters, sequences, views, partitions, functions and cursors.
create table owner (id int primary key, k int, kind text, doc jsonb, n int, boss int);
insert into owner select i, i % 8, case when i % 8 < 4 then 'list' else 'map' end, case when i % 8 < 4 then '[1, 2]' else '{"a": 1}' end::jsonb,
  case when i % 8 < 4 then 4 else 0 end, 1 from generate_series(1, 100) i;
create table item (id int primary key, k int, v text, big int, f float8, name text);
insert into item select i, i % 8, case when i % 8 < 4 then i::text else 'bad' end, case when i % 8 < 4 then 1 else 2147483647 end,
  case when i % 8 < 4 then 1 else 1e308 end, case when i % 8 < 4 then 'n' || i end from generate_series(1, 40) i;
prepare by_text(text) as select id from owner where $1 ~ '^[0-9]+$' and id = $1::int;
execute by_text('7');
execute by_text('seven');
prepare share(int) as select sum(case when $1 <> 0 then (select count(*) from item i where i.k = o.k and i.id > 40 / $1) end) from owner o;
execute share(2);
execute share(0);
-- A subquery with an effect waits for its guard.
create sequence drawn;
select count(*) from owner where boss = 1 or k = (select nextval('drawn'));
select count(*) from owner where kind = 'none' and k = (select nextval('drawn'));
select sum(coalesce(boss, (select nextval('drawn')))) from owner;
select count(*) from owner o join item i on i.id = o.id and (o.boss = i.big or o.boss = 1 or i.k = (select nextval('drawn')));
select nextval('drawn');
-- FILTER runs once, and comes before the arguments.
select count(nextval('drawn')) filter (where k = 1) from item;
select currval('drawn');
select count(v::int) filter (where nextval('drawn') > 0 and k < 4) from item;
select currval('drawn');
select max(c) from (select count(nextval('drawn')) filter (where k = 1) over () c from item) w;
select currval('drawn');
-- Views, barriers, partitions, functions and cursors.
create view totals as select id, k, (select sum(big + 1) from item i where i.k = o.k) total from owner o;
select sum(total) from totals where k < 4;
select sum(t.total) from totals t join item i on i.id = t.id where i.name is not null;
create table part (id int, k int, v text) partition by range (id);
create table part_low partition of part for values from (0) to (20);
create table part_high partition of part for values from (20) to (100);
insert into part select id, k, v from item;
select sum((select max(v::int) from part p where p.k = o.k)) from owner o where k < 4;
create function checked(x int) returns int stable language plpgsql as $$ begin if x > 1 then raise exception 'too big'; end if; return x; end $$;
select sum((select sum(checked(big)) from item i where i.k = o.k)) from owner o where k < 4;
select count(*) from owner where boss = 1 or k = (select checked(2));
create function boss_of(who int) returns int language plpgsql as $$ begin return (select coalesce(boss, (select id from item)) from owner where id = who); end $$;
select boss_of(5);
begin;
declare sums cursor for select id, case when k < 4 then (select sum(big + 1) from item i where i.k = o.k) end from owner o order by id;
fetch 5 from sums;
commit;
delete from owner o where case when k < 4 then (select min(v::int) from item i where i.k = o.k) = 1 end;
select count(*) from owner;
create view lists with (security_barrier) as select * from owner where kind = 'list';
select sum((select sum(i.v::int) from item i where i.k = o.k)) from lists o;
-- The correlation guards the condition of a join within the subquery.
create table shop (id int primary key, region text, total int);
insert into shop values (1, 'eu', 0), (2, 'eu', 0), (3, 'us', 0), (4, null, 0);
create table sale (id int primary key, shop int);
insert into sale values (1, 1), (2, 1), (3, 2), (51, 3), (52, null), (6, 3);
create table event (id int primary key, shop int, ref text);
create index on event (shop);
insert into event select i, i % 50, case when i % 50 between 1 and 4 then i::text else 'x' end from generate_series(1, 1500) i;
analyze shop;
analyze sale;
analyze event;
select id, (select count(*) from event e join sale s on s.id = e.ref::int where e.shop = h.id) from shop h;
select id, (select count(*) from sale s join event e on s.id = e.ref::int where e.shop = h.id) from shop h;
select id, (select count(*) from event e, sale s where e.shop = h.id and s.id < e.ref::int) from shop h;
select id, (select count(s.id) from event e left join sale s on s.id = e.ref::int where e.shop = h.id) from shop h;
select id, (select count(e.id) from sale s left join event e on s.id = e.ref::int and e.shop = h.id) from shop h;
select id, (select max(p.region) from event e join sale s on s.id = e.ref::int join shop p on p.id = s.shop where e.shop = h.id) from shop h;
select id, (select count(*) from shop p join sale s on p.id = s.shop join event e on s.id = e.ref::int where e.shop = h.id) from shop h;
select id, (select count(*) from (select ref::int n from event where shop = h.id) e join sale s on s.id = e.n) from shop h;
select id, exists (select from event e join sale s on s.id = e.ref::int where e.shop between h.id and h.id) from shop h;
select id from shop h where region is null or not exists (select from event e join sale s on s.id = e.ref::int where e.shop between h.id and h.id);
select id from shop h where exists (select from sale s left join event e on s.id = e.ref::int and e.shop = h.id where s.id = 3 and e.id is null);
select id from shop h where id in (select s.shop from event e join sale s on s.id = e.ref::int where e.shop = h.id);
select id from shop h where id not in (select s.shop from event e join sale s on s.id = e.ref::int where e.shop = h.id);
select id from shop h where (select count(*) from event e join sale s on s.id = e.ref::int where e.shop = h.id) > 1;
select id, l.n from shop h, lateral (select count(*) n from event e join sale s on s.id = e.ref::int where e.shop = h.id) l;
select id, (select e.id from event e join sale s on s.shop = e.shop where e.shop = h.id order by e.ref::int desc limit 1) from shop h order by id;
select id, (select count(*) from (select e.ref::int from event e join sale s on s.shop = e.shop where e.shop = h.id group by 1) g) from shop h;
select id, (select count(*) from (select s.shop from event e join sale s on s.id = e.ref::int where e.shop = h.id group by 1) g) from shop h;
select region, sum((select count(*) from event e join sale s on s.id = e.ref::int where e.shop = h.id)) from shop h group by cube (region);
update shop h set total = (select count(*) from event e join sale s on s.id = e.ref::int where e.shop = h.id) returning id, total;
-- A row that the correlation lets through still fails.
select id, (select count(*) from event e join sale s on s.id = e.ref::int where e.shop = h.id + 1) from shop h;
