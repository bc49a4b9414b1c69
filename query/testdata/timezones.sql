-- AT TIME ZONE with the name of a zone.
create table t (id int primary key, a timestamp, b timestamptz);
insert into t values (1, '2024-01-15 12:00', '2024-01-15 12:00+00'), (2, '2024-07-15 12:00', '2024-07-15 12:00+00'), (3, null, null), (4, '2024-03-31 02:30', '2024-03-31 01:00+00'), (5, '2024-10-27 02:30', '2024-10-27 01:00+00'), (6, '1890-01-01', '1890-01-01 00:00+00'), (7, '2090-07-01', '2090-07-01 00:00+00');
select id, a at time zone 'Europe/Berlin', b at time zone 'Europe/Berlin' from t order by id;
select id, a at time zone 'america/new_york', b at time zone 'AMERICA/New_York' from t order by id;
select id, a at time zone 'UTC', b at time zone 'utc', a at time zone 'GMT', b at time zone 'Z' from t where id < 3 order by id;
select id, a at time zone 'Asia/Kolkata', timezone('Australia/Lord_Howe', b) from t order by id;
select b at time zone 'EST', b at time zone 'PDT', b at time zone 'CET', b at time zone 'cest', b at time zone 'MSK' from t where id = 2;
select b at time zone '+02', b at time zone '-03:30', b at time zone 'UTC+3', b at time zone '<+03>-3' from t where id = 2;
select b at time zone interval '2 hours', a at time zone interval '-01:30' from t where id = 2;
select b at time zone 'EST5EDT', a at time zone 'America/Argentina/Buenos_Aires' from t where id = 2;
select b at time zone null from t where id = 2;
select b at time zone 'Nowhere/Land' from t where id = 2;
select '2024-07-15 12:00' at time zone 'Europe/Berlin';
select date '2024-07-15' at time zone 'Europe/Berlin';
select date_trunc('day', b at time zone 'Asia/Tokyo') at time zone 'Asia/Tokyo' from t where id = 1;
select count(*) from t where (b at time zone 'Asia/Tokyo')::date = '2024-07-15';
select 'infinity'::timestamp at time zone interval '1 hour', '-infinity'::timestamptz at time zone interval '-1 hour';
