create table customer (id integer primary key, name varchar(40) not null, region char(3), since date default current_date, balance numeric(12,2) default 0, note text default 'none');
create table orders (c_id integer, no bigint, at timestamp not null, amount numeric, paid boolean default false, raw bytea, f double precision, primary key (c_id, no));
create index orders_at on orders (at);
create unique index orders_no on orders (no, at);
create table nokey (a smallint, b timestamptz, c interval, constraint nokey_a unique (a));
