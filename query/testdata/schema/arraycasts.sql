-- The cast of an array is the cast of each element.
create table casts (id int primary key, small smallint[], whole int[], big bigint[], amounts numeric[], codes char(4)[], days char(12)[], words text[], relations regclass[], types regtype[], ids oid[]);
insert into casts values (1, '{-2,NULL}', '[0:1][1:1]={{-1},{1259}}', '{-1}', '{1.5}', '{1,NULL}', '{2020-01-02}', '{pg_class,NULL}', '{pg_type}', '{int4}', '{4294967295,7}');
select small::oid[], whole::oid[], whole::oid[]::int[], ids::int[], ids::bigint[] from casts;
select big::oid[] from casts;
select amounts::oid[] from casts;
select amounts::regtype[] from casts;
select codes::bytea[], codes::json[]::text[], codes::text[], codes::varchar[], codes::name[], codes::int[], codes::oid[] from casts;
select codes::varbit[] from casts;
select relations::oid[], relations::int[], relations::bigint[], relations::text[], relations::varchar(4)[], types::oid[], types::name[] from casts;
select words::regclass[], words::text::regclass[]::oid[], '{-1}'::text::oid[] from casts;
select relations::date[] from casts;
select (select array_agg(oid) from pg_roles where rolname = current_user)::regrole[]::text[] = array[current_user::text];
-- The session's settings apply to the elements.
set timezone = 'Asia/Tokyo';
set datestyle = 'German';
select days::timestamptz[]::text, days::date[]::name[] from casts;
reset datestyle;
reset timezone;
-- In conditions, assignments and definitions.
select id from casts where small::oid[] = '{4294967294,NULL}';
update casts set ids = small, relations = words returning ids, relations;
create index on casts ((whole::oid[]));
alter table casts add unsigned oid[] generated always as (small::oid[]) stored;
insert into casts (id, small, whole) values (2, '{-3}', '{-4}') returning unsigned;
select id from casts where whole::oid[] = '{4294967292}';
drop table casts;
