-- MERGE fires the triggers of its actions. The sources are in key order, so that each join method visits the rows in one order.
create table stock (id int primary key, n int check (n < 1000), tag text default 'new', twice int generated always as (2 * n) stored);
insert into stock values (1, 10, 'a'), (2, 20, 'b'), (3, 30, 'c'), (5, 50, 'e');
create table delivery (id int primary key, n int);
insert into delivery values (0, 7), (1, 1), (2, 0), (3, 3), (4, 4), (5, null);
create table log (n int primary key, note text);
create function note(text) returns void language sql as 'insert into log select count(*), $1 from log';
create function audit() returns trigger language plpgsql as $$ begin
  perform note(concat_ws(' ', tg_name, tg_op, old, new, (select sum(n) from stock))); return coalesce(new, old); end $$;
-- It inserts 0, updates 1, deletes 2, updates 3, inserts 4 and leaves 5, and returns the row count.
create function deliver() returns bigint language plpgsql as $$ declare c bigint; begin
  merge into stock s using delivery d on s.id = d.id when matched and d.n is null then do nothing when matched and d.n = 0 then delete
  when matched then update set n = s.n + d.n when not matched then insert values (d.id, d.n); get diagnostics c = row_count; return c; end $$;
create view outcome as select -1 as n, string_agg(s::text, ' ' order by id) as note from stock s union all select * from log;

-- The order of all triggers, and what each sees.
begin;
create trigger before_row before insert or update or delete on stock for each row execute function audit();
create trigger after_row after insert or update or delete on stock for each row execute function audit();
create trigger before_all before insert or update or delete on stock execute function audit();
create trigger after_all after insert or update or delete on stock execute function audit();
select deliver();
select note from outcome order by n;
rollback;

-- AFTER triggers alone keep the order of the source.
begin;
create trigger after_row after insert or update or delete on stock for each row execute function audit();
select deliver();
select note from outcome order by n;
rollback;

-- Statement triggers fire once for each kind of action that is named, even without rows.
begin;
create trigger before_all before insert or update or delete on stock execute function audit();
create trigger after_all after insert or update or delete on stock execute function audit();
merge into stock s using delivery d on s.id = d.id when matched and d.n < 0 then delete when matched and d.n < -1 then delete;
merge into stock s using delivery d on s.id = d.id when not matched and false then insert values (9) when matched and false then update set n = 0;
select note from outcome order by n;
rollback;

-- DO NOTHING fires nothing.
begin;
create trigger before_row before insert or update or delete on stock for each row execute function audit();
create trigger after_row after insert or update or delete on stock for each row execute function audit();
create trigger before_all before insert or update or delete on stock execute function audit();
create trigger after_all after insert or update or delete on stock execute function audit();
merge into stock s using delivery d on s.id = d.id when matched then do nothing when not matched then do nothing;
select note from outcome order by n;
rollback;

-- Generated columns follow the changes of a BEFORE trigger.
begin;
create function act() returns trigger language plpgsql as $$ begin
  new.n = new.n + 100; new.tag = new.tag || '!'; new.twice = 0; return new; end $$;
create trigger act before insert or update on stock for each row execute function act();
create trigger after_row after insert or update or delete on stock for each row execute function audit();
select deliver();
select note from outcome order by n;
rollback;

-- A trigger changes the key.
begin;
create function act() returns trigger language plpgsql as $$ begin
  new.id = new.id + 10; return new; end $$;
create trigger act before insert or update on stock for each row execute function act();
select deliver();
select note from outcome order by n;
rollback;

-- Skipped rows are not counted, and take no later action.
begin;
create function act() returns trigger language plpgsql as $$ begin
  return case when coalesce(new.id, old.id) > 2 then new end; end $$;
create trigger act before insert or update or delete on stock for each row execute function act();
create trigger after_row after insert or update or delete on stock for each row execute function audit();
select deliver();
select note from outcome order by n;
rollback;

-- A trigger breaks a check.
begin;
create function act() returns trigger language plpgsql as $$ begin
  new.n = 1000; return new; end $$;
create trigger act before update on stock for each row execute function act();
select deliver();
rollback;

-- A trigger satisfies a check.
begin;
create function act() returns trigger language plpgsql as $$ begin
  new.n = least(new.n, 999); return new; end $$;
create trigger act before insert or update on stock for each row execute function act();
merge into stock s using delivery d on s.id = d.id when matched then update set n = 5000 when not matched then insert values (d.id, 5000);
select note from outcome order by n;
rollback;

-- UPDATE OF counts the columns of all actions, and the generated columns that depend on them.
begin;
create trigger of_n after update of n on stock for each row execute function audit();
create trigger of_tag after update of tag on stock for each row execute function audit();
create trigger of_twice after update of twice on stock for each row execute function audit();
create trigger all_of_tag before update of tag on stock execute function audit();
create trigger of_id after update of id on stock for each row execute function audit();
select deliver();
merge into stock s using delivery d on s.id = d.id when matched and d.id = 1 then update set tag = 'x' when matched and d.id = 3 then update set n = 0;
select note from outcome order by n;
rollback;

-- WHEN.
begin;
create trigger grown before update on stock for each row when (new.n > old.n + 1) execute function audit();
create trigger large after insert on stock for each row when (new.twice > 10) execute function audit();
create trigger gone after delete on stock for each row when (old.tag = 'b') execute function audit();
select deliver();
select note from outcome order by n;
rollback;

