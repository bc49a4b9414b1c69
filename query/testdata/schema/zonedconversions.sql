-- Conversions that do not stand in the statement also use the session's time zone, and infinity stays infinite.
set timezone = 'Asia/Tokyo';

-- Arrays of times.
create table zc_alarm (id int, at timetz, plain time[], zoned timetz[], moments timestamptz[], locals timestamp[], span tstzrange);
insert into zc_alarm values (1, '07:00+09', '{07:00,08:00}', '{07:00}', '{2030-01-01}', '{2030-01-01}', '[2030-01-01,)');
select plain::timetz[], moments::timetz[], at = any (plain), at = any (array['07:00', '08:00']::time[]), at < all (plain) from zc_alarm;
select zoned || plain, coalesce(plain, zoned), to_json(array[span])::text from zc_alarm;
update zc_alarm set zoned = plain returning zoned;
alter table zc_alarm alter plain type timetz[];
select plain from zc_alarm;
create table zc_checked (at timetz, allowed time[], check (at = any (allowed)));
insert into zc_checked values ('07:00+09', '{07:00}');
insert into zc_checked values ('07:00+00', '{07:00}');
create function zc_same(timestamptz, timestamptz) returns boolean language sql immutable as 'select $1 = $2';
create operator === (leftarg = timestamptz, rightarg = timestamptz, function = zc_same);
select moments[1] === any (locals), locals[1] === any (moments) from zc_alarm;

-- The initial value and the functions of an aggregate.
create function zc_later(timestamptz, timestamptz) returns timestamptz language sql as 'select greatest($1, $2)';
create function zc_later(timetz, timetz) returns timetz language sql as 'select greatest($1, $2)';
create function zc_later(date, date) returns date language sql as 'select greatest($1, $2)';
create aggregate zc_latest(timestamptz) (sfunc = zc_later, stype = timestamptz, initcond = '2030-01-01 00:00');
create aggregate zc_latest_time(timetz) (sfunc = zc_later, stype = timetz, initcond = '07:00');
create aggregate zc_latest_day(date) (sfunc = zc_later, stype = date, initcond = '01/02/2030');
create aggregate zc_list(timestamptz) (sfunc = array_append, stype = timestamptz[], initcond = '{2030-01-01}');
create aggregate zc_day(timestamptz) (sfunc = zc_later, stype = timestamptz, finalfunc = date);
create aggregate zc_time(timestamptz) (sfunc = zc_later, stype = timestamptz, finalfunc = timetz);
select zc_latest(null)::text, zc_latest_time(null), zc_list(moments[1])::text, zc_day(moments[1]), zc_time(moments[1]) from zc_alarm;
select (zc_latest(null) over ())::text, (select zc_latest(null)::text from zc_checked where id = 0) from zc_alarm;
set timezone = 'America/New_York';
set datestyle = 'ISO, DMY';
select zc_latest(null)::text, zc_latest_day(null);
reset datestyle;
set timezone = 'Asia/Tokyo';

-- RAISE.
create function zc_raised(anyelement) returns text language plpgsql as $$
  begin raise exception '%', $1; exception when others then return sqlerrm; end $$;
select zc_raised(span), zc_raised(tstzmultirange(span)), zc_raised(moments) from zc_alarm;

create role zc_guest valid until '2030-01-01';
select rolvaliduntil::text from pg_roles where rolname = 'zc_guest';
drop role zc_guest;

-- A foreign key looks in the partition that has the key as the two types compare.
create table zc_shift (begins timestamptz primary key) partition by range (begins);
create table zc_shift_30 partition of zc_shift for values from ('2030-01-01') to ('2031-01-01');
create table zc_shift_31 partition of zc_shift for values from ('2031-01-01') to ('2032-01-01');
create table zc_duty (begins timestamp references zc_shift on delete cascade, day date references zc_shift deferrable);
insert into zc_shift values ('2030-12-31 22:00'), ('2031-01-01');
insert into zc_duty values ('2030-12-31 22:00', '2031-01-01'), ('2031-01-01', null);
insert into zc_duty values ('2030-12-31 23:00', null);
insert into zc_duty values ('2040-01-01', null);
create table zc_later_duty as select begins from zc_duty;
alter table zc_later_duty add foreign key (begins) references zc_shift;
delete from zc_shift where begins = '2030-12-31 22:00';
create table zc_day (day timestamp primary key) partition by hash (day);
create table zc_day_0 partition of zc_day for values with (modulus 3, remainder 0);
create table zc_day_1 partition of zc_day for values with (modulus 3, remainder 1);
create table zc_day_2 partition of zc_day for values with (modulus 3, remainder 2);
insert into zc_day select generate_series(timestamp '2030-01-01', '2030-01-09', '1 day');
create table zc_visit (at timestamptz references zc_day);
insert into zc_visit select day from zc_day;
select count(*) from zc_visit;
create table zc_code (code char(4) primary key) partition by list (code);
create table zc_code_a partition of zc_code for values in ('a');
create table zc_code_rest partition of zc_code default;
insert into zc_code values ('a');
create table zc_coded (code text references zc_code);
insert into zc_coded values ('a  ');
insert into zc_coded values ('b ');

-- Infinity.
create table zc_contract (id int, ends date, at timestamptz);
insert into zc_contract values (1, '2030-05-06', '2030-05-06 10:30'), (2, 'infinity', 'infinity'), (3, '-infinity', '-infinity');
select date_trunc('hour', at)::text, date_trunc('second', at)::text from zc_contract order by id;
select id, ends < 'infinity'::timestamptz, ends >= '-infinity'::timestamptz from zc_contract order by id;
set timezone = 'UTC';
select id, ends < 'infinity'::timestamp, ends >= 'infinity'::timestamp, ends < '-infinity'::timestamp, '-infinity'::timestamptz <= ends from zc_contract order by id;
select id, ends < '2030-05-06'::timestamp, ends < '2030-05-06 00:00:00.000001'::timestamp, ends < '4714-11-24 BC'::timestamp from zc_contract order by id;
create index on zc_contract (ends);
prepare zc_before (timestamp) as select id from zc_contract where ends < $1 order by id;
execute zc_before ('infinity');
execute zc_before ('-infinity');
delete from zc_contract where ends < 'infinity'::timestamp;
select id from zc_contract;
reset timezone;
