-- SEARCH and CYCLE of WITH RECURSIVE.
create table roads (origin int, target int, name text);
insert into roads values (1, 2, 'a'), (1, 3, 'b c'), (2, 4, null), (4, 1, 'd');
with recursive r as (select * from roads where origin = 1 union all select n.* from roads n join r on n.origin = r.target and r.target <> 1) search depth first by target, name set o select * from r order by o;
with recursive r (x, y) as (select 1, 0 union select target, origin from roads, r p where origin = p.x and target <> 1) search breadth first by x set o select * from r order by o;
with recursive r (x) as (select 1 union all select target from r join roads on origin = x) cycle x set looped using path select * from r order by path;
with recursive r (x, s) as (select 1, 'z' union all select target, name from r, roads where origin = x) search breadth first by x set o cycle x, s set mark to 'Y' default 'N' using path select * from r order by o;
with recursive r as (select 1 as x union all select * from r) cycle x set mark to 1 default 0.5 using path select * from r;
with recursive r (x, n) as (select 1, 0 union all select x, cardinality(path) from r) cycle x set mark using path select x, n from r;
create view tours as with recursive r (x) as (select 1 union all select target from r, roads where origin = x) search depth first by x set o cycle x set looped using path select x, looped, o::text from r;
select * from tours;
with r as (select 1 as x) search depth first by x set o select * from r;
with recursive r (x) as (select 1 union all select x from r) search depth first by y set o select * from r;
with recursive r (x) as (select 1 union all select x from r) search depth first by x, x set o select * from r;
with recursive r (x) as (select 1 union all select 1 from r) cycle x set x using path select * from r;
with recursive r (x) as (select 1 union all select x from r) search depth first by x set o cycle x set mark using o select * from r;
with recursive r (x) as (select 1 union all select x from r) cycle x set mark to true default 5 using path select * from r;
with recursive r (x) as (select 1 union all select x from (select * from r) s) cycle x set mark using path select * from r;
with recursive r (x) as (select 1 union all select 2 union all select x from r) cycle x set mark using path select * from r;
with recursive r (x) as (select 1 union (with r as (select * from r) select * from r)) cycle x set mark using path select * from r;
-- An inner WITH hides the name only after its definition.
with recursive r (x) as (select 1 union all (with r as (select x + 1 as x from r) select * from r where x < 4)) select * from r;
