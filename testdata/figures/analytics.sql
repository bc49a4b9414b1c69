create table event (id int primary key, few int not null, many int not null, most int not null, name text not null);
insert into event
select i, i::bigint * 7919 % 10, i::bigint * 7919 % 5003, i::bigint * 7919 % 50021, 'name ' || i::bigint * 7919 % 301 from generate_series(1, 1000000) g(i);
create table kind (id int primary key, name text not null);
insert into kind select i, 'kind ' || i from generate_series(0, 2) g(i);
analyze;
-- group-few: `GROUP BY` with ten groups
select few, count(*), sum(many) from event group by few;
-- group-many: `GROUP BY` with 50,000 groups
select count(*), max(total) from (select most, sum(many) as total from event group by most) s;
-- group-two: `GROUP BY` a string and an integer, 3,000 groups
select count(*), max(total) from (select name, few, sum(many) as total from event group by name, few) s;
-- like: `name LIKE '%7%'` on 300 different strings, grouped
select name, count(*) from event where name like '%7%' group by name;
-- top: top ten by two columns
select id from event order by few desc, id limit 10;
-- distinct: `count(distinct ...)` of 5,000 values
select count(distinct many) from event;
-- join: join with a table of three rows, grouped
select k.name, count(*) from event e join kind k on e.few = k.id group by k.name;
-- self-join: join of a tenth of the rows with their successors
select count(*) from event a join event b on b.id = a.id + 1 where a.few = 3;
-- lag: `lag` over 5,000 partitions
select sum(p) from (select lag(few) over (partition by many order by id) as p from event) s;
