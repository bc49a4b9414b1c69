-- DISABLE TRIGGER ALL turns off the sides of foreign keys that a table has at that time.
create table shop (id int primary key);
create table buyer (id int primary key);
insert into shop values (1), (2), (3), (4);
create table sale (shop int references shop, buyer int);
alter table sale disable trigger all;
alter table sale add foreign key (buyer) references buyer;
insert into sale values (null, 7);
insert into sale values (7, null), (1, null), (2, null);
delete from shop where id = 1;
alter table sale add other int references shop;
insert into sale (other) values (7);

-- The referenced side, also after a rewrite and under another name.
alter table shop disable trigger all;
create table stock (shop int references shop on delete cascade);
create table shelf (shop int references shop);
insert into stock values (1), (2);
insert into shelf values (3);
alter table sale rename to sold;
alter table sold alter buyer type bigint;
delete from shop where id = 1;
delete from shop where id = 3;
table stock;
alter table shop enable trigger all;
delete from shop where id = 2;

-- A key that the same statement adds, and one that is added again.
create table tree (id int primary key, up int);
insert into tree values (1, null), (2, 1), (3, null), (4, 3);
alter table tree disable trigger all, add constraint up foreign key (up) references tree;
delete from tree where id = 1;
insert into tree values (5, 9);
alter table tree drop constraint up, add constraint up foreign key (up) references tree not valid;
delete from tree where id = 3;
insert into tree values (6, 9);

-- A parent reaches only what its partitions inherit.
create table p (k int primary key, shop int references shop, buyer int) partition by list (k);
create table p1 partition of p for values in (1, 11);
alter table p1 add foreign key (buyer) references buyer;
create table child (k int references p);
alter table p disable trigger all;
insert into p values (1, 7, null);
insert into p values (11, null, 7);
create table p2 (k int primary key, shop int, buyer int);
create table own (k int references p2);
alter table p2 disable trigger all;
alter table p attach partition p2 for values in (2, 12);
insert into p values (2, 7, null);
insert into p values (2, null, null), (12, null, null);
insert into child values (1), (2);
insert into own values (12);
delete from p where k = 2;
delete from p where k = 12;
delete from p where k = 1;
alter table p1 disable trigger all;
alter table p enable trigger all;
insert into p values (11, 7, null);
insert into p values (11, null, 7);

-- A new type of a column creates its keys anew, on both sides.
create table code (id varchar(5) primary key);
create table item (code varchar(5) references code, shop int references shop, other int references shop);
insert into code values ('a');
insert into item values ('a', 4, null);
alter table code disable trigger all;
alter table shop disable trigger all;
alter table item disable trigger all;
alter table code alter id type varchar(9);
insert into item (code) values ('z');
delete from code;
alter table item alter shop type bigint;
insert into item (shop) values (7);
delete from shop where id = 4;
insert into item (other) values (7);
