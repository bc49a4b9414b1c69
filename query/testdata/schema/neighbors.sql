-- Subqueries for neighboring rows, orders of mixed directions, and subqueries that only some rows need.
create table ev (id int primary key, u int, at timestamp, pri int, rank int not null, state text not null);
insert into ev select i, i % 700, case when i % 97 > 0 then timestamp '2024-01-01' + i * 7 % 6000 * interval '10 min' end,
  case when i % 1500 > 0 then i % 5 end, case when i % 2000 = 0 then 9 else i % 3 end, case when i % 4 = 0 then 'done' else 'new' end
  from generate_series(1, 6000) i;
create index on ev (at);
create index on ev (u);
create index on ev (pri desc, id);
create index on ev (rank desc, u, id desc) where state = 'new';
create table period (id int primary key, lo int, hi bigint, d int);
insert into period select i, case when i % 17 > 0 then i * 37 % 6000 end, case when i % 19 > 0 then i * 37 % 6000 + i % 7 * (i % 50) - 3 end, i % 3
  from generate_series(1, 120) i;
analyze ev;
analyze period;
-- The rows before and after a row.
select id, (select max(id) from ev p where p.id < e.id), (select min(at) from ev p where p.at > e.at) from ev e order by id limit 3;
select id, (select max(at) from ev p where p.at < e.at) from ev e where id between 95 and 98 order by id;
select id, (select p.id from ev p where p.at <= e.at and p.state = 'done' order by p.at desc limit 1) before from ev e order by id desc limit 4 offset 2;
select id, (select count(*) from ev p where p.u > e.u), (select count(*) from ev p where p.u = e.u and p.id < e.id) from ev e order by u desc, id limit 4;
with recursive r as (select min(u) u from ev where u > 660 union all select (select min(u) from ev where u > r.u) from r where u is not null) select count(*), sum(u) from r;
-- Orders of mixed directions.
select id, pri from ev order by pri desc, id limit 3;
select id, pri from ev order by pri desc, id limit 7;
select id, pri from ev order by pri, id desc limit 3 offset 2;
select id, pri from ev where pri < 3 and u % 2 = 0 order by pri desc, id limit 3;
select id, rank from ev where state = 'new' order by rank desc, u, id desc limit 4;
update ev set state = 'new' where rank = 9;
select id, rank from ev where state = 'new' order by rank desc, u, id desc limit 5;
select id from ev where state = 'new' and rank > 8 order by rank desc, u, id desc limit 5;
select id from ev where state = 'new' and rank > 9 order by rank desc, u, id desc limit 5;
select e.id, p.lo from ev e join period p on p.id = e.u where state = 'new' order by rank desc, u, e.id desc limit 3;
select id from ev order by pri desc, id limit 0;
-- Subqueries run for the rows that need them, in the order of the result.
create sequence calls;
select id, (select nextval('calls') where e.id > 0) from ev e order by id desc limit 3;
select (select nextval('calls')) from ev where u < 0;
select nextval('calls');
select (select id from period) from ev where u < 0;
select (select 1 / (count(*) - 120) from period) from ev where id = 0;
update ev set u = (select id from period) where id = 0;
select (select id from period) from ev where id = 1;
drop sequence calls;
do $$ declare n int; begin create table copied as select id from period; get diagnostics n = row_count; insert into copied values (-n); end $$;
select min(id) from copied;
