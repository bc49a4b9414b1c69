-- The order of day, month and year in dates.
create table t (i int primary key, d date);
insert into t values (1, '02/03/2024');
set datestyle = 'ISO, DMY';
show datestyle;
insert into t values (2, '02/03/2024'), (3, '13/02/24');
select i, d, d = '02/03/2024', d = '2024-02-03' from t order by i;
select '02-03-2024 04:05'::timestamp, '3 Feb 2024'::date, ('02/' || '03/2024')::date;
set datestyle = iso;
show datestyle;
set datestyle = ymd;
select '24/02/03'::date, '24 Feb 3'::date;
select '02/03/2024'::date;
-- A cached plan has the order of its session.
select '01/02/03'::date, ('01/02/0' || i)::date from t where i = 3;
set datestyle = dmy;
select '01/02/03'::date, ('01/02/0' || i)::date from t where i = 3;
reset datestyle;
select '02/03/2024'::date;
select '13/02/2024'::date;
drop table t;
