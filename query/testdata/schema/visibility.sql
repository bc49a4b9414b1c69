-- The information schema shows a role the objects on which it has a privilege.
create role i_owner;
create role i_reader;
create role i_writer;
create role i_member in role i_writer;
create role i_apart noinherit in role i_owner;
create role i_all in role pg_read_all_data;
create schema i_app authorization i_owner;
create schema i_closed;
grant usage on schema i_app to i_reader, i_writer;
set role i_owner;
create table i_app.a (id serial primary key, secret text check (secret <> ''), twice int generated always as (id * 2) stored);
create table i_app.b (id int primary key, a int references i_app.a);
create table i_app.open (n int);
create view i_app.v as select id from i_app.a;
create function i_app.fire() returns trigger language plpgsql as 'begin return new; end';
create function i_app.f(n int default 1) returns int language sql security definer as 'select n';
create trigger g before insert on i_app.b for each row when (new.id > 0) execute function i_app.fire();
revoke execute on function i_app.f from public;
grant execute on function i_app.f to i_reader;
grant select (id) on i_app.a to i_reader;
grant select on i_app.b, i_app.v to i_reader;
grant update (a) on i_app.b to i_writer;
grant delete on i_app.a to i_writer;
grant usage on i_app.a_id_seq to i_writer;
grant select on i_app.open to public;
reset role;
grant usage on schema public to public;
create view seen as
	select concat_ws(' ', 'tables', table_name, table_type) from information_schema.tables where table_schema = 'i_app' or table_name in ('pg_class', 'pg_authid') union all
	select concat_ws(' ', 'columns', table_name, column_name) from information_schema.columns where table_schema = 'i_app' union all
	select concat_ws(' ', 'views', table_name, view_definition is null) from information_schema.views where table_schema = 'i_app' union all
	select concat_ws(' ', 'schemata', schema_name) from information_schema.schemata where schema_name like 'i\_%' or schema_name = 'pg_catalog' union all
	select concat_ws(' ', 'sequences', sequence_name) from information_schema.sequences where sequence_schema = 'i_app' union all
	select concat_ws(' ', 'routines', routine_name, routine_definition, security_type) from information_schema.routines where routine_schema = 'i_app' union all
	select concat_ws(' ', 'parameters', parameter_name, parameter_default) from information_schema.parameters where specific_schema = 'i_app' union all
	select concat_ws(' ', 'triggers', trigger_name, action_condition is null) from information_schema.triggers where trigger_schema = 'i_app' union all
	select concat_ws(' ', 'table_constraints', table_name, constraint_type) from information_schema.table_constraints where table_schema = 'i_app' union all
	select concat_ws(' ', 'key_column_usage', constraint_name, column_name) from information_schema.key_column_usage where table_schema = 'i_app' union all
	select concat_ws(' ', 'constraint_column_usage', constraint_name, column_name) from information_schema.constraint_column_usage where table_schema = 'i_app' union all
	select concat_ws(' ', 'check_constraints', constraint_name like '%null') from information_schema.check_constraints where constraint_schema = 'i_app' union all
	select concat_ws(' ', 'referential_constraints', constraint_name) from information_schema.referential_constraints where constraint_schema = 'i_app' union all
	select concat_ws(' ', 'column_column_usage', column_name) from information_schema.column_column_usage where table_schema = 'i_app' union all
	select concat_ws(' ', 'table_privileges', grantee, table_name, privilege_type) from information_schema.table_privileges where table_schema = 'i_app' union all
	select concat_ws(' ', 'role_table_grants', grantee, table_name, privilege_type) from information_schema.role_table_grants where table_schema = 'i_app' union all
	select concat_ws(' ', 'column_privileges', grantee, column_name, privilege_type) from information_schema.column_privileges where table_schema = 'i_app' union all
	select concat_ws(' ', 'role_column_grants', grantee, column_name, privilege_type) from information_schema.role_column_grants where table_schema = 'i_app' union all
	select concat_ws(' ', 'routine_privileges', grantor, grantee, routine_name, is_grantable) from information_schema.routine_privileges where routine_schema = 'i_app' union all
	select concat_ws(' ', 'role_routine_grants', grantee, routine_name) from information_schema.role_routine_grants where routine_schema = 'i_app' union all
	select concat_ws(' ', 'enabled_roles', role_name) from information_schema.enabled_roles union all
	select concat_ws(' ', 'applicable_roles', grantee, role_name) from information_schema.applicable_roles;
grant select on seen to public;
set role i_owner;
select * from seen;
set role i_reader;
select * from seen;
set role i_writer;
select * from seen;
set role i_member;
select * from seen;
set role i_apart;
select * from seen;
set role i_all;
select * from seen;
select has_table_privilege('i_app.a', 'select'), has_table_privilege('i_app.a', 'update'), has_table_privilege('i_reader', 'pg_authid', 'select');
reset role;
drop view seen;
drop schema i_app, i_closed cascade;
drop role i_owner, i_reader, i_writer, i_member, i_apart, i_all;
