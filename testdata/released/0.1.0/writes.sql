fails: insert into kinds (id) values (1)
fails: insert into kinds (id, i8) values (2000, 10000000000)
fails: insert into kinds (id, v) values (2000, 'more than ten letters')
fails: insert into lines (kind, line, amount) values (1, 6000, null)
insert into lines (kind, line) values (1, 6000) returning amount, note
update kinds set t = 'moved' where t = 'changed 13' returning id
select id from kinds where t in ('moved', 'changed 13')
delete from kinds where i8 = 500000000000 returning id
insert into kinds (id, i8) values (2000, 500000000000)
select id from kinds where i8 = 500000000000
