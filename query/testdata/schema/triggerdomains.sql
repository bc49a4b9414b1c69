-- Domains check what a statement assigns, before the BEFORE triggers. PL/pgSQL checks what a trigger assigns. Nothing checks a value twice.
create domain big as int;
create domain required as int not null;
create table t (id int primary key, a big, r required default 1);
create table p (like t including all) partition by range (id);
create table p1 partition of p for values from (0) to (10);
create table p2 partition of p for values from (10) to (20);
insert into t values (1, 1);
insert into p values (1, 1);
alter domain big add constraint above_five check (value > 5) not valid;
create function change() returns trigger language plpgsql as $$ declare other record; begin case new.id
  when 3 then new.a := 0
  ; when 4 then new.r := null
  ; when 5 then select 0 into new.a
  ; when 6 then new := row(6, 0, 1)
  ; when 7 then select 7, 0, 1 into new
  ; when 8 then new.a := 9
  ; when 9 then new := jsonb_populate_record(new, '{"a": 0}')
  ; when 11 then select 11 as id, 0 as a, 1 as r into other; return other
  ; when 12 then select 12 as id, 0 as a, 1 as r into other; new := other
  ; when 13 then execute 'select 0' into new.a
  ; when 14 then for new in select 14, 0, 1 loop end loop
  ; else null; end case; return new; end $$;
create trigger change before insert or update on t for each row execute function change();
create trigger change before insert or update on p for each row execute function change();
-- An old value stays.
update t set id = 2 returning *;
update p set id = id + 1 returning *;
update t set a = 2;
insert into t values (3, 7);
insert into t values (4, 7);
insert into t values (5, 7);
insert into t values (8, 0);
insert into t values (9, 7);
insert into t values (13, 7);
insert into p select 3, 7 union all select 15, 7;
insert into p select 4, 7 union all select 15, 7;
insert into p select 8, 0 union all select 15, 7;
update t set id = 3;
update p set id = id + 1;
-- PostgreSQL refuses a record of other types.
do $$ declare n int; begin foreach n in array '{6, 7, 11, 12, 14}'::int[] loop
  begin insert into t values (n, 7); exception when check_violation or datatype_mismatch then null; end; end loop; end $$;
select * from t order by id;
select * from p order by id;
drop table t, p;
drop function change;
drop domain big, required;
