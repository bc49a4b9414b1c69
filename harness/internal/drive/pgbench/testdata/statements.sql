-- A comment before a statement is not sent,
  -- nor is this one.
select 1 -- but this one; is
  , ':scale', "a;b", $$;:scale$$, $tag$ $$ ; $tag$, 'it''s ;', e'\';', a::int, '12:30'::text, :unknown, :given;
/* this /* nested; */ comment ; is */ select 2;
select (1;2);
select 1 \; select 2 \; select a[1\:2];
BEGIN; select 3; END;
create or replace function f() returns int begin atomic select 1; select case when true then 1 end; end;
insert into t values (:scale, :client_id)
\set a 5
select :a as a, :a as a
  \gset
select :a, :b
\gset got_
select :got_a, :got_b \aset
select 'last one without a semicolon', :a, :b
