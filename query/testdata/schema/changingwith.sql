-- WITH queries that change rows: all parts of the statement see the rows as they were before it.
create table t (id int primary key, n int unique);
create table u (id int primary key, n int, note text default 'new');
insert into t values (1, 10), (2, 20), (3, 30);
with new as (insert into t values (4, 40), (5, 50) returning id, n) select count(*), sum(n) from new;
with new as (insert into t values (6, 60) returning *) select (select count(*) from t), (select n from new);
select count(*) from t;
with gone as (delete from t where id > 4 returning *) insert into u select * from gone returning id, n, note;
select * from t order by id;
with a as (insert into u (id) values (100) returning id), b as (insert into u (id) select id + 1 from a returning id) select a.id, b.id from a, b;
with a as (update t set n = n + 1 where id = 1 returning id, n) select a.n, t.n from a join t using (id);
with a as (update t set n = n + 1 where id = 1) select n from t where id = 1;
select n from t where id = 1;
with a as (delete from u where id = 100) select * from a;
with plain as (select 2 as id), a as (delete from t using plain where t.id = plain.id returning t.*), c as (select n * 2 as m from a) select * from c;
with a (x) as (insert into t values (7, 70) returning n) update u set n = x from a where u.id = 5 returning u.*;
with a as (insert into t values (8, 80) returning id) delete from u where id in (select id - 2 from a) returning id;
with a as (insert into t values (8, 81) returning id) select * from a;
with a as (insert into t values (9, 91) returning id), b as (insert into t values (9, 92) returning id) select * from a, b;
select * from (with a as (delete from t returning id) select * from a) x;
with recursive a as (delete from t where id = 7 returning id), r (i) as (select id from a union all select i + 1 from r where i < 9) select i from r order by i;
select * from t order by id;
select * from u order by id;
begin;
with a as (insert into t values (20, 200) returning id) select id from a;
select count(*) from t where id = 20;
rollback;
select count(*) from t where id = 20;
with ins as (insert into t values (30, 300) on conflict do nothing returning id) select id, 'new' from ins union all select id, 'old' from t where n = 300;
with ins as (insert into t values (31, 300) on conflict do nothing returning id) select id, 'new' from ins union all select id, 'old' from t where n = 300;
with ups as (insert into t values (30, 0), (32, 320) on conflict (id) do update set n = t.n + 1 returning *) select ups.*, t.n from ups left join t using (id) order by id;
with ups as (insert into t values (33, 330) on conflict do nothing returning id) insert into u (id) select id from ups returning *;
select * from t order by id;
create table p (id int primary key);
create table c (id int primary key, p int references p);
with a as (insert into p values (1) returning id) insert into c select 10, id from a returning *;
with a as (delete from p returning id) select * from a;
with a as (delete from p returning id) delete from c returning id;
select (select count(*) from p), (select count(*) from c);
drop table c;
drop table p;
-- Several parts change different rows of one table.
create table members (list int, person int, status text, primary key (list, person));
insert into members values (1, 1, 'new'), (2, 1, 'new'), (3, 1, 'new');
with d as (delete from members where list <> all ('{1,4}')), u as (insert into members values (unnest('{1,4}'::int[]), 1, 'in') on conflict (list, person) do update set status = 'again') select 1;
with u as (update members set status = 'out' where list = 1) delete from members where list = 4 returning list;
with a as (insert into members values (5, 1, 'a') on conflict do nothing), b as (insert into members values (6, 1, 'b') on conflict do nothing) update members set person = 2 returning list;
create unique index on members (status) where status = 'out';
with u as (update members set status = 'out' where list = 5) update members set status = 'in' where list <> 5 returning list;
with u as (update members set status = 'in' where list = 5 returning list) update members set status = 'out' where list = (select list + 1 from u) returning list;
select * from members order by list;
-- Parameters get their types from any part, and from the columns that an INSERT selects them for.
create table people (id int primary key, born date, token uuid unique);
prepare enrol as with p as (insert into people select $1, $2, $3 where not exists (select from people where id = $1::int)
returning id)
  insert into members select unnest($4::int[]), id, $5 from p;
execute enrol(7, '2020-02-03', 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11', '{8,9}', 'new');
deallocate enrol;
select * from people join members on person = id order by list;
-- A condition on parameters alone guards the casts after it.
prepare guarded as select id from people where $1 <> '' and token = $1::uuid;
execute guarded('');
execute guarded('a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11');
execute guarded('wrong');
deallocate guarded;
-- A constant that must stay a literal does so in a query of WITH too, also when its plan is kept.
create table spans (k int primary key, years interval year, minutes interval minute);
with d as (insert into spans values (1, '2', '14') returning *) select k, years::text, minutes::text from d;
with d as (insert into spans values (2, '3', '15') returning *) select k, years::text, minutes::text from d;
with d as (update spans set years = '4' where k = 1 returning years) select years::text from d;
with d as (insert into spans values (2) on conflict (k) do update set minutes = '7' returning minutes) select minutes::text from d;
with d as (insert into spans values (3, '8', '9')) update spans set years = '6' where k = 2 returning k;
select k, years::text, minutes::text from spans order by k;
create table drawn (x bigint);
create sequence draws;
with d as (insert into drawn select nextval('draws') from generate_series(1, 2) order by nextval('draws') returning x) select array_agg(x) from d;
with d as (insert into drawn select nextval('draws') from generate_series(1, 3) order by nextval('draws') returning x) select array_agg(x) from d;
-- Later parts get an object's OID, and only the client gets its name.
create table watched (k int primary key, rel regclass, typ regtype) partition by range (k);
create table watched_low partition of watched for values from (0) to (100);
create table seen (rel regclass, typ regtype);
with d as (insert into watched values (1, 'spans', 'int4') returning rel, typ), e as (insert into seen select * from d)
  select pg_typeof(rel)::text, rel = 'spans'::regclass, rel, typ from d;
with d as (update watched set k = k + 1 returning tableoid::regclass t, array[typ] types) select t, t::oid = 'watched_low'::regclass::oid, types, pg_typeof(types)::text from d;
with r as (select rel from seen limit 1), d as (delete from watched using r where watched.rel = r.rel returning k) select k, rel, pg_typeof(rel)::text from d, r;
select * from seen;
