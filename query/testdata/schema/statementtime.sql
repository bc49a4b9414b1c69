-- statement_timestamp() is the time of the client's message, in all statements that it leads to.
create table change (id int primary key, at timestamptz default statement_timestamp());
create function late() returns timestamptz language plpgsql as $$ begin perform pg_sleep(0.001); return (select statement_timestamp() from change limit 1); end $$;
create function late_value() returns timestamptz language plpgsql as $$ begin perform pg_sleep(0.001); return statement_timestamp(); end $$;
create function late_sql() returns timestamptz language sql as 'select pg_sleep(0.001); select statement_timestamp()';
create function late_dynamic(out at timestamptz) language plpgsql as $$ begin perform pg_sleep(0.001); execute 'select statement_timestamp()' into at; end $$;
insert into change (id) values (0);
select late() = statement_timestamp(), late_value() = now(), late_sql() = now(), late_dynamic() = now();
create function stamp() returns trigger language plpgsql as $$ begin perform pg_sleep(0.001); insert into change (id) values (new.id); return new; end $$;
create table item (id int primary key);
create trigger stamp after insert on item for each row execute function stamp();
begin;
select pg_sleep(0.001);
insert into item select generate_series(1, 3);
select count(distinct at), min(at) > now(), max(at) < statement_timestamp() from change where id > 0;
with added as (insert into change (id, at) values (4, late()) returning at) select at = statement_timestamp() from added;
do $$ begin for i in 11..13 loop perform pg_sleep(0.001); insert into change (id) values (i); end loop; end $$;
select count(distinct at) from change where id > 10;
commit;
-- A commit in a procedure moves now(), but not the time of the message.
create table seen (message timestamptz, began timestamptz);
create procedure twice() language plpgsql as $$ begin for i in 1..2 loop insert into seen values (statement_timestamp(), now()); perform pg_sleep(0.001); commit; end loop; end $$;
call twice();
select count(distinct message), count(distinct began), min(began) = min(message) from seen;
prepare same (timestamptz) as select $1 = statement_timestamp(), now() = late();
execute same (late_value());
create table copied as select late() = statement_timestamp() as same;
select * from copied;