-- Each kind of action has its own transition tables.
begin;
create function act() returns trigger language plpgsql as $$ begin
  if tg_op <> 'INSERT' then perform note(tg_op || ' old ' || string_agg(o::text, ' ' order by id)) from o; end if; if tg_op <> 'DELETE'
  then perform note(tg_op || ' new ' || string_agg(w::text, ' ' order by id)) from w; end if; return null; end $$;
create trigger inserted after insert on stock referencing new table w execute function act();
create trigger updated after update on stock referencing old table o new table w execute function act();
create trigger deleted after delete on stock referencing old table o for each row execute function act();
select deliver();
select note from outcome order by n;
rollback;

-- An AFTER trigger changes the same table.
begin;
create function act() returns trigger language plpgsql as $$ begin
  update stock set n = n + 100 where id = new.id + 1; return null; end $$;
create trigger act after insert on stock for each row execute function act();
create trigger after_row after insert or update or delete on stock for each row execute function audit();
select deliver();
select note from outcome order by n;
rollback;

-- A BEFORE trigger changes a row that MERGE has passed, and a row that MERGE leaves.
begin;
create function act() returns trigger language plpgsql as $$ begin
  update stock set n = n + 100 where id in (1, 5); return old; end $$;
create trigger act before delete on stock for each row execute function act();
select deliver();
select note from outcome order by n;
rollback;

-- A BEFORE trigger updates a row that MERGE updates later.
begin;
create function act() returns trigger language plpgsql as $$ begin
  if old.id = 2 then update stock set n = 0 where id = 3; end if; return old; end $$;
create trigger act before delete on stock for each row execute function act();
select deliver();
rollback;

-- A BEFORE trigger deletes a row that MERGE updates later.
begin;
create function act() returns trigger language plpgsql as $$ begin
  if old.id = 2 then delete from stock where id = 3; end if; return old; end $$;
create trigger act before delete on stock for each row execute function act();
select deliver();
rollback;

-- A BEFORE trigger inserts a key that MERGE inserts later.
begin;
create function act() returns trigger language plpgsql as $$ begin
  if old.id = 2 then insert into stock values (4, 0); end if; return old; end $$;
create trigger act before delete on stock for each row execute function act();
select deliver();
rollback;

-- MERGE does not see what its statement trigger adds to the source.
begin;
create function act() returns trigger language plpgsql as $$ begin
  insert into delivery values (9, 9); return null; end $$;
create trigger act before insert on stock execute function act();
select deliver();
select note from outcome order by n;
rollback;

-- A row is updated twice.
begin;
create trigger before_row before insert or update or delete on stock for each row execute function audit();
merge into stock s using (values (1, 1), (1, 2)) d (id, n) on s.id = d.id when matched then update set n = d.n;
rollback;

-- A row is deleted twice.
begin;
create trigger after_row after insert or update or delete on stock for each row execute function audit();
merge into stock s using (values (1, 1), (1, 2)) d (id, n) on s.id = d.id when matched then delete;
rollback;

-- A row matches twice, but a trigger skips the first change.
begin;
create function act() returns trigger language plpgsql as $$ begin
  return case when new.n = 2 then new end; end $$;
create trigger act before update on stock for each row execute function act();
merge into stock s using (values (1, 1), (1, 2)) d (id, n) on s.id = d.id when matched then update set n = d.n;
select note from outcome order by n;
rollback;

-- An error in an AFTER trigger undoes all actions.
begin;
create function act() returns trigger language plpgsql as $$ begin
  raise exception 'refused'; end $$;
create trigger act after delete on stock for each row execute function act();
create trigger before_row before insert or update or delete on stock for each row execute function audit();
do $$ begin perform deliver(); exception when raise_exception then perform note('caught'); end $$;
select note from outcome order by n;
rollback;

-- Foreign keys with CASCADE fire the triggers of their table.
begin;
create table part (id int primary key, stock int references stock on update cascade on delete cascade);
insert into part values (1, 1), (2, 2);
create trigger part_before before insert or update or delete on part for each row execute function audit();
create trigger part_after after insert or update or delete on part for each row execute function audit();
create trigger after_row after insert or update or delete on stock for each row execute function audit();
merge into stock s using delivery d on s.id = d.id when matched and d.id = 1 then update set id = 11 when matched and d.id = 2 then delete;
select note from outcome order by n;
select * from part;
rollback;

-- Foreign keys with SET NULL fire the triggers of their table.
begin;
create table part (id int primary key, stock int references stock on update set null on delete set null);
insert into part values (1, 1), (2, 2);
create trigger part_before before insert or update or delete on part for each row execute function audit();
create trigger part_after after insert or update or delete on part for each row execute function audit();
create trigger after_row after insert or update or delete on stock for each row execute function audit();
merge into stock s using delivery d on s.id = d.id when matched and d.id = 1 then update set id = 11 when matched and d.id = 2 then delete;
select note from outcome order by n;
select * from part;
rollback;

-- A foreign key refuses a deletion.
begin;
create table part (id int primary key, stock int references stock);
insert into part values (1, 1), (2, 2);
create trigger after_row after insert or update or delete on stock for each row execute function audit();
select deliver();
rollback;

-- A trigger removes the reference first.
begin;
create table part (id int primary key, stock int references stock);
insert into part values (1, 1), (2, 2);
create function act() returns trigger language plpgsql as $$ begin
  delete from part where stock = old.id; return old; end $$;
create trigger act before delete on stock for each row execute function act();
select deliver();
select * from part;
rollback;
