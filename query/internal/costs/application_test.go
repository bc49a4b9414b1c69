package costs_test

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/budget"
)

// applicationSchema adds what applicationStatements need to the larger database.
const applicationSchema = `
	create index on users (name text_pattern_ops);
	create index on users (score, id);
	create table nodes (id int primary key, parent int) with (autovacuum_enabled = off);
	insert into nodes select g, g / 4 from generate_series(1, 20000) g;
	create index on nodes (parent);
	create table jobs (id int primary key, priority int not null, state text not null) with (autovacuum_enabled = off);
	insert into jobs select g, g % 3, case g when 7 then 'failed' else 'ready' end from generate_series(1, 20000) g;
	create index on jobs (priority, id) where state = 'ready';
	create index on jobs (state);
	create table drained (id int primary key) with (autovacuum_enabled = off);
	insert into drained select generate_series(1, 5100);
	delete from drained where id <= 5000;
	create table stamped (id int primary key, n int not null, at timestamptz) with (autovacuum_enabled = off);
	insert into stamped select g, 0 from generate_series(1, 100) g;
	create function stamp() returns trigger language plpgsql as 'begin new.at := now(); return new; end';
	create trigger stamp before update on stamped for each row execute function stamp();
	create table sales (id int primary key, item int not null) with (autovacuum_enabled = off);
	create function sell() returns trigger language plpgsql as 'begin update items set stock = stock - 1 where id = new.item; return null; end';
	create trigger sell after insert on sales for each row execute function sell();
	create function orders_of(int) returns bigint language sql stable as 'select count(*) from orders where user_id = $1';
	create function scoring(int) returns setof users language sql stable as 'select * from users where score = $1'`

// applicationStatements are ordinary statements of applications, with their responses. Each runs in a transaction that is rolled back.
var applicationStatements = []struct{ name, sql, want string }{
	{"order-index", "select id from orders order by placed limit 2", "1; 2; SELECT 2"},
	{"order-index-desc", "select id, user_id from orders order by placed desc limit 2", "10000|2000; 9999|2000; SELECT 2"},
	{"order-filter", "select id from orders where user_id % 2 = 1 order by placed desc limit 2", "9995; 9994; SELECT 2"},
	{"join-page", "select u.name from orders o join users u on u.id = o.user_id order by o.placed desc limit 1", "user2000; SELECT 1"},
	{"left-join-page", "select u.name from orders o left join users u on u.id = o.user_id order by o.id desc limit 1", "user2000; SELECT 1"},
	{"exists-page", "select id from users u where exists (select from orders where user_id = u.id) order by id limit 2", "1; 2; SELECT 2"},
	{"subquery-page", "select (select count(*) from orders where user_id = u.id) from users u order by id limit 2", "5; 5; SELECT 2"},
	{
		"lateral-latest", "select max(o.id) from users u, lateral (select id from orders where user_id = u.id order by placed desc limit 1) o where u.id <= 5",
		"25; SELECT 1",
	},
	{
		"lateral-many", "select sum(o.id) from users u, lateral (select id from orders where user_id = u.id order by placed desc limit 1) o where u.id <= 200",
		"100500; SELECT 1",
	},
	{"grouped-page", "select count(o.id) from users u left join orders o on o.user_id = u.id group by u.id order by u.id limit 2", "5; 5; SELECT 2"},
	{"totals-page", "select user_id, sum(placed) from orders group by user_id order by user_id desc limit 1", "2000|49990; SELECT 1"},
	{"distinct-on-page", "select distinct on (user_id) id from orders order by user_id, placed desc limit 2", "5; 10; SELECT 2"},
	{"numbered-page", "select id from (select id, row_number() over (order by placed) n from orders) s where n between 3 and 4", "3; 4; SELECT 2"},
	{"running-total", "select sum(placed) over (order by id) from orders order by id limit 2", "1; 3; SELECT 2"},
	{"union-page", "select id from orders union all select id from jobs order by id desc limit 2", "20000; 19999; SELECT 2"},
	{"order-nulls-last", "select id from nodes order by parent desc nulls last, id limit 2", "20000; 19996; SELECT 2"},
	{"offset-page", "select user_id from orders order by placed desc limit 1 offset 200", "1960; SELECT 1"},
	{"exists-join", "select exists (select from orders o join users u on u.id = o.user_id where o.placed % 2 = 0)", "t; SELECT 1"},
	{"min-max", "select min(placed), max(placed), max(id) from orders", "1|10000|10000; SELECT 1"},
	{"previous-row", "select id, (select max(id) from orders p where p.id < o.id) from orders o order by id desc limit 2", "10000|9999; 9999|9998; SELECT 2"},
	{"rank-page", "select (select count(*) from orders p where p.placed < o.placed) from orders o order by id limit 2", "0; 1; SELECT 2"},
	{"range-join", "select count(*) from orders a join orders b on b.placed between a.placed and a.placed + 2 where a.id <= 100", "300; SELECT 1"},
	{"mixed-order", "select id from jobs where state = 'ready' order by priority desc, id limit 2", "2; 5; SELECT 2"},
	{"join-array", "select count(*) from (select array[id, id + 1] ids from orders where id <= 5) o join users u on u.id = any (o.ids)", "10; SELECT 1"},
	{"cursor", "declare c cursor for select id from users order by id; fetch 2 from c", "DECLARE CURSOR; 1; 2; FETCH 2"},
	{"any-array", "select count(*) from users where id = any (array(select user_id from orders where id <= 50))", "10; SELECT 1"},
	{"prefix", "select count(*) from users where name like 'user1234%'", "11; SELECT 1"},
	{"range-count", "select count(*) from orders where placed between 100 and 119", "20; SELECT 1"},
	{"rare-value", "select id from jobs where state = 'failed'", "7; SELECT 1"},
	{
		"recursive", "with recursive t as (select id from nodes where id = 400 union all select n.id from nodes n join t on n.parent = t.id) select count(*) from t",
		"21; SELECT 1",
	},
	{"function-query", "select sum(orders_of(id)) from users where id <= 20", "100; SELECT 1"},
	{"function-set", "select count(*) from scoring(-1) where id = 7", "0; SELECT 1"},
	{"queue-drained", "select id from drained order by id limit 1", "5001; SELECT 1"},
	{"queue-take", "update jobs set state = 'taken' where id = (" + nextJob + ") returning id", "3; UPDATE 1"},
	{"queue-take-with", "with next as (" + nextJob + ") update jobs set state = 'taken' from next where jobs.id = next.id", "UPDATE 1"},
	{"update-batch", "update items set stock = v.n from (values (1, 5), (2, 6), (3, 7)) v (id, n) where items.id = v.id", "UPDATE 3"},
	{"cascade-one", "delete from authors where id = 1", "DELETE 1"},
	{"cascade-many", "delete from authors where id between 1 and 100", "DELETE 100"},
	{"insert-values", "insert into events values (-1, 0, 'a')" + valuesAfterFirst(100), "INSERT 0 100"},
	{"insert-select-foreign-key", "insert into books select -g, g from generate_series(1, 100) g", "INSERT 0 100"},
	{"upsert-many", "insert into events select g, 1, '' from generate_series(1, 100) g on conflict (id) do update set kind = events.kind + 1", "INSERT 0 100"},
	{"trigger-before", "update stamped set n = n + 1", "UPDATE 100"},
	{"trigger-audit", "update prices set cents = 1 where id between 1 and 100", "UPDATE 100"},
	{"trigger-counter", "insert into sales select g, 1 + g % 10 from generate_series(1, 100) g", "INSERT 0 100"},
	{"plpgsql-arithmetic", loop("n bigint := 0", "n := n + i % 7"), "DO"},
	{"plpgsql-append", loop("a int[] := '{}'", "a := a || i"), "DO"},
	{"plpgsql-array", loop("a int[] := '{}'", "a[i] := i"), "DO"},
	{"plpgsql-array-read", loop("n int := 0; a int[] := array(select generate_series(1, 100))", "n := n + a[i]"), "DO"},
	{"plpgsql-select", loop("n int", "select score into n from users where id = i"), "DO"},
	{"plpgsql-insert", loop("", "insert into events values (-i, 0, '')"), "DO"},
	{"plpgsql-update", loop("", "update items set stock = i where id = i"), "DO"},
	{"plpgsql-exception", loop("", "begin insert into authors values (i); exception when unique_violation then null; end"), "DO"},
	{"plpgsql-write-read", loop("n int", "insert into members values (-i, 'new' || i, 0); select count(*) into n from members where email = 'new' || i"), "DO"},
	{"plpgsql-last-row", loop("", "insert into events select max(id) + 1, 0, '' from events"), "DO"},
	{"temporary-table", "create temp table scratch (a int); insert into scratch values (1)", "CREATE TABLE; INSERT 0 1"},
	// Enough rows for each bucket to get some.
	{"create-table-as", "create table copied as select * from stamped, generate_series(1, 4)", "SELECT 400"},
	{"create-index", "create index on stamped (n)", "CREATE INDEX"},
}

