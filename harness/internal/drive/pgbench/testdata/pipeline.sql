\set n random(1, 6)
select 0;
\startpipeline
begin;
select :n;
\set n random(1, 6)
update t set a = :n where b = :n;
end;
\endpipeline
select :n;
