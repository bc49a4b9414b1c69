-- A function can have the name of one in an extension that was not created.
create function hmac(a varchar, b varchar, c varchar) returns text immutable language sql as 'select a || b || c';
create function uuid_generate_v4() returns int language plpgsql as 'begin return 4; end';
create function gen_salt(text) returns setof text language sql as 'values ($1), ($1)';
select hmac('a', 'b', 'md5'), public.hmac('a', 'b', 'md5'), uuid_generate_v4(), gen_salt('bf');
select * from gen_salt('bf'), uuid_generate_v4();
create function hn_signed(t text) returns text immutable language sql as $$ select hmac(t, '-', 'md5') $$;
create table hn_rows (id int default uuid_generate_v4(), t text check (hmac(t, '', 'md5') <> 'xmd5'), g text generated always as (hn_signed(t)) stored);
insert into hn_rows (t) values ('a') returning *;
insert into hn_rows (t) values ('x');
create view hn_view as select hmac(t, t, 'sha1') from hn_rows;
select * from hn_view;
select column_default from information_schema.columns where table_name = 'hn_rows' and column_name = 'id';
-- A function of pg_catalog comes first.
create function md5(text) returns text language sql as 'select $1';
select md5('a'), public.md5('a');
-- Built-in objects are in no other schema.
select absent.upper('a');
select public.upper('a');
select information_schema.upper('a');
select absent.crypt('a', 'b');
select absent.count(*) from hn_rows;
select public.row_number() over ();
select absent.unnest(array[1]);
select * from absent.generate_series(1, 2);
select * from public.pg_get_keywords();
select 1::absent.int4;
select '{}'::public.text[];
select 1 operator(absent.+) 1;
select 1 operator(public.=) 1;
select 'a' collate absent."C";
create table hn_wrong (t timestamptz default absent.now());
select pg_catalog.upper('a' collate pg_catalog."C"), 1::pg_catalog.int4 operator(pg_catalog.+) 1;
-- A variable does not hide a keyword of PL/pgSQL.
create function hn_next(next int) returns setof int language plpgsql as 'begin return next next; next := next + 1; return next next; end';
select hn_next(1);
create function hn_dynamic() returns setof int language plpgsql as $$ declare query text := 'select 3'; begin return query execute query; return query (select 4); end $$;
select hn_dynamic();
create function hn_table() returns table (query text, next int) language plpgsql as $$ begin query := 'a'; next := 1; return next; return query values ('b', 2); end $$;
select * from hn_table();
create function hn_words(message text, notice int, row_count int, next int) returns text language plpgsql as $$ declare c cursor for select 5; begin open c; fetch next from c into next; perform 1; get diagnostics row_count = row_count; raise notice using message = message; return message || notice || row_count || next; end $$;
select hn_words('m', 1, 0, 0);
