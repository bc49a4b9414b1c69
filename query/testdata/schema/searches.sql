create table users (id int primary key, team int, born int, friends int[]);
insert into users select g, g % 7, nullif(g * 37 % 3001, g % 2 * (g * 37 % 3001)), array[g + 1, g + 1, 2 * g, null, -g] from generate_series(1, 6000) g;
create index on users (born);
create index on users (team, born);
create table orders (id int primary key, user_id int, total int, note text);
insert into orders select g, nullif(1 + g * 13 % 1000, 8), g * 7 % 6007, case when g % 1000 = 0 then 'none' else g::text end from generate_series(1, 6000) g;
create index on orders (user_id, total);
analyze;

-- min and max by a key or an index, which has nulls last.
select min(born), max(born) from users;
select max(id), min(id), max(born) from users;
select max(born), min(born) from users where team = 3;
select max(born) from users where team = 3 and born < 1000;
select max(born), min(id) from users where team = 9;
select max(born) from users where born > 5000;
select max(born) from users where id % 2 = 1;
select max(id), count(*) from users where id < 100;
select born from users where born is not null order by born desc limit 2;
select count(*) from users where born is not null and team = 1;
select count(*) from users where born >= 2990;
select u.id, (select max(total) from orders where user_id = u.id) from users u where id in (7, 8, 2000) order by 1;

-- The first rows of small groups.
select u.id, o.* from users u, lateral (select id, total from orders where user_id = u.id order by total desc limit 2) o where u.id between 7 and 9 order by 1, 2;
select u.id, o.* from users u left join lateral (select total + u.id, 1 from orders where user_id = u.id and id > 5000 order by total limit 1) o on true
  where u.id in (7, 8, 9, 2000) order by 1;
select count(*), sum(o.id) from users u join lateral (select id, total from orders where user_id = u.id order by total limit 3) o on o.total % 2 = 0;
select sum((select total from orders where user_id = u.id + 1 order by total desc limit 1)) from users u;
select (select total from orders where user_id = u.id order by total limit 2) from users u where id = 9;
select count(*) from users u where born in (select total from orders where user_id = u.id order by total limit 2);
select count(*) from users u where u.id not in (select id from orders where user_id = u.id order by total limit 4);
select count(*), sum(o.id) from users u, lateral (select id from orders where user_id = u.id and total > u.born order by total limit 1) o;

-- A subquery does not fail on rows that no outer row selects.
select sum((select sum(100 / (user_id - 50)) from orders where user_id = u.id)) from users u where id <> 50;
select sum((select sum(100 / (user_id - 50)) from orders where user_id = u.id)) from users u;
select sum((select max(note::int) from orders where user_id = u.id)) from users u where id > 1;
select sum((select note::int from orders where id = u.id)) from users u where id % 1000 <> 0;
select sum((select note::int from orders where user_id = u.id order by total limit 1)) from users u where id > 1;
select sum((select 100 / (count(*) - 5) from orders where user_id = u.id and id > 500)) from users u where id in (14, 2000);

select count(case when id <> 5 then (select total from orders where id = 100 / (u.id - 5)) end) from users u where id < 9;
select count(*) from users u where id < 9 and (id = 5 or exists (select from orders where id = 100 / (u.id - 5)));
select sum((select count(*) from orders where user_id = u.id and note::int > 3000)) from users u where id between 2 and 30;
select count(*) from users u where id between 2 and 30 and 77 in (select note::int from orders where user_id = u.id);
select count(*) from users u where id between 2 and 30 and 77 not in (select note::int from orders where user_id = u.id);
select sum((select count(*) from orders where id % 1000 = u.id and note::int > 3000)) from users u where id between 2 and 30;
select sum(o.id) from users u, lateral (select id from orders where user_id = u.id and note::int > 3000 order by total limit 1) o where u.id > 1;
select id, 10 / (id - 5), note::int from orders order by id limit 2;

-- ANALYZE knows the tables of its transaction.
begin;
create table fresh as select 1 a;
alter table orders rename to renamed;
analyze fresh, renamed;
analyze orders;
rollback;

-- Joins with the elements of an array.
select u.id, f.id from users u join users f on f.id = any (u.friends) where u.id in (1, 5, 6000) order by 1, 2;
select f.id, u.id from users f join users u on f.id = any (u.friends) and f.team <> 3 where u.id in (2, 5) order by 1, 2;
select u.id, count(o.id) from users u left join orders o on o.user_id = any (u.friends) where u.id in (3, 4, 7, 5000) group by 1 order by 1;
select id, (select count(*) from users f where f.born = any (u.friends)) from users u where id < 4 order by 1;
select o.id, u.id from orders o join users u on u.id = o.user_id or u.id = o.total where o.id in (3, 539) order by 1, 2;
select count(*) from users u where id < 100 and exists (select from users f where f.id = any (u.friends) and f.team = 1);
select count(*) from users u where id < 100 and not exists (select from users f where f.id = any (u.friends) and f.team = 1);

-- The last rows after many writes of the same transaction.
begin;
do $$ begin for i in 1..300 loop insert into users (id, born) select max(id) + 1, max(born) + 1 from users; end loop; end $$;
delete from users where id > 6290;
select max(id), max(born) from users;
select id from users order by born desc nulls last limit 2;
rollback;

-- Integers in PL/pgSQL.
create function calculate(a bigint, op text, b bigint) returns bigint language plpgsql as $$ declare n bigint; begin
  if op = '+' then n := a + b; elsif op = '-' then n := a - b; elsif op = '*' then n := a * b; elsif
  op = '/' then n := a / b; else n := a % b; end if; return n; exception when others then return sqlstate::int; end $$;
create table edges (n bigint);
insert into edges values (null), (0), (-1), (7), (-2147483649), (9223372036854775807), (-9223372036854775808);
select a.n, string_agg(coalesce(calculate(a.n, op, b.n)::text, 'null'), ' ' order by b.n, op collate "C") from edges a, edges b, unnest('{+,-,*,/,%}'::text[]) op
  group by 1 order by 1;
do $$ declare n smallint := 32767; one smallint := 1; begin n := n + one; end $$;
do $$ declare n int := -2147483647; begin n := n - 1; assert n = -2147483648; n := n / -1; end $$;
do $$ declare n int not null := 1; m int; begin n := n + m; end $$;
do $$ declare n int := 0; m int; begin if m + 1 / n > 0 then null; end if; end $$;
do $$ declare n bigint; s smallint := 2; begin n := s::int::bigint + 1; assert n = 3; end $$;