const nextJob = "select id from jobs where state = 'ready' order by priority, id limit 1 for update skip locked"

// loop returns a DO statement that runs a statement 100 times.
func loop(declarations, statement string) string {
	if declarations != "" {
		declarations += ";"
	}
	return fmt.Sprintf("do $$ declare %s begin for i in 1..100 loop %s; end loop; end $$", declarations, statement)
}

func valuesAfterFirst(rows int) string {
	var b strings.Builder
	for i := 2; i <= rows; i++ {
		fmt.Fprintf(&b, ", (-%d, 0, 'a')", i)
	}
	return b.String()
}

// measureApplication measures applicationStatements, after all other paths.
func (c *testCluster) measureApplication(admin *client) (results []result) {
	c.hold(false)
	admin.do(simple("do $$ begin "+applicationSchema+"; end $$", "DO"))
	admin.do(simple("analyze users, nodes, jobs, drained, items, members, authors, books, prices, events", "ANALYZE"))
	c.hold(true)
	for _, s := range applicationStatements {
		p := sqlPath{name: s.name, exchanges: func(*client, int) []exchange {
			return []exchange{simple("begin; "+s.sql+"; rollback", "BEGIN; "+s.want+"; ROLLBACK")}
		}}
		if s.name == "temporary-table" {
			p.runs = 48 // its cost depends on the number of its schema, and the first 16 runs have only one with the lowest
		}
		counts := c.measure(p, levels[0], firstID)
		if s.name == "create-index" {
			counts[budget.Allocs] = c.medianAllocs(p)
		}
		results = append(results, result{operation: "application/" + s.name, counts: counts})
	}
	return results
}

// medianAllocs returns the median of the allocations of a path, for one whose minimum only some processes reach.
func (c *testCluster) medianAllocs(p sqlPath) int64 {
	p.runs = 1
	list := make([]int64, 21)
	for i := range list {
		time.Sleep(time.Millisecond) // or so many commits would put the timestamps ahead of the clock
		list[i] = c.measure(p, levels[0], firstID)[budget.Allocs]
	}
	slices.Sort(list)
	return list[len(list)/2]
}
