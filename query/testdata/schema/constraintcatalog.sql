-- Constraints in the system catalogs, with the definitions that pg_dump and psql show.
create table cc_p (id int primary key, u int unique, a int, b text, "Odd Name" int unique, unique (a, b));
create table cc_c (id int primary key, p int references cc_p, u int references cc_p (u) on delete cascade on update set null, a int, b text, q bigint constraint named references cc_p (id) on delete restrict on update set default, "Own Name" int references cc_p ("Odd Name") deferrable, foreign key (b, a) references cc_p (b, a) match full on delete set null (a) deferrable initially deferred);
alter table cc_c add constraint late foreign key (p) references cc_p not valid;
create table cc_k (a int check (a > 0) check (a < 10), b bigint, c text check (length(c) > 3 or c in ('a', 'b')), d date check (d > '2020-01-01'), e varchar(10) check (e like 'a%'), f numeric check (f between 1 and 2), g bool check (not g), h float8 check (h >= 0), check (a <> 5 and a <> 6), check (c = any (array['x', 'y'])), check (f is not null), check (c::text = 'b' or f > 1.5), check (coalesce(a, 1) = 1), check (true), check (a + b * 2 < 10 and (a > 1 or b > 1)), check (not (a = 1 and b = 2)), check ((a + b) * 2 > -5), check (a > b or a is null), check (e = 'x'), check (c ~ '^[a-z]+$'), check (lower(c) = c), check (c <> 'it''s' and b not in (1, 2)), check (a = 1 or b = 2 and a = 3), check (d < date '2030-01-01'), check (g), check (b not between 1 and 5), check (c || e > 'a'), check (char_length(e) = 3), check (a - b - 1 > a - (b - 1)), check (f > a), check (h < 5));
alter table cc_k add constraint late check (a > 4) not valid;
select conname, contype, conkey, confkey, conrelid::regclass, confrelid::regclass, confupdtype, confdeltype, confmatchtype, condeferrable, condeferred, convalidated, connoinherit, confdelsetcols, conislocal from pg_constraint where conrelid in ('cc_c'::regclass, 'cc_p'::regclass) order by conname;
select relname, relchecks, relhastriggers from pg_class where relname in ('cc_c', 'cc_p', 'cc_k') order by 1;
select tablename, hastriggers from pg_tables where tablename in ('cc_c', 'cc_p', 'cc_k') order by 1;
select c.conname, x.relname from pg_constraint c join pg_class x on x.oid = c.conindid where c.conrelid in ('cc_c'::regclass, 'cc_p'::regclass) order by 1;
select conname, pg_get_constraintdef(oid) from pg_constraint where conrelid in ('cc_c'::regclass, 'cc_p'::regclass) order by conname;
select conname, conkey, pg_get_constraintdef(oid) from pg_constraint where conrelid = 'cc_k'::regclass order by conname;
select conname, pg_get_constraintdef(oid, true) from pg_constraint where conrelid = 'cc_k'::regclass order by conname;
select constraint_name, table_name, constraint_type, is_deferrable, initially_deferred, enforced from information_schema.table_constraints where table_name like 'cc%' and constraint_name not like '%not_null' order by 1, 2;
select constraint_name, table_name, column_name, ordinal_position, position_in_unique_constraint from information_schema.key_column_usage where table_name like 'cc%' order by 1, 4;
select constraint_name, unique_constraint_name, match_option, update_rule, delete_rule from information_schema.referential_constraints where constraint_name like 'cc%' or constraint_name in ('named', 'late') order by 1;
select constraint_name, table_name, column_name from information_schema.constraint_column_usage where table_name like 'cc%' order by 1, 2, 3;
select constraint_name, check_clause from information_schema.check_constraints where constraint_name like 'cc_k_a%' order by 1;
-- The queries of psql's \d.
select r.conname, pg_catalog.pg_get_constraintdef(r.oid, true) from pg_catalog.pg_constraint r where r.conrelid = 'cc_k'::regclass and r.contype = 'c' and r.conname < 'cc_k_a_check3' order by 1;
select true as sametable, conname, pg_catalog.pg_get_constraintdef(r.oid, true) as condef, conrelid::pg_catalog.regclass as ontable from pg_catalog.pg_constraint r where r.conrelid = 'cc_c'::regclass and r.contype = 'f' and conparentid = 0 order by conname;
select conname, conrelid::pg_catalog.regclass as ontable, pg_catalog.pg_get_constraintdef(oid, true) as condef from pg_catalog.pg_constraint c where confrelid = 'cc_p'::regclass and contype = 'f' and conparentid = 0 order by conname;
drop table cc_c, cc_p, cc_k;
-- The queries of pg_dump.
create table public.cc_p (id integer not null);
create table public.cc_c (id integer not null, p integer, constraint cc_c_id_check check ((id > 0)));
insert into cc_p values (1);
alter table only public.cc_p add constraint cc_p_pkey primary key (id);
alter table only public.cc_c add constraint cc_c_pkey primary key (id);
alter table only public.cc_c add constraint cc_c_p_fkey foreign key (p) references public.cc_p(id) on delete cascade;
insert into cc_c values (1, 2);
insert into cc_c values (0, 1);
insert into cc_c values (1, 1);
drop table cc_c, cc_p;
