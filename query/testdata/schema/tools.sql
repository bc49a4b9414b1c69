-- What psql, pgAdmin, DBeaver, Grafana, Metabase and postgres_exporter need of the catalog.
create role tool_reader;
create role "tool, ""odd"" = one";
create schema depot;
create domain weight as int constraint heavy check (value > 0);
create table ships (id serial primary key, name varchar(20) constraint named check (name <> ''), tons int default 1);
create table depot.crates (ship int constraint aboard references ships, w weight);
create index ships_name on ships (lower(name), (tons + 1)) where tons > 2 and id > 0;
create index ships_tons on ships (tons);
create view large as select ships.id from ships;
create function stamp() returns trigger language plpgsql as $$ begin return new; end $$;
create function half(n numeric, varchar) returns numeric language sql immutable strict as 'select n / 2';
create function depot."odd(,"(int) returns int language sql as 'select 1';
create trigger b_stamped before insert or update on ships for each row when (new.name <> 'x') execute function stamp();
create trigger a_stamped before update on ships for each row execute function stamp();
-- Signatures.
select 'half(numeric(10,2), varchar(10))'::regprocedure, ' half ( numeric , character varying ) '::regprocedure, 'stamp()'::regprocedure;
select 'depot."odd(,"(int)'::regprocedure, 'depot."odd(,"(int)'::regprocedure::oid::regproc, to_regprocedure('half(varchar(10))');
select 'half(numeric,)'::regprocedure;
select 'half(numeric(10,2)'::regprocedure;
select 'stamp() x'::regprocedure;
select 'stamp'::regprocedure;
select proname, pg_function_is_visible(oid), oidvectortypes(proargtypes) from pg_proc where proname in ('half', 'odd(,', 'stamp');
select pg_get_functiondef('half'::regproc);
select format_type('timestamp'::regtype, null), format_type('time'::regtype, null), format_type('timestamp'::regtype, 0);
-- Definitions.
select pg_get_triggerdef(oid), pg_get_triggerdef(oid, true), tgqual is null from pg_trigger where tgname like '%stamped';
select pg_get_expr(indpred, indrelid, true), pg_get_expr(indexprs, indrelid, true) from pg_index where indexrelid = 'ships_name'::regclass;
select pg_get_ruledef(oid), pg_get_ruledef(oid, true), bpchar(ev_type) = '1'::bpchar from pg_rewrite where ev_class = 'large'::regclass;
select relnatts from pg_class where oid = 'depot.crates'::regclass;
select routine_schema, routine_name, data_type, type_udt_name, routine_body, routine_definition, external_language, is_deterministic, is_null_call, routine_catalog = current_database() from information_schema.routines where routine_name in ('half', 'stamp');
select ordinal_position, parameter_mode, parameter_name, p.data_type, p.udt_name from information_schema.parameters p join information_schema.routines using (specific_name) where routine_name = 'half';
select trigger_name, event_manipulation, event_object_table, action_order, action_condition, action_statement, action_orientation, action_timing from information_schema.triggers;
-- Comments, which tools join by the OID alone.
comment on function half(numeric, varchar) is 'halves';
comment on function half(int) is 'none';
comment on trigger a_stamped on ships is 'first';
comment on trigger none on ships is 'none';
comment on constraint named on ships is 'not empty';
comment on constraint aboard on depot.crates is 'its ship';
comment on index ships_name is 'by name';
comment on role tool_reader is 'reads';
comment on database none is 'none';
create or replace function half(n numeric, varchar) returns numeric language sql immutable strict as 'select n * 0.5';
create or replace trigger a_stamped before update on ships for each row execute function stamp();
select obj_description('half'::regproc, 'pg_proc'), obj_description('half'::regproc, 'pg_class');
select tgname, description from pg_trigger t left join pg_description on objoid = t.oid where tgname like '%stamped';
select conname, description from pg_constraint c left join pg_description on objoid = c.oid where conname in ('named', 'aboard', 'ships_pkey');
select relname, description from pg_class c left join pg_description on objoid = c.oid where relname like 'ships%';
select shobj_description(oid, 'pg_authid'), shobj_description(oid, 'pg_database'), description from pg_roles r join pg_shdescription on objoid = r.oid where rolname = 'tool_reader';
-- Dependencies.
select distinct pg_describe_object(classid, objid, objsubid), pg_describe_object(refclassid, refobjid, refobjsubid), deptype from pg_depend
	where refobjid in ('ships'::regclass, 'ships_pkey'::regclass, 'depot.crates'::regclass, 'depot'::regnamespace, 'weight'::regtype)
	and classid not in ('pg_type'::regclass, 'pg_trigger'::regclass, 'pg_rewrite'::regclass) and pg_describe_object(classid, objid, objsubid) not like '%pg_toast%';
