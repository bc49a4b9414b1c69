package simulation

import (
	"context"
	"fmt"
)

const accounts = 16

// transfers moves money between accounts, at all isolation levels. Their sum stays 0, and an index has the same balances as
// the rows.
type transfers struct {
	conflicting
	table string
}

func (t transfers) setup(ctx context.Context, c *client) error {
	return c.exec(ctx,
		"create table "+t.table+" (id int primary key, balance int not null) shard by hash (id) buckets 3",
		"create index on "+t.table+" (balance)",
		fmt.Sprintf("insert into %s select i, 0 from generate_series(0, %d) i", t.table, accounts-1),
	)
}

func (t transfers) touch(ctx context.Context, c *client) error {
	return c.exec(ctx, "update "+t.table+" set balance = -balance")
}

func (t transfers) step(ctx context.Context, c *client) error {
	if c.IntN(4) == 0 {
		return t.checkSum(ctx, c)
	}
	move, amount := "update "+t.table+" set balance = balance + %d where id = %d", 1+c.IntN(2)
	return c.transact(ctx, anyBegin(c), fmt.Sprintf(move, -amount, c.IntN(accounts)), fmt.Sprintf(move, amount, c.IntN(accounts)))
}

func (t transfers) checkSum(ctx context.Context, c *client) error {
	return c.expectNone(ctx, "sum", fmt.Sprintf("select sum(balance), count(*) from %s having sum(balance) <> 0 or count(*) <> %d", t.table, accounts))
}

func (t transfers) check(ctx context.Context, c *client) error {
	if err := t.checkSum(ctx, c); err != nil {
		return err
	}
	return c.checkIndex(ctx, t.table, "balance", -6, 6)
}

const orders = 4

// totals adds items to orders and deletes whole orders. A foreign key deletes their items, and a trigger keeps the total of each.
type totals struct {
	conflicting
	last int
}

func (*totals) setup(ctx context.Context, c *client) error {
	return c.exec(ctx,
		"create table orders (id int primary key, total int not null default 0) shard by hash (id) buckets 2",
		"create table items (id int primary key, of_order int not null references orders on delete cascade, price int not null) shard by hash (id) buckets 2",
		"create index on items (of_order)",
		`create function add_price() returns trigger language plpgsql as $$
			begin update orders set total = total + new.price where id = new.of_order; return null; end $$`,
		"create trigger adds after insert on items for each row execute function add_price()",
	)
}

func (*totals) touch(ctx context.Context, c *client) error {
	return c.transact(ctx, "begin", "update orders set total = total", "update items set price = price")
}

func (t *totals) step(ctx context.Context, c *client) error {
	begin, order := anyBegin(c), c.IntN(orders)
	if c.IntN(5) == 0 {
		return c.transact(ctx, begin, fmt.Sprint("delete from orders where id = ", order))
	}
	t.last++
	return c.transact(ctx, begin, fmt.Sprintf("insert into orders values (%d) on conflict (id) do update set total = orders.total", order),
		fmt.Sprintf("insert into items values (%d, %d, %d)", t.last, order, 1+c.IntN(99)))
}

func (*totals) check(ctx context.Context, c *client) error {
	return c.expectNone(ctx, "totals", `select id, total, of_order, sum from orders
		full join (select of_order, sum(price) from items group by of_order) sums on id = of_order where total is distinct from sum`)
}
