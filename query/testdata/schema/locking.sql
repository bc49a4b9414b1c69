create table job (id int primary key, queue int, note char(3));
insert into job select i, i % 3, 'a' from generate_series(1, 9) i;
create table part (id int, region int, n int, primary key (id, region)) partition by list (region);
create table part1 partition of part for values in (1);
create table part2 partition of part for values in (2);
insert into part select i, 1 + i % 2, 0 from generate_series(1, 6) i;
create table heap (n int);
insert into heap values (1), (1), (2);

-- A query at any level can lock rows.
select q, j.id from generate_series(0, 3) q left join lateral (select id from job where queue = q order by id limit 2 for update skip locked) j on true order by 1, 2;
select id, (select max(id) from (select id from job where queue = o.queue for share) s) from job o order by id;
select id from job o where exists (select from job where id = o.id + 7 for update) order by id;
select id from job where id not in (select id from job where queue > 0 for key share) order by id;
select id from job where (id, queue) in (select id, queue from job order by id limit 2 for update) order by id;
select * from (select id from job order by id limit 1 for update) a union all select * from (select n from heap where n = 2 for update) b order by 1;
with recursive r (id) as (select 1 union all select j.id from r, lateral (select id from job where id > r.id + 2 order by id limit 1 for update skip locked) j) select * from r order by 1;
select note || '.', note = 'a' from (select * from job where id = 1 for update) s;
select queue from job order by queue fetch first 2 rows with ties for update;
select id from job order by id limit null offset 7 for update skip locked;
select * from (select id from job order by id for update skip locked) s limit -1;
select n from heap order by n limit 2 for update skip locked;

-- A clause passes down into FROM.
create view pair as select a.id, b.queue from job a join job b on b.id = a.id + 1;
create view total as select count(*) n from job;
create view claim as select id from job order by id for update skip locked;
select * from pair where id < 3 order by id for update;
select * from claim limit 2;
select * from (select id from job) a join (select id, queue from job) b using (id) where id = 2 for update of b;
select id from ((select id from job) a join part using (id)) j join job using (id) order by id for update;
select * from (values (1)) v, (select 2) s for update;
select * from (select * from (select id from job order by id limit 3) a) b order by id desc for share;
select * from total for update;
select * from (select distinct queue from job) s for update;
select * from (select queue from job group by queue) s for update;
select * from (select 1 union select 2) s for update;
select j.id from job j, (select count(*) from job) s where id = 1 for update of j;
with w as (select count(*) from job) select * from w for update;
with w as (select * from job) select * from w for update of w;
select * from generate_series(1, 2) g for update of g;
select * from (select * from job) s for update of job;

-- Workers of a queue.
update job set note = 'b' where id in (select id from job where note = 'a' order by id limit 2 for update skip locked) returning id;
update job set note = 'c' where id = any (array(select id from job where note = 'a' order by id limit 2 for update skip locked)) returning id;
with next as (select id from job where note = 'a' order by id limit 1 for update skip locked) update job set note = 'd' from next where job.id = next.id returning job.id;
delete from job where id = (select id from job where note = 'a' order by id limit 1 for update skip locked) returning id;
delete from job where id = (select id from job where note = 'z' limit 1 for update skip locked) returning id;
delete from job where id = (select id from job for update);
update job set queue = (select n from heap where n = job.id limit 1 for share) where id < 4 returning id, queue;
update part set n = 1 where id = (select id from part where n = 0 order by id limit 1 for update skip locked) returning *;
update part set n = 2 where (id, region) in (select id, region from part where n = 0 order by id limit 2 for update skip locked) returning *;
select * from part where region = 2 order by id limit 2 for update skip locked;
insert into job values (1) on conflict (id) do update set queue = (select max(n) from (select n from heap for update) s) returning queue;
merge into job using (select id from job order by id limit 2 for update skip locked) s on job.id = s.id when matched then update set note = 'm';
with gone as (delete from job where id in (select id from job order by id desc limit 1 for update skip locked) returning id) select * from gone;
select * from job order by id;

-- Functions and prepared statements.
create sequence calls;
select id, nextval('calls') from job order by id limit 2 offset 1 for update skip locked;
select id from job order by id limit nextval('calls') - 2 for update skip locked;
select currval('calls');
create function first_of(q int) returns int language plpgsql as $$ begin return (select id from job where queue = q order by id limit 1 for update skip locked); end $$;
select first_of(1), first_of(2), first_of(9);
prepare take (int, int) as select * from (select id from job order by id for update skip locked) s limit $1 offset $2;
execute take (2, null);
execute take (null, 5);
execute take (1, 1);
create table copied as select * from (select id from job where id < 3) s for update;
select * from copied order by id;