select pg_describe_object(refclassid, refobjid, 0), deptype from pg_depend where objid in ('ships_pkey'::regclass, 'stamp'::regproc);
select pg_describe_object(tableoid, oid, 0) from pg_trigger where tgname = 'a_stamped' union all select pg_describe_object(tableoid, oid, 0) from pg_rewrite where ev_class = 'large'::regclass;
select pg_describe_object(classid, objid, 0) from pg_depend d join pg_extension e on e.oid = refobjid where extname = 'plpgsql' and deptype = 'e';
select pg_describe_object('pg_class'::regclass, 1, 0);
-- Privileges.
grant select, update on ships to tool_reader;
grant insert on ships to "tool, ""odd"" = one" with grant option;
grant delete on ships to public;
select grantee::regrole, privilege_type, is_grantable, grantor = relowner from pg_class, aclexplode(relacl) where relname = 'ships' and grantee <> relowner;
select (d).privilege_type, (d).is_grantable from (select aclexplode(relacl) as d from pg_class where relname = 'ships') a where (d).grantee = 'tool_reader'::regrole;
select count(*) from (select (aclexplode(relacl)).grantee from pg_class where relname in ('ships', 'large')) a;
select (aclexplode(relacl)).nothing from pg_class;
select aclexplode(array[1]);
select aclexplode('{nonsense}');
select aclexplode('{tool_none=r/tool_reader}');
select x, n from pg_index, information_schema._pg_expandarray(indkey) where indexrelid = 'ships_tons'::regclass;
-- Estimates.
select relname, reltuples from pg_class where relname in ('ships', 'large', 'ships_id_seq');
insert into ships (name) select 'n' from generate_series(1, 7);
analyze ships;
select relname, reltuples from pg_class where relname in ('ships', 'ships_pkey', 'crates');
select relname from pg_stat_user_tables where relname in ('ships', 'large');
-- Names.
select parse_ident('Depot . "Cra""tes"'), parse_ident('Äb$1'), parse_ident('a.b(int)', false);
select parse_ident('a.b(int)');
select parse_ident('a.', false);
select parse_ident('""');
select parse_ident('1a');
-- The server.
select name, setting from pg_show_all_settings() where name in ('bytea_output', 'in_hot_standby', 'max_prepared_transactions', 'track_activity_query_size');
select pg_available_extensions.name, default_version from pg_available_extensions() where name = 'plpgsql';
select version, installed from pg_available_extension_versions where name = 'plpgsql';
select lanname, lanplcallfoid::regprocedure, obj_description(oid, 'pg_language') from pg_language where lanplcallfoid <> 0;
select name, abbrev, utc_offset, is_dst from pg_timezone_names where name in ('Asia/Kolkata', 'UTC');
select pg_char_to_encoding('utf-8'), pg_char_to_encoding('none'), pg_postmaster_start_time() <= now(), pg_blocking_pids(1);
select pg_wal_lsn_diff('1/A', pg_lsn('0/FF')), '0/1'::pg_lsn - '1/0', pg_last_wal_receive_lsn() - '0/0', pg_last_xact_replay_timestamp();
select pg_lsn('1');
select stats_reset <= now() from pg_stat_bgwriter;
select confl_lock from pg_stat_database_conflicts where datname = current_database();
select * from pg_partition_tree('ships');
select casttarget::regtype, castcontext from pg_cast where castsource = 'date'::regtype or castsource = 'int4'::regtype and casttarget::regtype::text in ('smallint', 'bigint', 'boolean');
select opcname, opfname from pg_opclass c join pg_opfamily f on f.oid = opcfamily where opcmethod = 403 and opcname in ('float4_ops', 'date_ops', 'uuid_ops');
select cfgname, t.*, mapdict::regdictionary from pg_ts_config c join pg_ts_config_map on mapcfg = c.oid join ts_token_type('default') t on tokid = maptokentype where cfgname in ('english', 'simple');
select dictname, tmplname, dictinitoption from pg_ts_dict d join pg_ts_template t on t.oid = dicttemplate where d.oid = 'english_stem'::regdictionary;
drop view large;
drop schema depot cascade;
drop table ships;
drop function stamp, half;
drop domain weight;
drop role tool_reader, "tool, ""odd"" = one";
