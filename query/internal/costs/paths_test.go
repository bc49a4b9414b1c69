package costs_test

import (
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5/pgproto3"
)

// An sqlPath is a common use of SQL. Its result has the same size at both sizes of the database.
type sqlPath struct {
	name string // in the budget file; scripts depend on it
	// prepare, if any, is called before the first run, with its id.
	prepare func(cl *client, id int)
	// exchanges returns the round trips of one run. It may send statements itself, which are not counted. id differs between
	// the runs of the path on a cluster. Each table has a row with that key.
	exchanges func(cl *client, id int) []exchange
	// appends says that the path inserts ascending keys. The first one in each bucket costs a search, so it runs with lower ids first.
	appends bool
	// changesPlan says that the planner scans the tables at the smaller size only. Each size then has its own budgets.
	changesPlan bool
	// runs, if not 0, replaces the constant for a path of which most runs grow some tree or log.
	runs int
}

// newKey returns the first of a thousand keys that no table has.
func newKey(id int) int { return 1_000_000 + 1000*id }

const selectByKey = "select abalance from accounts where aid = "

// pathsWithoutStatistics find rows by a secondary index. They run before ANALYZE: with statistics the planner scans a table
// of under about 10,000 rows instead, so the two sizes would have different plans. All runs read the same keys, because
// new spans would grow the tree of the timestamp cache in nearly each run.
var pathsWithoutStatistics = []sqlPath{
	{name: "select-by-index", exchanges: func(cl *client, _ int) []exchange {
		want := selected(5, func(i int) string { return fmt.Sprintf("%d|%[1]d", 496+i) })
		return []exchange{cl.prepared("select id, placed from orders where user_id = $1 order by id", want, 100)}
	}},
	{name: "index-then-write", exchanges: func(cl *client, _ int) []exchange {
		return []exchange{
			cl.prepared("begin", "BEGIN"),
			cl.prepared("select id, visits >= 0 from members where email = $1", "100|t; SELECT 1", "100@example.com"),
			cl.prepared("update members set visits = visits + 1 where id = $1", "UPDATE 1", 100),
			cl.prepared("commit", "COMMIT"),
		}
	}},
	{name: "cascade", exchanges: func(cl *client, _ int) []exchange {
		key := newKey(0)
		cl.do(cl.prepared("insert into authors values ($1)", "INSERT 0 1", key))
		cl.do(cl.prepared("insert into books select $1::int + g, $1 from generate_series(1, 5) g", "INSERT 0 5", key))
		return []exchange{cl.prepared("delete from authors where id = $1", "DELETE 1", key)}
	}},
}

