-- The values of parameters select the arbiters of ON CONFLICT. PostgreSQL does so for the first five executions.
create table jobs (name text, state text, tries int, queue text);
create unique index on jobs (name) where state = 'waiting';
create unique index on jobs (name) where state = 'running' and tries > 0;
prepare enqueue as insert into jobs values ($1, $2, 1) on conflict (name) where state = $3 and tries > $4 do update set tries = jobs.tries + $5;
select parameter_types::text from pg_prepared_statements where name = 'enqueue';
insert into jobs values ('a', 'waiting', 1), ('a', 'running', 1);
execute enqueue('a', 'waiting', 'waiting', 0, 10);
execute enqueue('a', 'running', 'running', 3, 100);
execute enqueue('a', 'running', 'waiting', 0, 1);
execute enqueue('a', 'running', 'running', -1, 1);
execute enqueue('b', 'done', 'done', 0, 1);
execute enqueue('b', 'waiting', null, 0, 1);
prepare no_rows (varchar) as insert into jobs select * from jobs where false on conflict (name) where state in (lower($1)) do nothing;
execute no_rows('WAITING');
execute no_rows('DONE');
create unique index on jobs (tries, coalesce(queue, 'main'));
prepare by_expression as insert into jobs values ('c', 'done', 11) on conflict (coalesce(queue, $1), tries) do update set queue = $1;
execute by_expression('main');
execute by_expression('other');
create view all_jobs as select name as job, state as phase from jobs;
create function enqueue(wanted text) returns int language plpgsql as $$ begin insert into all_jobs values ('a', wanted) on conflict (job) where phase = wanted do nothing; return 1; end $$;
select enqueue('waiting');
select enqueue('done');
prepare in_with as with w as (insert into jobs values ('a', 'waiting', 5) on conflict (name) where state = $1 do update set tries = $2
	returning tries) select * from w;
execute in_with('waiting', 7);
insert into jobs values ('a', 'waiting', 5) on conflict (name) where state = 'waiting' and queue <> current_user do nothing;
insert into jobs values ('a', 'waiting', 5) on conflict (name) where state = (select 'waiting') do nothing;
select * from jobs;
deallocate all;

-- A cast gives its type to a parameter.
prepare number as select $1::oid::bigint;
prepare twice as select $1::oid::bigint, count(*) from pg_type where oid = $1;
prepare others as select $1::xid::text, $2::cid::text, $3::oid[]::text;
prepare named as select $1::regclass::text, $2::regtype::text, $3::regnamespace::text, count(*) from pg_class where oid = $1;
select name, parameter_types::text from pg_prepared_statements;
execute number(4294967295);
execute number('-1');
execute number(4294967296);
execute number(null);
execute twice(23);
execute others('7', '8', '{9}');
execute named('jobs', 23, 'public');
execute named('missing', 'int', 'public');
deallocate all;
