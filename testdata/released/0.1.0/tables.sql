create table kinds (id int primary key, b bool, i2 int2, i4 int4, i8 int8, n numeric(20,5), f float8, t text, v varchar(10), c char(5), y bytea, d date, ts timestamp, tz timestamptz, iv interval);
insert into kinds select i, i % 2 = 0, i, i * 1000, i * 10000000000, i * 1.00001, i / 3.0, 'text ' || i, 'v' || i, 'c' || i, 'bytes'::bytea, date '1999-12-31' + i, timestamp '2001-02-03 04:05:06.789' + i * interval '1 hour', timestamptz '2001-02-03 04:05:06+02' + i * interval '1 day', i * interval '1 month 2 days 3 seconds' from generate_series(1, 200) i;
insert into kinds (id) values (1000);
create index on kinds (t);
create unique index on kinds (i8);
create table lines (kind int, line int, amount numeric not null default 1.5, primary key (kind, line));
insert into lines select i % 200 + 1, i, i / 4.0 from generate_series(1, 1000) i;
alter table lines add column note text default 'none';
insert into lines values (1, 5000, 7, 'noted');
delete from kinds where id % 7 = 0;
update kinds set t = 'changed ' || id where id % 10 = 3;
create table gone (id int primary key);
drop table gone;
analyze
