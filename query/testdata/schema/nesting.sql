-- The new table has the columns of the select list, and no others.
create table cau_job (id int primary key, state text);
insert into cau_job values (1, 'ready'), (2, 'done');
create table cau_batch as select id, state from cau_job where state = 'ready' for update;
select * from cau_batch;
select attname from pg_attribute where attrelid = 'cau_batch'::regclass and attnum > 0 order by attnum;

-- The query of CREATE TABLE AS sees the variables of its function.
create table cav_order (id int primary key, customer int);
insert into cav_order values (1, 7), (2, 7), (3, 8);
create function cav_count(wanted int) returns bigint language plpgsql as $$
begin
  create temporary table cav_work on commit drop as select id from cav_order where customer = wanted; return (select count(*) from cav_work); end $$;
select cav_count(7);

-- MERGE fires row triggers, as INSERT and UPDATE do.
create table mwt_stock (id int primary key, amount int, version int default 0);
create function mwt_touch() returns trigger language plpgsql as $$ begin new.version = old.version + 1; return new; end $$;
create trigger touch before update on mwt_stock for each row execute function mwt_touch();
insert into mwt_stock values (1, 5);
merge into mwt_stock s using (values (1, 2), (2, 3)) d (id, amount) on s.id = d.id
  when matched then update set amount = s.amount + d.amount when not matched then insert values (d.id, d.amount);
select * from mwt_stock order by id;

-- A statement that works alone also works inside EXPLAIN and CREATE TABLE AS.
create table sis_item (id int primary key);
insert into sis_item values (1), (2), (3), (4);
prepare sis_remove(int) as delete from sis_item where id = $1;
-- DO discards the plans. A line begins with RETURNING so that the recorder does not take the statement for a query.
do $$ begin execute 'explain analyze execute sis_remove(1)'; end $$;
do $$ begin execute 'explain analyze with gone as (delete from sis_item where id = 2
returning id) select * from gone'; end $$;
create table sis_archive as with gone as (delete from sis_item where id = 3
returning id) select * from gone;
select * from sis_item order by id;
select * from sis_archive;

-- The query of CREATE TABLE AS does not see the table that it fills.
create table shadowed (id int);
insert into shadowed values (1), (2);
create view shadowed_view as select id + 10 as id from shadowed;
create function shadowed_count() returns bigint language sql stable as 'select count(*) from public.shadowed';
create temporary table shadowed_view as select * from shadowed_view;
select * from shadowed_view order by id;
create temporary table shadowed as with gone as (delete from shadowed where id = 1
returning id) select id, (select count(*) from shadowed) from gone;
select * from shadowed;
select shadowed_count();
drop table pg_temp.shadowed, pg_temp.shadowed_view;

-- CREATE TABLE AS sees the transition tables of its trigger, and the fields of a record.
create function keep_new() returns trigger language plpgsql as $$
declare r record; begin select 5 as step into r; create table kept as select id + r.step as id, r.step from added; return null; end $$;
create trigger keep_new after insert on shadowed referencing new table as added for each statement execute function keep_new();
insert into shadowed values (7), (8);
select * from kept order by id;

-- A handler catches the error of a prepared statement, and its transaction goes on.
prepare divide(int) as insert into kept values (1 / $1);
do $$ begin insert into kept values (20); begin
execute 'execute divide(0)'; exception when division_by_zero then execute 'execute divide(1)'; end; end $$;
select id from kept order by id;
deallocate divide;

-- A materialized view locks its rows again when it is refreshed.
create materialized view first_kept as select id from kept order by id limit 1 for update skip locked;
alter table kept rename id to number;
delete from kept where number = 1;
refresh materialized view first_kept;
select * from first_kept;

-- Nor does the query see its table in the place of a system table.
create temporary table pg_namespace as select nspname::text from pg_namespace where nspname = 'pg_catalog';
select * from pg_namespace;
drop table pg_temp.pg_namespace;

-- The type of a prepared parameter does not depend on the statement around it. INTO belongs to a whole set operation.
prepare some_kept as select number from kept limit $1;
create table none_kept as execute some_kept(1) with no data;
select count(*) from none_kept;
deallocate some_kept;
create function unite() returns void language sql as 'select 1 as a into united union select 2';
select 1 from unite();
select * from united order by a;

-- The actions of a MERGE's foreign keys run in the order of its writes.
create table moved (id int primary key);
create table follower (id int primary key, leader int references moved on update cascade on delete cascade);
insert into moved values (1), (2), (3);
insert into follower values (1, 1), (2, 2), (3, 3);
merge into moved using (values (1, 10), (2, null), (3, 2)) s (old_id, new_id) on id = old_id
  when matched and new_id is null then delete when matched then update set id = new_id;
select * from follower order by id;
create function watch() returns trigger language plpgsql as 'begin return null; end';
create trigger watch after update or delete on moved for each row execute function watch();
insert into moved values (20), (30);
insert into follower values (4, 20), (5, 30);
merge into moved using (values (20, 30), (30, null)) s (old_id, new_id) on id = old_id
  when matched and new_id is null then delete when matched then update set id = new_id;
merge into moved using (values (20, null), (30, 20)) s (old_id, new_id) on id = old_id
  when matched and new_id is null then delete when matched then update set id = new_id;
select * from follower order by id;

-- Also if a trigger makes the MERGE write each row by itself, or WITH queries write them.
drop trigger watch on moved;
create function look() returns trigger language plpgsql as 'begin perform from moved; if tg_op = ''DELETE'' then return old; end if; return new; end';
create trigger look before update or delete on moved for each row execute function look();
delete from moved;
insert into moved select generate_series(1, 6);
insert into follower select id, id from moved;
merge into moved using (values (1, 10), (2, null), (3, 2)) s (old_id, new_id) on id = old_id
  when matched and new_id is null then delete when matched then update set id = new_id;
with last as (update moved set id = 5 where id = 6), second as (delete from moved where id = 5), first as (update moved set id = 40 where id = 4) select 1;
select * from follower order by id;
