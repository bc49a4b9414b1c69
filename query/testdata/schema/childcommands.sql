-- A command on a parent runs on each child, which keeps the columns and checks that it declares or has from another parent.
create view columns as
  select attrelid::regclass::text as owner, attname, attislocal, attinhcount, attnotnull
  from pg_attribute join pg_class c on c.oid = attrelid where attnum > 0 and not attisdropped and relnamespace = 'public'::regnamespace and relkind in ('r', 'p');
create view checks as
  select conrelid::regclass::text as owner, conname, conislocal, coninhcount, convalidated from pg_constraint where contype = 'c' and connamespace = 'public'::regnamespace;

-- ONLY makes them the child's own, even if another parent has them.
create table a (x int, y int, constraint positive check (y > 0));
create table b (x int, y int, z int, constraint positive check (y > 0));
create table c () inherits (a, b);
create table d () inherits (c);
insert into d values (1, 2, 3);
alter table a alter y type int using 7;
alter table only a drop x, drop constraint positive;
alter table b drop x, drop constraint positive, drop z;
select * from columns order by 1, 2;
select * from checks order by 1, 2;
select * from d;
insert into d values (1, -2);

-- What is inherited cannot be replaced in the child.
alter table d drop y, add y int;
alter table d alter y type int using 0;
alter table d drop constraint positive, add constraint positive check (y > 0);
alter table only c alter x type int using 0;
select * from d;
drop table a, b cascade;

-- A table with two paths to its ancestor runs each command once.
create table top (x int, y int default 1, constraint small check (x < 100));
create table l () inherits (top);
create table m () inherits (top);
create table r () inherits (m);
create table bottom () inherits (l, r, top);
insert into bottom values (2);
alter table top alter x type int using x * 3, drop y, add y text default 'new', drop constraint small, add constraint small check (x < 10);
select * from bottom;
select * from columns order by 1, 2;
select * from checks order by 1, 2;
insert into bottom values (50);
alter table top alter y set storage external, alter x set statistics 7;
select attname, attstorage, attstattarget from pg_attribute where attrelid = 'bottom'::regclass and attname in ('x', 'y') order by 1;

-- Checks merge only if that loses nothing.
alter table l add constraint odd check (x % 2 = 1) not valid;
alter table top add constraint odd check (x % 2 = 1);
alter table top add constraint odd check (x % 2 = 1) not valid;
alter table only top validate constraint odd;
alter table top validate constraint odd;
alter table r add constraint odd check (x % 2 = 1);
alter table m add constraint mine check (x > 0) no inherit;
alter table top add constraint mine check (x > 0);
alter table m add constraint small check (x < 10) no inherit;
alter table top drop constraint odd;
select * from checks order by 1, 2;
drop table top cascade;

-- The default of a serial column goes with the column, but not from a child that keeps the column.
create table p (k int, n serial, m serial) partition by list (k);
create table p1 partition of p default partition by list (k);
create table p11 partition of p1 default;
insert into p values (1);
alter table only p drop n;
alter table p drop n;
alter table p drop m, add m bigserial;
insert into p11 values (2);
select * from p order by k;
drop table p;
create table a (k int, n serial);
create table b () inherits (a);
create table c (n int) inherits (a);
alter table a drop n;
alter table only a drop n;
alter table a drop n cascade;
select table_name, column_name, column_default from information_schema.columns where table_name in ('a', 'b', 'c') order by 1, 2;
drop table a cascade;

-- CASCADE drops a column from parents and children, whichever is older.
create domain code as int;
create table p1 (k int, v code, primary key (k, v));
create table p (k int, v code, primary key (k, v)) partition by list (k);
alter table p attach partition p1 for values in (1);
create table p2 partition of p for values in (2);
insert into p values (1, 1), (2, 2);
drop domain code cascade;
insert into p values (1), (2);
select * from p order by 1;
drop table p;

-- The owner of a parent needs to own each child that a command reaches, even one that it would leave as it is.
create role child_commands;
grant create on schema public to child_commands;
create table person (id int, note text, spare int);
create table employee (id int not null default 0, salary int, spare int, constraint paid check (id > 0)) inherits (person);
insert into employee (id, salary) values (1, 9000);
alter table person owner to child_commands;
create table p (k int, v int) partition by list (k);
create table p1 partition of p default;
create function nothing() returns trigger language plpgsql as $$ begin return null; end $$;
alter table p owner to child_commands;
grant usage on schema public to public;
set role child_commands;
alter table person add salary int;
alter table only person add salary int;
alter table person rename spare to salary;
alter table only person rename spare to salary;
alter table person add constraint paid check (id > 0);
alter table person alter id set not null;
alter table person alter id set default 0;
alter table person alter note drop default;
alter table person alter id type int;
alter table person add primary key (id);
alter table person drop note;
alter table person drop spare;
alter table only person drop note;
select * from person;
create index on p (v);
drop index p_v_idx;
create trigger g after insert on p for each row execute function nothing();
reset role;
grant trigger on p1 to child_commands;
set role child_commands;
create trigger g after insert on p for each row execute function nothing();
reset role;
drop table person, p cascade;
drop function nothing;
drop view columns, checks;
revoke create on schema public from child_commands;
drop role child_commands;
