create table users (id int primary key, name text, team int, joined int);
insert into users select g, 'user' || g, g % 7, g * 37 % 3001 from generate_series(1, 3000) g;
create index on users (joined);
create index on users (name text_pattern_ops);
create table orders (id int primary key, user_id int references users, total int);
insert into orders select g, 1 + g * 13 % 300, g % 11 from generate_series(1, 6000) g;
create index on orders (user_id, total);
delete from orders where id > 5500 or id < 300;
analyze;
select o.id, u.name from orders o join users u on u.id = o.user_id order by o.id desc limit 3;
select o.id, u.name from orders o left join users u on u.id = o.user_id and u.team = 1 order by o.id limit 3 offset 2;
select id from users u where exists (select from orders where user_id = u.id) order by joined desc limit 3;
select id from users u where not exists (select from orders where user_id = u.id) order by id limit 3;
select id from users where team = 3 and id % 100 = 3 order by joined desc limit 10;
select u.id, o.id from users u, lateral (select id from orders where user_id = u.id order by total desc, id limit 1) o where u.id < 4 order by 1;
select count(*) from users where name like 'user29%';
select id from users where id = any (array(select user_id from orders where id between 400 and 402)) order by 1;

-- SQL functions that become subqueries.
create function orders_of(int) returns bigint language sql stable strict as 'select count(*) from orders where user_id = $1';
create function in_team(team int) returns setof users language sql stable as 'select * from users where users.team = in_team.team order by id desc';
create function heads(n int) returns table (id bigint, name varchar) language sql stable as 'select id, name from users order by id limit n';
select id, orders_of(id), orders_of(nullif(id, 2)) from users where id in (1, 2, 400) order by 1;
select team, orders_of(team) from users group by team having orders_of(team) > 0 order by 1;
select name from in_team(3) where id < 20;
select id from in_team(3) limit 2;
select u.id, h.* from users u left join heads(u.id - 1) h on true where u.id < 4 order by 1, 2;
select t from in_team(null) t;

-- Cursors that compute their first rows only, and must not see later writes.
begin;
declare by_id cursor for select id, team from users order by id;
declare teams scroll cursor for select team from users where id > 10 order by id desc;
fetch 2 from by_id;
move 61 in by_id;
fetch 3 from by_id;
fetch absolute 2047 from by_id;
fetch 3 from by_id;
fetch 2 from teams;
update users set team = 9;
fetch absolute 2500 from teams;
fetch backward 2 from teams;
fetch first from teams;
fetch last from by_id;
rollback;

-- Statements inside statements.
create table counts (n int);
create table log (what text);
create function note() returns trigger language plpgsql as $$
begin
  if tg_op = 'TRUNCATE' then insert into log values ('truncate ' || (select count(*) from counts)); else insert into log select 'update ' || (select sum(n) from before) || ' ' || sum(n) from after; end if; return null; end $$;
create trigger updated after update on counts referencing old table before new table after for each statement execute function note();
create trigger truncated before truncate on counts execute function note();
insert into counts values (1), (2);
update counts set n = n * 10;
truncate counts;
select * from log order by 1;
create function scratch(n int) returns bigint language plpgsql as $$
declare total bigint; list int[] := '{}'; copy int[]; begin
  execute 'create temp table scratch (a int); insert into scratch select generate_series(1, ' || n || ')'; select sum(a) into total from scratch; drop table scratch; for i in 1..n loop
    list := list || i; if i = 2 then copy := list; end if; list[1] := list[1] + 1; end loop; return total + list[1] + copy[1] + cardinality(copy); end $$;
select scratch(3), scratch(4);
with gone as (delete from log returning what), added as (insert into log select 'again ' || what from gone returning what) select * from added order by 1;
select * from log order by 1;

-- A WITH query that can vary runs once for all parts.
create table parents (id uuid primary key);
create table children (id uuid primary key);
with n as (select gen_random_uuid() id), p as (insert into parents select id from n) insert into children select id from n returning 1;
select count(*) from parents join children using (id);
create table done (id int primary key);
with pick as (select id from orders order by random() limit 5), gone as (delete from orders where id in (select id from pick)) insert into done select id from pick returning 1;
select count(*) from (select id from orders union select id from done) x;

-- The first rows of a subquery say nothing about those of its query.
create table ranks (id int primary key, rank int);
insert into ranks select g, 10001 - g from generate_series(1, 10000) g;
create table people (id int primary key);
insert into people select generate_series(1, 10000);
analyze ranks, people;
select p.id, (select z.rank from orders o left join ranks z on z.id = o.id where o.total + 0 < 0 order by o.id limit 1) from people p join ranks r on r.id = p.id where r.rank + 0 < 9988 order by p.id limit 5;

-- A function is not computed for rows that no call reads.
create table texts (k int primary key, t text);
insert into texts values (0, 'n/a'), (2, '2');
create index on texts (lower(t));
create function total_of(p int) returns bigint language sql stable as 'select sum(t::int) from texts where k = p';
select sum(total_of(id)) from people where id < 500;
select k from texts where t <> '2';
