-- Rows with subqueries in prepared statements, views and changes, and how often their parts are computed.
create table rs_left (id int primary key, a int, b int, c text);
insert into rs_left select row_number() over (order by a, b, c), a, b, c
from (values (1), (2), (null)) x (a), (values (1), (2), (null)) y (b), (values ('x'), ('y'), (null)) z (c);
create table rs_right (id int primary key, part int not null, a bigint, b numeric, c varchar(3));
insert into rs_right select 2 * id + n, id, a, b, c from (select id, a, b, c, 0 as n from rs_left union all select id % 27 + 1, a, b, c, 101 from rs_left where id % 4 > 0) x;
update rs_right set part = part * 5 % 27 + 1 where id > 100;
create table rs_key (a int, b int, v int not null default 0, primary key (a, b));
insert into rs_key values (1, 1), (1, 2), (3, 1);
prepare rs_find (int, int) as select ($1, $2) in (select a, b from rs_key), ($1, $2) > all (select a, b from rs_key where a < 3);
execute rs_find (1, 2);
execute rs_find (2, null);
execute rs_find (1, null);
create view rs_view as select id from rs_left where (a, b) > all (select a, b from rs_key where a = 1);
alter table rs_key rename column b to b2;
select count(*) from rs_view;
alter table rs_key rename column b2 to b;

-- A subquery that does not depend on the row runs once, wherever it stands.
create sequence rs_calls;
create sequence rs_reset;
create function rs_count(n int) returns int language plpgsql as $$ begin perform nextval('rs_calls'); return n; end $$;
create function rs_taken() returns bigint language plpgsql as $$
declare n bigint := nextval('rs_calls') - 1; begin perform setval('rs_calls', 1, false), nextval('rs_reset'); return n; end $$;
select count(*) from rs_left where (a, b) in (select rs_count(a), b from rs_key);
select rs_taken();
select count(*) from rs_left where (a, b) not in (select rs_count(a), b from rs_key);
select rs_taken();
select count((a, b) in (select rs_count(a), b from rs_key)) from rs_left;
select rs_taken();
select count(*) from rs_left where c = 'x' or (a, b) in (select rs_count(a), b from rs_key);
select rs_taken();
select count(case when c = 'x' then (a, b) not in (select rs_count(a), b from rs_key) end) from rs_left;
select rs_taken();
select count(*) from rs_left where (a + 9, b) < any (select rs_count(a), b from rs_key);
select rs_taken();
select count(*) from (select from rs_left group by a, b having (a, max(b)) in (select rs_count(a), b from rs_key)) x;
select rs_taken();
select count(r.id) from rs_left l left join rs_right r on r.part = l.id and (l.a, r.b) in (select rs_count(a), b from rs_key);
select rs_taken();
select count(*) from rs_left where c like any (select rs_count(a) || '%' from rs_key);
select rs_taken();
select count(*) from rs_left l where exists (select from rs_right r where r.part = l.id and (r.a + 5, r.b) in (select rs_count(a), b from rs_key) offset 0);
select rs_taken();
update rs_left set c = c where (a, b) in (select rs_count(a), b from rs_key);
select rs_taken();
delete from rs_left where (a + 5, b) in (select rs_count(a), b from rs_key);
select rs_taken();
merge into rs_left l using rs_key k on l.id = k.a + 3 * k.b when matched and (l.a, l.b) in (select rs_count(a), b from rs_key) then update set c = l.c;
select rs_taken();

-- A comparison computes each field at most once, and none after the one that decides. IN and BETWEEN are several comparisons.
select (rs_count(1), rs_count(2)) < (rs_count(1), rs_count(3));
select rs_taken();
select (rs_count(0), rs_count(2)) <= (1, 1);
select rs_taken();
select (rs_count(2), rs_count(2)) < (1, 1);
select rs_taken();
select (rs_count(null), rs_count(2)) > (1, 1);
select rs_taken();
select (1, rs_count(2), rs_count(3)) >= (1, 2, 3);
select rs_taken();
select (rs_count(1), rs_count(2)) = (2, 2);
select rs_taken();
select (rs_count(1), rs_count(2)) is distinct from (1, 2);
select rs_taken();
select (rs_count(1), 1) < (select rs_count(1), rs_count(2));
select rs_taken();
select row(rs_count(1), (row(1, 2)).*) < (1, 1, 3);
select rs_taken();
select (rs_count(1), 1) in ((0, 1), (2, 1), (1, 1));
select rs_taken();
select (rs_count(1), 1) not in ((0, 1), (2, 1));
select rs_taken();
select (rs_count(1), 1) between (1, 0) and (rs_count(1), 2);
select rs_taken();
select (rs_count(1), 1) in (select a, b from rs_key);
select rs_taken();
select (rs_count(1), rs_count(null)) is not null;
select rs_taken();
select nullif(rs_count(1), 2);
select rs_taken();
select case rs_count(3) when 1 then 1 when 2 then 2 end;
select rs_taken();
select (timestamp '2030-01-01' + rs_count(1) * interval '1 day', interval '2 days') overlaps (timestamp '2030-01-02' + rs_count(1) * interval '1 day', interval '1 day');
select rs_taken();
select count(*) from rs_left where (a, rs_count(b)) > (1, 1);
select rs_taken();
select (1, 2) in ((select row(1, 2)), (3, 4)), (1, null::int) not in ((2, 2), (1, 1)), (1, 2) not between symmetric (2, 0) and (1, 3), (1, 2) between (select 1, 1) and (1, 2);
select ('a' collate "C", 'b' collate "POSIX") = ('a', 'b');
select ('a' collate "C", 1) = ('a' collate "POSIX", 1);

