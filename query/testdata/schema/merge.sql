-- MERGE.
create table stock (id int primary key, n int not null check (n >= 0), code text unique, twice int generated always as (2 * n) stored, serial serial);
create table parts (stock int references stock on delete cascade);
create table moves (id int, delta int);
insert into stock (id, n, code) values (1, 10, 'a'), (2, 5, 'b'), (3, 1, 'c'), (4, 0, 'd');
insert into parts values (1), (2);
insert into moves values (1, 5), (2, -5), (3, 0), (5, 7), (6, -1);
merge into stock s using moves m on s.id = m.id
  when matched and m.delta = 0 then do nothing
  when matched and s.n + m.delta = 0 then delete
  when matched then update set n = n + delta, code = upper(code)
  when not matched and delta > 0 then insert (id, n, code) values (m.id, delta, 'e');
select * from stock order by id;
select * from parts;
prepare moved as with more as (select 4 as id) merge into stock using more on stock.id = more.id when matched then update set id = 40, n = (select max(delta) from moves);
execute moved;
deallocate moved;
merge into parts using (values (1), (3), (3)) v (id) on stock = id when matched then update set stock = 5 when not matched then insert values (id);
select * from parts order by 1;
merge into moves using (select 1) one on false when not matched then insert default values;
select count(*) from moves;
prepare put(int, int) as merge into stock using (select $1 as id) v on stock.id = v.id when matched then update set n = $2 when not matched then insert values (v.id, $2, default);
execute put(7, 1);
execute put(7, 2);
execute put(7, -1);
execute put(8, null);
deallocate put;
do $$ declare k int := 7; begin merge into stock using (select) v on id = k when matched then update set code = 'do'; end $$;
merge into stock using (values (1), (1)) v (id) on stock.id = v.id when matched then update set n = 0;
merge into stock using (values (9), (9)) v (id) on stock.id = v.id when not matched then insert values (id, 1);
merge into parts using (values (99)) v (id) on stock = id when not matched then insert values (id);
merge into stock using moves on stock.id = moves.id when not matched then insert values (stock.id, 1);
merge into stock using moves on stock.id = moves.id when not matched then insert (id, twice) values (moves.id, 1);
merge into stock using moves on stock.id = moves.id when matched then delete when matched and n > 0 then delete;
merge into stock using stock on true when matched then delete;
select id, n, code, twice from stock order by id;
begin isolation level read committed;
merge into stock using moves on stock.id = moves.id when matched and n > 10 then delete when matched then update set n = n + 1 when not matched and delta < 0 then insert values (moves.id, 0);
commit;
select id, n from stock order by id;
