-- Extensions that programs create before their tables.
create extension if not exists "plpgsql";
create extension if not exists postgis_none;
drop extension if exists nothing;
drop extension nothing;
select extname from pg_extension;
select count(*) from pg_statio_all_tables where relname = 'no such table';
-- The queries of pg_dump, and the statements in its dumps.
select set_config(name, 'x', false) from pg_settings where name = 'no such setting';
select set_config(name, '500', false) from pg_settings where name = 'statement_timeout';
show statement_timeout;
set statement_timeout = 0;
select array_to_string(array(select option_name || option_value from pg_options_to_table(null) order by option_name), ',');
create table owned (id serial);
alter table owned_id_seq owner to current_user;
alter sequence owned_id_seq owner to current_user;
alter table owned owner to current_user;
drop table owned;
