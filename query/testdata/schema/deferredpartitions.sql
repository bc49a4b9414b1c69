-- A deferred check finds its tables as they are at the commit.
create table head (id int primary key) partition by range (id);
create table head_0 partition of head for values from (0) to (10);
create table line (head int references head initially deferred);

-- The row is in a partition that is created or attached after the reference.
begin;
insert into line values (1), (11), (25);
create table head_1 partition of head for values from (10) to (20);
create table head_2 (gone int, id int primary key) partition by hash (id);
alter table head_2 drop gone;
create table head_20 partition of head_2 for values with (modulus 1, remainder 0);
insert into head_2 values (25);
alter table head attach partition head_2 for values from (20) to (30);
insert into head values (1), (11);
commit;
begin;
insert into line values (31), (32);
create table head_3 partition of head for values from (30) to (40);
insert into head values (31);
commit;

-- The default partition loses the key.
create table head_rest partition of head default;
begin;
insert into line values (41);
savepoint s;
create table head_4 partition of head for values from (40) to (45);
insert into head values (41);
set constraints all immediate;
rollback to s;
create table head_4 partition of head for values from (40) to (50);
insert into head values (41);
commit;

-- A partition leaves. Only references to its own rows keep it, and its later rows do not count.
create table head_5 partition of head for values from (50) to (60);
begin;
insert into line values (51);
alter table head detach partition head_5;
insert into head_5 values (51);
commit;
begin;
insert into line values (51);
alter table head detach partition head_5;
insert into head values (51);
commit;
begin;
insert into head values (61);
insert into line values (61);
alter table head detach partition head_rest;
rollback;
alter table head detach partition head_2;
create table old (head int);
insert into old values (404);
alter table old add foreign key (head) references head not valid;
create table head_7 partition of head for values from (70) to (80);
alter table head detach partition head_7;
drop table old;

-- A removed key can come back in another partition if its own has left.
begin;
delete from head where id = 11;
alter table head detach partition head_1;
insert into head values (11);
commit;
drop table head_1;

-- The table that a check only reads is emptied or dropped.
begin;
delete from head where id = 11;
truncate line;
set constraints all immediate;
rollback;
begin;
delete from head where id = 11;
drop table line;
set constraints all immediate;
rollback;
begin;
insert into line values (404);
drop table head cascade;
set constraints all immediate;
rollback;

-- Either side is renamed, and another table takes its name.
create schema elsewhere;
begin;
insert into line values (2);
alter table head_0 rename to head_first;
alter table head rename to heads;
alter table heads rename id to number;
alter table line rename to lines;
alter table lines set schema elsewhere;
insert into heads values (2);
commit;
begin;
insert into elsewhere.lines values (3);
alter table elsewhere.lines rename to line;
create table elsewhere.lines (head int);
commit;
begin;
delete from heads where number = 2;
alter table head_first rename to head_0;
commit;
begin;
insert into elsewhere.lines values (3);
alter table elsewhere.lines rename to line;
drop table elsewhere.line;
rollback;
select * from elsewhere.lines order by 1;

-- The referring partition leaves, with its foreign key.
create table sale (k int, head int references heads initially deferred) partition by list (k);
create table sale_1 partition of sale for values in (1);
begin;
insert into sale values (1, 4);
alter table sale detach partition sale_1;
commit;
begin;
insert into sale values (1, 4);
alter table sale detach partition sale_1;
insert into heads values (4);
commit;
select * from sale_1;

-- Deferred unique constraints and triggers follow a new name too.
create table seat (n int unique initially deferred);
create table log (entry text);
create function note() returns trigger language plpgsql as $$ begin insert into log values (tg_table_name || new::text); return null; end $$;
create constraint trigger watch after insert on seat initially deferred for each row execute function note();
begin;
insert into seat values (1), (1);
alter table seat rename to chair;
alter table chair rename n to number;
commit;
begin;
insert into seat values (1);
alter table seat rename to chair;
alter table chair rename n to number;
commit;
select * from log;
drop schema elsewhere cascade;
drop table heads, head_5, head_7, sale, sale_1, chair, log;
drop function note;
