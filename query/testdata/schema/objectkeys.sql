-- Keys of JSON objects are spelled as JSON values, in the zone of the session.
create table moments (plain timestamp, at timestamptz, day date, flag bool);
insert into moments values ('2020-01-02 03:04:05', '2020-01-02 03:04:05+00', '2020-01-02', true);
select json_build_object(plain, 1, at, 2, day, 3, flag, 4)::text, jsonb_build_object(plain, 1, at, 2, day, 3, flag, 4)::text from moments;
select json_object_agg(plain, 1)::text, jsonb_object_agg(at, 1)::text, json_object_agg(flag, 1)::text from moments;
set timezone = 'Asia/Tokyo';
select json_build_object(at, at)::text, jsonb_build_object(at, at)::text from moments;
select json_object_agg(at, 1)::text, jsonb_object_agg(at, at)::text from moments;
reset timezone;