-- The subquery of SET (a, b) runs once for each changed row, or once if it does not depend on the row.
create domain rs_positive as int check (value > 0);
create table rs_target (id int primary key, n rs_positive, code char(4), rel regclass, at timestamptz, list int[], twice int generated always as (n * 2) stored);
insert into rs_target (id) values (1), (2), (3);
update rs_target t set (n, code, rel, at, list[2]) = (select rs_count(t.id), 'ab'::char(3), 'rs_key'::regclass, timestamptz '2030-01-01 00:00+02', t.id) where id < 3;
select rs_taken();
select id, n, code, rel, at at time zone 'UTC', list, twice from rs_target order by id;
update rs_target set (n, code) = (select rs_count(7), 'c'), (rel, list) = (select null::regclass, array[rs_count(8)]) returning id, n, code, list;
select rs_taken();
update rs_target set (n, code) = (select rs_count(7), 'c') where id > 5;
select rs_taken();
update rs_target t set (n, list) = (select b, array[a] from rs_key k where k.a = t.id and k.b = 1) from rs_left l where l.id = t.id returning t.id, n, list, l.c;
update rs_target t set (n, list) = (select b, array[a] from rs_key k where k.a = t.id);
update rs_target t set (n, list) = (select 0, array[1]);
update rs_target t set (n, twice) = (select 1, 2);
insert into rs_target (id, n) values (1, 5), (4, 6) on conflict (id) do update set (n, code) = (select rs_count(excluded.n), 'up') returning id, n, code;
select rs_taken();
insert into rs_target (id) values (9);
create view rs_shown as select id, n as number, code from rs_target;
update rs_shown s set (number, code) = (select rs_count(s.id + 10), 'view') where id = 4;
select rs_taken();
create function rs_assign() returns void language sql begin atomic
  update rs_target t set (n, code) = (select rs_count(k.b), 'body' from rs_key k where k.a = t.id and k.b = 1) where id = 3; update rs_target
  set (list, n) = (array[id], rs_count(id)) where id = 9; end;
alter function rs_count rename to rs_counted;
select rs_assign();
select rs_taken();
select id, n, code from rs_target order by id;
create table rs_parts (id int, a int, b text) partition by range (id);
create table rs_low partition of rs_parts for values from (0) to (2);
create table rs_high partition of rs_parts for values from (2) to (9);
insert into rs_parts values (1, 1, 'x'), (2, 2, 'x'), (3, 1, 'z');
update rs_parts p set (id, a) = (select rs_counted(p.id + 3), 0) where (a, b) in (select a, c from rs_left) returning *;
select rs_taken();

select l.id from rs_left l where not exists (select from rs_parts p where p.id - 3 = l.a and lower(p.b) = l.c) and l.b = 1 order by 1;

-- A definition keeps the created operators of each field.
create function rs_same(int, text) returns boolean language sql immutable as $$ select $1::text = $2 $$;
create function rs_other(int, text) returns boolean language sql immutable as $$ select $1::text <> $2 $$;
create operator = (leftarg = int, rightarg = text, function = rs_same);
create operator <> (leftarg = int, rightarg = text, function = rs_other);
create view rs_mixed as select a, b, row(a) = row('1'::text) as same, (null, a, b) is distinct from (null, 1, '2'::text) as differs,
  row(b) in (row(7), row('2'::text)) as listed, row(b) not in (row('1'::text), row(7)) as unlisted from rs_key;
select * from rs_mixed order by 1, 2;
drop operator = (int, text);
drop view rs_mixed, rs_view, rs_shown;
drop operator = (int, text), <> (int, text);
