-- INSERT, upsert and MERGE complete and check rows alike. TestCopyAsOtherWriters in pgwire sends the same input to COPY.
create domain positive as int check (value > 0);
create domain small as int check (value < 150);
create domain label as text not null default 'none';
create table owner (id int primary key);
insert into owner values (1), (2);
create table target (id int primary key, serial int generated always as identity, amount positive not null check (amount <> 13),
  owner int references owner, tag label, price numeric(4, 1) default 1.26, twice small generated always as (2 * amount) stored unique,
  share int generated always as (100 / (amount - 40)) stored, check (twice <> 60));
create table log (n int primary key, note text);
create function audit() returns trigger language plpgsql as $$ begin
  insert into log select count(*), concat_ws(' ', tg_name, case when tg_level = 'ROW' then new::text end, (select count(*) from target)) from log; return new; end $$;
create function adjust() returns trigger language plpgsql as $$ begin
  case new.amount when 20 then return null; when 21 then new.amount = 13; when 22 then new.owner = 9; when 23 then new.amount = null; when 24
  then new.id = 1; when 25 then raise exception 'refused'; when 26 then insert into owner values (new.owner); else
  new.amount = coalesce(nullif(new.amount, 13), 14); end case; return new; end $$;
create trigger adjust before insert or update on target for each row execute function adjust();
create trigger before_row before insert or update on target for each row execute function audit();
create trigger after_row after insert or update on target for each row execute function audit();
create trigger before_all before insert on target execute function audit();
create trigger after_all after insert on target execute function audit();
-- Each input is a valid row and the row that it is named after.
create table input (name text, id int, amount int, owner int);
insert into input values ('valid', 2, 6, 2), ('null key', null, 6, 1), ('null amount', 2, null, 1), ('null owner', 2, 6, null),
  ('domain', 2, -1, 1), ('check', 2, 13, 1), ('orphan', 2, 6, 9), ('same key', 1, 6, 1), ('check and orphan', 2, 30, 9),
  ('generated unique', 2, 5, 1), ('generated check', 2, 30, 1), ('generated domain', 2, 80, 1), ('generated error', 2, 40, 1),
  ('trigger skips', 2, 20, 9), ('trigger check', 2, 21, 1), ('trigger orphan', 2, 22, 1), ('trigger null', 2, 23, 1),
  ('trigger key', 2, 24, 1), ('trigger error', 2, 25, 1), ('trigger parent', 2, 26, 3);
insert into input select name, 1, 5, 1 from input;
create view outcome as select (select string_agg(t::text, ' ' order by id) from target t) as written,
  (select string_agg(note, ', ' order by n) from log) as fired;
create procedure start_over() language sql as $$
  delete from target; delete from log; delete from owner where id > 2; select setval('target_serial_seq', 1, false) $$;

-- The writers.
create function try(name text, command text, filled bool default false) returns text language plpgsql as $$ declare n bigint; begin
  call start_over(); if filled then insert into target (id, amount, price) values (1, 1, 0), (2, 2, 0); delete from log; end if; execute
  format(command, format('(select id, amount, owner from input where name = %L order by id, amount)', name)); get
  diagnostics n = row_count; return (select concat_ws(' / ', n, written, fired) from outcome); exception when others then return sqlstate; end $$;
create view names as select distinct name from input;
create function try_update(name text, command text) returns text language sql as 'select try(name, command, true)';
select name, try(name, 'insert into target (id, amount, owner) %s') from names order by 1;
select name, try(name, 'insert into target (id, amount, owner) %s on conflict do nothing') from names order by 1;
select name, try(name, 'insert into target (id, amount, owner) %s on conflict (id) do update set amount = excluded.amount') from names order by 1;
select name, try(name, 'merge into target t using %s s on false when not matched then insert (id, amount, owner) values (s.id, s.amount, s.owner)')
  from names order by 1;
select name, try_update(name, 'update target t set amount = s.amount, owner = s.owner, price = default from %s s where t.id = s.id') from names where name <> 'same key' order by 1;
select name, try_update(name, 'insert into target (id, amount, owner) %s on conflict (id)
  do update set amount = excluded.amount, owner = excluded.owner, price = default') from names order by 1;
select name, try_update(name, 'merge into target t using %s s on t.id = s.id
  when matched then update set amount = s.amount, owner = s.owner, price = default') from names order by 1;

-- The same without triggers.
drop function audit, adjust cascade;
select name, try(name, 'insert into target (id, amount, owner) %s') from names order by 1;
select name, try(name, 'insert into target (id, amount, owner) %s on conflict do nothing') from names order by 1;
select name, try(name, 'insert into target (id, amount, owner) %s on conflict (id) do update set amount = excluded.amount') from names order by 1;
select name, try(name, 'merge into target t using %s s on false when not matched then insert (id, amount, owner) values (s.id, s.amount, s.owner)')
  from names order by 1;
select name, try_update(name, 'update target t set amount = s.amount, owner = s.owner, price = default from %s s where t.id = s.id') from names where name <> 'same key' order by 1;
select name, try_update(name, 'insert into target (id, amount, owner) %s on conflict (id)
  do update set amount = excluded.amount, owner = excluded.owner, price = default') from names order by 1;
select name, try_update(name, 'merge into target t using %s s on t.id = s.id
  when matched then update set amount = s.amount, owner = s.owner, price = default') from names order by 1;
