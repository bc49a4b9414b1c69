package costs_test

import (
	"fmt"
	"strings"
)

// The smaller size of the database. The larger one has ten times the rows in each table, and ten times the tables.
const (
	smallRows   = 1000
	smallTables = 15
)

// A table is created by its definition, and filled with a row for each g from 1 to the number of rows.
type table struct{ name, columns, row string }

func (t table) create() exchange {
	return simple(fmt.Sprintf("create table %s (%s) with (autovacuum_enabled = off)", t.name, t.columns), "CREATE TABLE")
}

func (t table) fill(rows int) exchange {
	return simple(fmt.Sprintf("insert into %s select %s from generate_series(1, %d) g", t.name, t.row, rows), fmt.Sprint("INSERT 0 ", rows))
}

// Paths that write have tables that no other kind of path reads. A row is the same at both sizes.
var tables = []table{
	{"users", "id int primary key, name text not null, score int not null", "g, 'user' || g, g % 7"},
	{"orders", "id int primary key, user_id int not null, placed int not null", "g, (g + 4) / 5, g"},
	{"items", "id int primary key, sku text not null, stock int not null", "g, 'sku' || g, 0"},
	{"members", "id int primary key, email text not null, visits int not null", "g, g || '@example.com', 0"},
	{"authors", "id int primary key", "g"},
	{"books", "id int primary key, author int not null references authors on delete cascade", "g, g"},
	{"prices", "id int primary key, cents int not null", "g, 0"},
	{"price_log", "id int primary key, old_cents int, new_cents int", "-g, 0, 0"},
	{"events", "id int primary key, kind int not null, note text not null", "g, 0, 'loaded'"},
	{"accounts", "aid int primary key, bid int, abalance int, filler char(84)", "g, 1, 0, ''"},
	{"tellers", "tid int primary key, bid int, tbalance int, filler char(84)", "g, 1, 0, null"},
	{"branches", "bid int primary key, bbalance int, filler char(88)", "g, 0, null"},
	{"history", "tid int, bid int, aid int, delta int, mtime timestamp, filler char(22)", "g, 1, g, 0, timestamp '2000-01-01', null"},
}

// definitions are the objects besides tables, with the tags of their commands.
var definitions = []struct{ sql, tag string }{
	{"create index on orders (user_id)", "CREATE INDEX"},
	{"create index on orders (placed)", "CREATE INDEX"},
	{"create index on items (sku)", "CREATE INDEX"},
	{"create index on members (email)", "CREATE INDEX"},
	{"create index on books (author)", "CREATE INDEX"},
	{`create function log_price() returns trigger language plpgsql as $$
	  begin insert into price_log values (new.id, old.cents, new.cents); return null; end $$`, "CREATE FUNCTION"},
	{"create trigger log_price after update on prices for each row execute function log_price()", "CREATE TRIGGER"},
	{`create function total_score(first int, last int) returns int language plpgsql as $$
	  declare total int := 0; one int;
	  begin
	    for i in first..last loop
	      select score into one from users where id = i;
	      total := total + one;
	    end loop;
	    return total;
	  end $$`, "CREATE FUNCTION"},
}

// load creates the database at scale times the smaller size.
func load(cl *client, scale int) {
	for _, t := range tables {
		cl.do(t.create())
	}
	for _, d := range definitions {
		cl.do(simple(d.sql, d.tag))
	}
	var others, tags []string
	for i := len(tables); i < smallTables*scale; i++ {
		others, tags = append(others, fmt.Sprintf("create table other_%d (id int primary key, note text)", i)), append(tags, "CREATE TABLE")
	}
	cl.do(simple(strings.Join(others, "; "), strings.Join(tags, "; ")))
	for _, t := range tables {
		rows := smallRows * scale
		if t.name == "users" {
			rows *= 2 // a scan with a limit reads 64 rows of each of the 16 buckets, which must have them at both sizes
		}
		cl.do(t.fill(rows))
	}
}

// analyze collects the statistics of the tables whose plans could use them, and of those of pgbench.
func analyze(cl *client) {
	cl.do(simple("analyze users, orders, accounts, tellers, branches", "ANALYZE"))
}
