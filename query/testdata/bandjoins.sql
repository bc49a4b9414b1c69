-- Joins on inequalities.
create table ev (id int primary key, u int, at timestamp, pri int, rank int not null, state text not null);
insert into ev select i, i % 700, case when i % 97 > 0 then timestamp '2024-01-01' + i * 7 % 300 * interval '10 min' end,
  case when i % 300 > 0 then i % 5 end, case when i % 2000 = 0 then 9 else i % 3 end, case when i % 4 = 0 then 'done' else 'new' end
  from generate_series(1, 300) i;
create table period (id int primary key, lo int, hi bigint, d int);
insert into period select i, case when i % 17 > 0 then i * 37 % 300 end, case when i % 19 > 0 then i * 37 % 300 + i % 7 * (i % 50) - 3 end, i % 3
  from generate_series(1, 120) i;
select count(*), sum(b.id) from ev a join ev b on b.at > a.at and b.at <= a.at + interval '1 hour' where a.id <= 40;
select count(*), count(e.id), sum(e.id) from period p left join ev e on e.id between p.lo and p.hi;
select count(*), count(p.id), sum(p.id) from ev e left join period p on e.id >= p.lo and e.id < p.hi and e.u % 3 = p.d;
select count(*), count(a.id), count(b.id) from period a full join period b on a.d = b.d and a.lo + 200 < b.lo;
select count(*), sum(a.id * b.id) from period a join period b on a.lo < b.hi and b.lo < a.hi;
select count(*), sum(a.id * b.id) from period a join period b on a.lo < b.lo;
select count(*), sum(a.id * b.id) from period a join period b on a.hi >= b.lo + 200;
select count(*) from ev e where exists (select from period p where e.id between p.lo and p.hi);
select count(*) from period p where not exists (select from ev e where e.id > p.lo and e.id < p.hi and e.u < 300);
select count(*) from period a join period b on b.d <> 0 and a.lo < b.lo / nullif(b.d, 0);
select d::date, count(id) from generate_series(timestamp '2023-12-31', '2024-01-03', '1 day') d left join ev on at >= d and at < d + interval '1 day' group by 1 order by 1;
select sum((select count(*) from ev p where p.at between e.at - interval '1 hour' and e.at)) from ev e where id <= 40;
