-- What a function may change in its session and its transaction.
create table t (n int);
insert into t values (1);
create function run(command text) returns bigint language plpgsql as $$ begin execute command; return (select count(*) from t); end $$;
select run('set transaction read only');
select run('set transaction read only'), run('insert into t values (2)');
select run('insert into t values (2)'), run('set transaction read only');
select run('set transaction isolation level repeatable read');
select run('set transaction isolation level ' || current_setting('transaction_isolation'));
select run('set transaction deferrable');
create procedure restrict_and_count(inout total bigint) language plpgsql as $$ begin set transaction read only; select count(*) into total from t; end $$;
call restrict_and_count(0);
create table copied as select run('set transaction read write') total;
select * from copied;
insert into t values (3);
-- A definer's function cannot change the role, however it asks.
create function as_owner(command text) returns bigint language sql security definer as $$ select run(command) $$;
select as_owner('reset role');
select as_owner('set role none');
select as_owner('set local role pg_monitor');
select as_owner('set role to default');
select as_owner('reset session authorization');
select as_owner('set session authorization default');
select as_owner('do $$ begin reset role; end $$');
select as_owner('reset all');
select run('reset role');
-- ROLLBACK TO gives a cursor its row back.
create table keyed (id int primary key);
insert into keyed values (1), (2);
begin;
declare c cursor for select id from keyed order by id for update;
fetch c;
savepoint a;
delete from keyed where current of c;
rollback to a;
delete from keyed where current of c returning id;
commit;
