-- A default that reads the session does not concern the other parts of its statement.
create table sd_notes (who name default session_user, n int, twice int generated always as (2 * n) stored, check (n < 10));
insert into sd_notes (n) values (4) returning who = session_user, twice;
insert into sd_notes (n) values (10);
alter table sd_notes add place text default current_schema check (place <> ''), add check (n > 0);
alter table sd_notes alter place set default current_database(), add constraint sd_even check (n % 2 = 0);
insert into sd_notes (n) values (3);
alter table sd_notes add zone text default current_setting('timezone'), add half int generated always as (n / 2) stored, add check (zone <> '');
select n, place, half from sd_notes;
create index on sd_notes (lower(place)) where n > 0;
create table sd_copy (other text default current_role, like sd_notes including all, check (n <> 6));
insert into sd_copy (n) values (6);
create domain sd_author as text default current_user check (value <> '');
create table sd_signed (author sd_author, other sd_author default user, n int check (n > 0));
insert into sd_signed (n) values (1) returning author = other;
create table sd_wrong (a text default current_user, b text generated always as (current_user) stored);
create table sd_wrong (a text default current_user, b int check (b > $1));