// paths run after ANALYZE.
var paths = []sqlPath{
	{name: "select-by-key/simple", exchanges: func(_ *client, id int) []exchange {
		return []exchange{simple(fmt.Sprint(selectByKey, id), "0; SELECT 1")}
	}},
	{name: "select-by-key/extended", exchanges: func(_ *client, id int) []exchange {
		return []exchange{extended(selectByKey+"$1", "0; SELECT 1", id)}
	}},
	{name: "select-by-key/prepared", exchanges: func(cl *client, id int) []exchange {
		return []exchange{cl.prepared(selectByKey+"$1", "0; SELECT 1", id)}
	}},
	{name: "range-limit", exchanges: func(cl *client, _ int) []exchange {
		want := selected(20, func(i int) string { return fmt.Sprintf("%d|user%[1]d", 100+i) })
		return []exchange{cl.prepared("select id, name from users where id >= $1 order by id limit 20", want, 100)}
	}},
	{name: "short-range", exchanges: func(cl *client, _ int) []exchange {
		return []exchange{cl.prepared("select sum(score) from users where id between $1 and $2", "210; SELECT 1", 701, 770)}
	}},
	{name: "join-order-limit", changesPlan: true, exchanges: func(cl *client, _ int) []exchange {
		want := selected(20, func(i int) string { return fmt.Sprintf("%d|user%d", 1+i, 1+i/5) })
		return []exchange{cl.prepared("select o.id, u.name from orders o join users u on u.id = o.user_id order by o.placed limit 20", want)}
	}},
	{name: "insert", appends: true, exchanges: func(cl *client, id int) []exchange {
		return []exchange{cl.prepared("insert into items values ($1, $2, 0)", "INSERT 0 1", newKey(id), fmt.Sprint("new", id))}
	}},
	{name: "update", exchanges: func(cl *client, id int) []exchange {
		return []exchange{cl.prepared("update items set stock = stock + 1 where id = $1", "UPDATE 1", id)}
	}},
	{name: "upsert", appends: true, exchanges: func(cl *client, id int) []exchange {
		const sql = "insert into items values ($1, $2, 1) on conflict (id) do update set stock = items.stock + 1 returning stock"
		key, sku := newKey(id)+1, fmt.Sprint("new", id) // insert has used the first key
		return []exchange{cl.prepared(sql, "1; INSERT 0 1", key, sku), cl.prepared(sql, "2; INSERT 0 1", key, sku)}
	}},
	{name: "delete", exchanges: func(cl *client, id int) []exchange {
		return []exchange{cl.prepared("delete from items where id = $1", "DELETE 1", id+2*idsPerLevel)}
	}},
	{name: "tpcb-like", prepare: appendToHistory, exchanges: tpcbLike},
	{name: "foreign-key", appends: true, exchanges: func(cl *client, id int) []exchange {
		return []exchange{cl.prepared("insert into books values ($1, $2)", "INSERT 0 1", newKey(id), id)}
	}},
	{name: "row-trigger", appends: true, exchanges: func(cl *client, id int) []exchange {
		return []exchange{cl.prepared("update prices set cents = cents + 1 where id = $1", "UPDATE 1", id)}
	}},
	{name: "plpgsql-loop", exchanges: func(cl *client, _ int) []exchange {
		return []exchange{cl.prepared("select total_score($1, $2)", "63; SELECT 1", 101, 121)}
	}},
	{name: "catalog-query", exchanges: func(*client, int) []exchange {
		return []exchange{simple(columnsOfTable, "id|integer||t|; name|text||t|; score|integer||t|; SELECT 3")}
	}},
	{name: "connect", exchanges: func(cl *client, _ int) []exchange {
		cl.close()
		return []exchange{cl.open()}
	}},
	{name: "copy", runs: 2 * runs, exchanges: func(_ *client, id int) []exchange {
		return copyRows(newKey(id), 1000)
	}},
	{name: "create-table", exchanges: func(cl *client, _ int) []exchange {
		cl.do(simple("drop table if exists created", "DROP TABLE")) // as in a migration, the previous statement has changed the schema
		return []exchange{simple("create table created (id int primary key, name text not null, at timestamptz)", "CREATE TABLE")}
	}},
}

// appendToHistory inserts into each bucket of history. The hashes of its row ids would otherwise decide how many of
// the runs are the first in their bucket, and search the store.
func appendToHistory(cl *client, _ int) {
	for range 300 {
		cl.do(simple("insert into history (tid) values (0)", "INSERT 0 1"))
	}
}

// columnsOfTable asks for the columns of a table, as an ORM does when it loads a model.
const columnsOfTable = `select a.attname, format_type(a.atttypid, a.atttypmod), pg_get_expr(d.adbin, d.adrelid), a.attnotnull,
	  col_description(a.attrelid, a.attnum)
	from pg_attribute a
	  left join pg_attrdef d on a.attrelid = d.adrelid and a.attnum = d.adnum
	  left join pg_type t on a.atttypid = t.oid
	where a.attrelid = 'users'::regclass and a.attnum > 0 and not a.attisdropped
	order by a.attnum`

// selected returns the response to a query of n rows.
func selected(n int, row func(i int) string) string {
	var b strings.Builder
	for i := range n {
		b.WriteString(row(i) + "; ")
	}
	return fmt.Sprint(b.String(), "SELECT ", n)
}

// tpcbLike is the default transaction of pgbench -M prepared.
func tpcbLike(cl *client, id int) []exchange {
	const delta = 25
	return []exchange{
		cl.prepared("begin", "BEGIN"),
		cl.prepared("update accounts set abalance = abalance + $1 where aid = $2", "UPDATE 1", delta, id),
		cl.prepared(selectByKey+"$1", fmt.Sprint(delta, "; SELECT 1"), id),
		cl.prepared("update tellers set tbalance = tbalance + $1 where tid = $2", "UPDATE 1", delta, id),
		cl.prepared("update branches set bbalance = bbalance + $1 where bid = $2", "UPDATE 1", delta, id),
		cl.prepared("insert into history (tid, bid, aid, delta, mtime) values ($1, $2, $3, $4, current_timestamp)", "INSERT 0 1", id, id, id, delta),
		cl.prepared("end", "COMMIT"),
	}
}

// copyRows copies new rows with consecutive keys.
func copyRows(first, rows int) []exchange {
	var data []byte
	for i := range rows {
		data = fmt.Appendf(data, "%d\t%d\tcopied\n", first+i, i%10)
	}
	return []exchange{
		simple("copy events from stdin", "copy in"),
		newExchange(fmt.Sprint("COPY ", rows), &pgproto3.CopyData{Data: data}, &pgproto3.CopyDone{}),
	}
}
