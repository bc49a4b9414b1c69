-- The indexes, keys and triggers of a partition are linked with those of its parent, or are its own.
create view indexes as
  select x.indexrelid::regclass::text as name, (select inhparent::regclass::text from pg_inherits where inhrelid = x.indexrelid) as parent, c.relispartition, x.indisvalid
  from pg_index x join pg_class c on c.oid = x.indexrelid where c.relnamespace = 'public'::regnamespace;
create view keys as
  select c.conrelid::regclass::text as owner, c.conname, c.conislocal, c.coninhcount, p.conname as parent, c.condeferrable
  from pg_constraint c left join pg_constraint p on p.oid = c.conparentid where c.connamespace = 'public'::regnamespace;
create view triggers as
  select g.tgrelid::regclass::text as owner, g.tgname, g.tgenabled, p.tgrelid::regclass::text as parent
  from pg_trigger g left join pg_trigger p on p.oid = g.tgparentid where not g.tgisinternal;

-- An equal index is the partition's own until it is attached.
create table p (k int not null, v int not null) partition by list (k);
create table p1 partition of p for values in (1);
create table p2 partition of p for values in (2) partition by list (v);
create table p21 partition of p2 default;
create unique index own on p1 (k, v);
create unique index top on only p (k, v);
select * from indexes order by 1;
create table refers (k int, v int, foreign key (k, v) references p (k, v));
drop index top;
insert into p values (1, 5), (1, 5);
create unique index top on only p (k, v);
create unique index second on p1 (k, v);
alter index top attach partition second;
alter index top attach partition second;
alter index top attach partition own;
drop index second;
drop index own;
create unique index middle on only p2 (k, v);
alter index top attach partition middle;
create unique index leaf on p21 (k, v);
alter index top attach partition leaf;
select * from indexes order by 1;
alter index middle attach partition leaf;
alter index leaf rename to renamed;
select * from indexes order by 1;
insert into p values (1, 5), (2, 5);
insert into p values (1, 5), (2, 5) on conflict (k, v) do nothing;
create table copied (like p1 including indexes);
create unique index later on p21 (k, v);
drop index top;
select * from indexes order by 1;
drop table copied;

-- A new index of the parent takes an equal one that is free. REINDEX keeps the links.
create unique index top on p (k, v);
create index computed on p ((v + 1));
reindex table p;
reindex index p1_expr_idx;
select * from indexes order by 1;
drop index top, computed;
select * from indexes order by 1;

-- Keys.
alter table p1 add constraint own primary key (k, v);
create unique index plain on p (k, v);
select * from keys order by 1, 2;
drop index plain;
drop index plain cascade;
alter table p1 add constraint own primary key (k, v);
alter table only p add constraint top primary key (k, v);
alter table p drop constraint top;
alter table p add constraint u1 unique (k, v), add constraint u2 unique (k, v);
select * from keys order by 1, 2;
alter table p1 drop constraint own;
alter table p21 drop constraint p21_k_v_key, add constraint mine unique (k, v);
alter table only p drop constraint u1;
select * from keys order by 1, 2;
alter table p drop constraint u2, add primary key (k, v);
alter table p detach partition p2;
alter table p drop constraint p_pkey;
select * from keys order by 1, 2;
alter table p21 drop constraint p21_pkey;
alter table p2 drop constraint p2_pkey;
alter table p attach partition p2 for values in (2);

-- Foreign keys.
create table head (id int primary key);
insert into head values (5);
alter table p1 add constraint early foreign key (v) references head;
alter table p add constraint to_head foreign key (v) references head;
alter table p21 add constraint late foreign key (v) references head;
alter table p1 drop constraint early;
alter table p21 rename constraint to_head to renamed;
alter table p alter constraint to_head deferrable;
select * from keys order by 1, 2;
alter table p drop constraint to_head;
select * from keys order by 1, 2;
insert into p values (1, 404);
insert into p values (2, 404);
delete from p where v = 404;
alter table p21 drop constraint late;

-- ENABLE TRIGGER reaches what the partitions inherit, also if the parent does not change.
create table log (entry text);
create function note() returns trigger language plpgsql as $$ begin insert into log values (tg_name || ' ' || tg_table_name); return null; end $$;
alter table p add constraint to_head foreign key (v) references head;
create trigger audit after insert on only p for each row execute function note();
create trigger own after insert on p21 for each row execute function note();
alter table p21 disable trigger all;
alter table p1 disable trigger audit;
alter table only p enable trigger all;
select * from triggers order by 1, 2;
alter table p enable trigger all;
select * from triggers order by 1, 2;
insert into p values (2, 404);
alter table p1 disable trigger audit;
alter table p enable always trigger audit;
alter table only p2 disable trigger audit;
select * from triggers order by 1, 2;
alter table p disable trigger all;
create table p3 partition of p for values in (3);
insert into p values (3, 404);
alter table p enable trigger all;

-- Triggers.
alter table p1 disable trigger audit;
alter trigger audit on p rename to own;
alter trigger audit on p rename to watch;
drop trigger watch on p1;
create or replace trigger watch after delete on p1 for each row execute function note();
create trigger own after insert on p for each row execute function note();
select * from triggers order by 1, 2;
create or replace trigger own after insert on p for each row execute function note();
alter table p detach partition p2;
select * from triggers order by 1, 2;
create trigger watch after insert on p21 for each row execute function note();
alter table p attach partition p2 for values in (2);
drop trigger watch on p;
alter table p attach partition p2 for values in (2);
drop trigger own on p;
select * from triggers order by 1, 2;
drop table p;

-- SET CONSTRAINTS follows the links, and not the names.
create schema other;
create table p (k int, head int constraint to_head references head deferrable, constraint once unique (k, head) deferrable) partition by list (k);
create table other.p1 (k int, head int constraint mine references head deferrable, constraint single unique (k, head) deferrable);
alter table p attach partition other.p1 for values in (1);
create table other.apart (head int constraint to_head references head deferrable);
create constraint trigger watch after insert on p deferrable for each row execute function note();
begin;
set constraints to_head, once, watch deferred;
insert into p values (1, 7), (1, 7);
select count(*) from log;
delete from p;
insert into p values (1, 8);
insert into head values (8);
commit;
select count(*) from log;
begin;
set constraints to_head deferred;
insert into other.apart values (404);
rollback;
begin;
set constraints all deferred;
insert into p values (1, 404);
set constraints to_head immediate;
rollback;
begin;
set constraints to_head deferred;
alter table p rename constraint to_head to renamed;
alter table other.p1 rename constraint mine to yours;
insert into p values (1, 9);
rollback;
drop schema other cascade;
drop table p;

-- A foreign key of a partitioned table to itself.
create table p (k int, v int, up int, primary key (k, v), constraint up foreign key (k, up) references p) partition by list (k);
create table p1 partition of p for values in (1);
create table p2 partition of p for values in (2);
insert into p values (1, 1, 1), (2, 1, null), (2, 2, 1);
alter table p alter v type int using v + 10;
alter table p alter v type text, alter up type text;
alter table p drop constraint p_pkey;
alter table p drop constraint up, drop constraint p_pkey;
select * from keys order by 1, 2;
select * from p order by 1, 2;
drop view indexes, keys, triggers;
drop table p, head, log;
drop function note;
