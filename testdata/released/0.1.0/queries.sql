select * from kinds where id in (1, 3, 1000) order by id
select count(*), count(b), sum(i2), sum(i4), sum(i8), sum(n), min(t), max(d), max(ts), max(tz), sum(iv) from kinds
select id from kinds where t = 'changed 13'
select id from kinds where i8 = 500000000000
select id, v, c, y from kinds where id between 5 and 9 order by id
select note, count(*), sum(amount) from lines group by note order by note
select k.id, count(*), sum(l.amount) from kinds k join lines l on l.kind = k.id where k.b group by k.id order by k.id limit 10
select count(*) from lines where kind not in (select id from kinds)
