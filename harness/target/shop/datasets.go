package shop

import (
	"fmt"
	"strings"
)

// A dataset is a set of tables that are used together.
type dataset struct {
	tables []string
	// statements create and fill the tables. If buckets is not 0 they are hash-sharded, which only PhantomDB
	// supports.
	statements func(buckets int) []string
}

// The shop has 10,000 orders of 1,000 customers.
const (
	orders    = 10_000
	customers = orders / 10
)

// rowsPerInsert is the number of rows in each INSERT.
const rowsPerInsert = 500

// shopTables are the tables that the queries read.
var shopTables = dataset{[]string{"orders", "customer"}, func(buckets int) []string {
	division := ""
	if buckets > 0 {
		division = fmt.Sprintf(" shard by hash (c_id) buckets %d", buckets)
	}
	statements := []string{
		"create table customer (c_id int primary key, region text not null)" + division,
		`create table orders (c_id int not null, o_id bigint not null, d int not null, amount bigint not null, status smallint not null,
			primary key (c_id, o_id))` + division,
	}
	insert := func(table string, n int, row func(i int) string) {
		for from := 0; from < n; from += rowsPerInsert {
			var rows []string
			for i := from; i < min(n, from+rowsPerInsert); i++ {
				rows = append(rows, row(i))
			}
			statements = append(statements, "insert into "+table+" values "+strings.Join(rows, ", "))
		}
	}
	insert("customer", customers, func(i int) string { return fmt.Sprintf("(%d, 'R%d')", i, i%8) })
	insert("orders", orders, func(i int) string {
		return fmt.Sprintf("(%d, %d, %d, %d, %d)", i%customers, i, i*31%365, i*7907%100000, i%5)
	})
	return statements
}}

// The tables of pgbench are those of scale 10, with a hundredth of the accounts.
const (
	branches = 10
	tellers  = 10 * branches
	accounts = 1_000 * branches
)

var pgbenchTables = dataset{[]string{"accounts", "tellers", "branches", "history"}, func(int) []string {
	return []string{
		"create table accounts (aid int primary key, bid int, abalance int, filler char(84))",
		"create table tellers (tid int primary key, bid int, tbalance int, filler char(84))",
		"create table branches (bid int primary key, bbalance int, filler char(88))",
		"create table history (tid int, bid int, aid int, delta int, mtime timestamp, filler char(22))",
		fmt.Sprintf("insert into accounts select i, 1 + (i - 1) / %d, 0, '' from generate_series(1, %d) i", accounts/branches, accounts),
		fmt.Sprintf("insert into tellers select i, 1 + (i - 1) / %d, 0 from generate_series(1, %d) i", tellers/branches, tellers),
		fmt.Sprintf("insert into branches select i, 0 from generate_series(1, %d) i", branches),
	}
}}

// sbtestRows is how many rows the table of sysbench has by default.
const sbtestRows = 10_000

var sysbenchTables = dataset{[]string{"sbtest"}, func(int) []string {
	return []string{
		"create table sbtest (id int primary key, k int not null, c char(120) not null, pad char(60) not null)",
		fmt.Sprintf(`insert into sbtest select i, 1 + i * 7919 %% %d, substr(repeat(md5(i::text), 4), 1, 119), substr(repeat(md5(i::text), 2), 1, 59)
			from generate_series(1, %d) i`, sbtestRows, sbtestRows),
		"create index on sbtest (k)",
	}
}}
