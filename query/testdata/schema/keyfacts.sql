-- What keys and NOT NULL say about the rows of a query, and what they do not.

-- The key of a parent is not unique in its family.
create table kf_sale (id int primary key, amount int, note text, doc json);
create table kf_old_sale (reason text) inherits (kf_sale);
create table kf_older_sale () inherits (kf_old_sale);
insert into kf_sale values (1, null, 'new', '{}'), (2, 7, null, '[2]');
insert into kf_old_sale values (1, 30, 'old', '[]', 'late'), (3, 1, 'old', null, null);
insert into kf_older_sale values (1, 40, 'older', '1', null);
select id, count(*), sum(amount) from kf_sale group by id order by 1;
select id from kf_sale group by id having count(*) > 1;
select id, count(*) from only kf_sale group by id order by 1;
select id, count(*), count(distinct note) from kf_sale group by id order by 1;
select count(*) from (select id, amount, note from kf_sale group by id) s;
select count(*) from (select id from kf_sale group by id, amount) s;
select id, count(*) from kf_sale group by rollup (id) order by 1;
select id, note, doc::text, count(*) over () from kf_sale where id > 1 group by id order by note;
select distinct id from kf_sale order by 1;
select count(*) from (values (1)) v (id) left join kf_sale using (id);
select (select amount from kf_sale where id = 1);
select id, reason from kf_old_sale group by id;
create view kf_totals as select id, note, count(*) as sales from kf_sale group by id;
select id, sales from kf_totals order by 1;
select sales from kf_totals where id = 1;
-- The other columns of a group are those of one row.
select exists (select from kf_sale r where (r.id, r.amount, r.note) is not distinct from (g.id, g.amount, g.note))
  from (select id, amount, note, count(*) from kf_sale group by id) g;
select exists (select from kf_sale r where (r.id, r.amount, r.note) is not distinct from (g.id, g.amount, g.note))
  from (select id, amount, note, string_agg(note, ',') from kf_sale group by id) g where string_agg is not null;
-- A table becomes a parent, and is one no more.
create table kf_tag (id int primary key, label text);
create table kf_more_tag (id int not null, label text);
insert into kf_tag values (1, 'a');
insert into kf_more_tag values (1, 'b');
create view kf_tag_counts as select id, label, count(*) as n from kf_tag group by id;
select id, n from kf_tag_counts;
alter table kf_more_tag inherit kf_tag;
select id, n from kf_tag_counts;
alter table kf_more_tag no inherit kf_tag;
select * from kf_tag_counts;

-- The key of a partitioned table is unique.
create table kf_user (id int primary key, name text, doc json) partition by range (id);
create table kf_user_1 partition of kf_user for values from (0) to (2);
create table kf_user_2 partition of kf_user default;
insert into kf_user values (1, 'ann', '1'), (2, null, '2'), (4, 'dan', null);
select u.id, u.name, u.doc::text, count(s.id) from kf_user u left join kf_sale s on s.id = u.id group by u.id order by u.name;
select u.id, count(*), u.name from kf_user u group by u.id having u.name = 'dan' union all select 0, 0, 'none' order by 1;
select s.id, u, (select u.name || '!') from only kf_sale s full join kf_user u on u.id = s.id + 1 group by s.id, u.id order by 1, u.id;

-- A child can have a null in its parent's key.
create table kf_doc (id int primary key, author int);
create table kf_draft () inherits (kf_doc);
alter table kf_draft alter id drop not null;
insert into kf_doc values (5, 3);
insert into kf_draft values (null, 1), (null, null), (5, 3);
select a.id, to_jsonb(d) from (values (1), (2)) a (id) left join kf_doc d on d.author = a.id order by 1;
select a.id, d::text from kf_doc d right join (values (1), (2)) a (id) on d.author = a.id order by 1;
select d::text, count(*) from (values (1), (2), (3)) a (id) full join kf_doc d on d.author = a.id group by d order by 1;
select count(*) from kf_doc where id is null;
select count(*) from kf_sale where id not in (select id from kf_doc);
update kf_tag t set label = 'c' from (values (1), (2)) a (id) left join kf_doc d on d.author = a.id where a.id = 1 returning to_jsonb(d);

-- A deferred constraint allows duplicates.
create table kf_seat (n int not null unique deferrable initially deferred, guest text);
begin;
insert into kf_seat values (1, 'ann'), (1, 'bob');
select distinct n from kf_seat;
select count(*) from kf_tag left join kf_seat on n = id;
rollback;

-- Equal values can have different texts, so one of them does not determine a key that equals its text.
create extension if not exists citext;
create table kf_login (typed text primary key, name citext, n numeric, f float8, i interval, c bpchar, j jsonb, a numeric[], r numrange);
insert into kf_login (typed, name) values ('ada', 'ada'), ('Ada', 'Ada');
insert into kf_login (typed, n, j) values ('1.0', 1.0, '1.0'), ('1.00', 1.00, '1.00');
insert into kf_login (typed, f) values ('0', 0), ('-0', '-0');
insert into kf_login (typed, i) values ('1 day', '1 day'), ('24:00:00', '24 hours');
insert into kf_login (typed, c) values ('x', 'x'), ('x ', 'x ');
insert into kf_login (typed, a) values ('{1}', '{1}'), ('{1.0}', '{1.0}');
insert into kf_login (typed, r) values ('[1,)', '[1,)'), ('[1.0,)', '[1.0,)');
select count(*) from (select distinct name from kf_login where typed = name::text) s;
select count(*) from (select distinct n from kf_login where typed = n::text) s;
select count(*) from (select distinct f from kf_login where typed = f::text) s;
select count(*) from (select distinct i from kf_login where typed = i::text) s;
select count(*) from (select distinct c from kf_login where typed = concat(c)) s;
select count(*) from (select distinct j from kf_login where typed = j::text) s;
select count(*) from (select distinct a from kf_login where typed = a::text) s;
select count(*) from (select distinct r from kf_login where typed = r::text) s;
select count(*) from (select distinct n from kf_login l where typed = (select l.n::text from kf_tag limit 1)) s;
select count(*) from kf_tag t left join kf_login l on l.n = t.id and l.typed = l.n::text;
select (select typed from kf_login l where l.n = t.id and l.typed = l.n::text) from kf_tag t;

-- A lateral subquery has one row for each left row, not one in all.
select count(*) from (
  select distinct l.k from only kf_sale a join lateral (select b.id, 1 as k from only kf_sale b where b.id >= a.id order by b.id limit 1) l on a.id = l.id) s;
