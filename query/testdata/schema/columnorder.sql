-- The values and the defaults of one new row are computed in the order of the table's columns.
create sequence co_next;
create table co_rows (a bigint default nextval('co_next') primary key, b bigint, c bigint default nextval('co_next'), d bigint[]);
insert into co_rows (b) values (currval('co_next')) returning *;
insert into co_rows (b) values (currval('co_next')) returning *;
insert into co_rows (c, b, a) values (nextval('co_next'), nextval('co_next'), nextval('co_next')) returning *;
insert into co_rows (b, a) values (lastval(), default) returning *;
insert into co_rows (d[1], b) values (lastval(), nextval('co_next')) returning *;
insert into co_rows (b) values (lastval()) on conflict (a) do update set b = 0 returning *;
create function co_last() returns bigint language plpgsql as 'begin return lastval(); end';
insert into co_rows (b) values (co_last()) returning *;
insert into co_rows (b) values ((select lastval())) returning *;
create view co_view as select b, a from co_rows;
insert into co_view values (lastval()) returning *;
with added as (insert into co_rows (b) values (lastval()) returning *) select * from added;
merge into co_rows using (select 0 as k) s on a = k when not matched then insert (b) values (lastval());
update co_rows set c = default, b = nextval('co_next') where a = 1 returning *;
-- A row of a query or of several VALUES is complete before its defaults are computed.
insert into co_rows (b) select lastval() returning *;
insert into co_rows (b) values (lastval()), (lastval()) returning *;
insert into co_rows (a, b) values (default, lastval()), (default, lastval()) returning *;
insert into co_rows (b) select lastval() from generate_series(1, 2) returning *;
select * from co_rows order by a;
create table co_tree (id int generated always as identity, root int check (root = id), path text generated always as (root::text) stored);
create function co_keep() returns trigger language plpgsql as 'begin return new; end';
create trigger co_keep before insert on co_tree for each row execute function co_keep();
insert into co_tree (root) values (currval(pg_get_serial_sequence('co_tree', 'id'))) returning *;
