-- The release answered these statements wrongly. Each query must return true. The script changes nothing.
begin
set role guest
set search_path = guests, pg_catalog, public
select string_agg(body, ',' order by id) operator(pg_catalog.=) 'mine,shared' from notes
select key_of('Boss') operator(pg_catalog.=) 'boss'
select not is_same('a', 'b')
fails: select guests.quietly(404)
rollback

begin
alter table shares drop obsolete
set role guest
select string_agg(body, ',' order by id) = 'mine,shared' from notes
rollback

begin
alter table notes add who text default 'Boss'
select note_count('Guest') = 1
rollback
