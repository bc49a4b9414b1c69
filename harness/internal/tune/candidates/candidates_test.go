package candidates

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

func newTable(name, columns string, indexes ...Existing) *Table {
	t := &Table{Schema: "public", Name: name, SQL: name, isVisible: true, columns: strings.Fields(columns), quoted: map[string]string{}, Indexes: indexes}
	for _, c := range t.columns {
		if t.quoted[c] = c; c != strings.ToLower(c) {
			t.quoted[c] = `"` + c + `"`
		}
	}
	return t
}

func TestCandidates(t *testing.T) {
	primary := func(keys ...string) Existing {
		return Existing{isUnique: true, isPrimary: true, isWhole: true, keys: keys}
	}
	view := newTable("open_orders", "number buyer")
	view.query = "select id as number, customer as buyer from orders where paid is null"
	s := &Schema{names: map[string]bool{"orders_customer_idx": true}, Tables: []*Table{
		newTable("customers", "id mail Name tags", primary("id")), view,
		newTable("orders", "shop id customer at paid total note", primary("shop", "id"), Existing{keys: []string{"total", "at"}}),
	}}
	for sql, want := range map[string]string{
		"select * from customers where id = 1 and mail = 'a'":                                     "",
		"select * from orders where shop = 1 order by id desc limit 1":                            "",
		"select * from orders where total = $1 and at > now()":                                    "",
		"select * from orders where at > paid and note like '%a' and not (customer = 1)":          "",
		"no SQL; select * from missing where a = 1":                                               "",
		"select * from orders where customer = $1 and 1 = shop order by at desc":                  "orders (shop, customer, at)",
		"select at as t from orders where customer = 1 order by total desc, t":                    "orders (customer, total, at DESC)",
		"update orders set paid = now() where customer in (1, 2) and at between 1 and 2":          "orders (customer, at); orders (customer)",
		"delete from orders where customer = 1 or note = 'a'":                                     "orders (customer); orders (note)",
		`select * from customers c join orders o on o.customer = c.id where c."Name" = 'a'`:       `customers ("Name"); orders (customer)`,
		"select (select max(at) from orders where customer = c.id) from customers c where id = 1": "orders (customer, at)",
		"select * from customers where id in (select customer from orders)":                       "orders (customer)",
		"select * from customers c where lower(c.mail) = $1":                                      "customers ((lower(mail)))",
		"select * from customers where mail like 'a%' or tags @> '{a}'":                           "customers (mail text_pattern_ops); customers USING gin (tags)",
		"with o(s, i, who) as (select * from orders) select * from o where who = 1":               "orders (customer)",
		"select * from open_orders where buyer = 7":                                               "orders (paid, customer)",
	} {
		indexes, _ := s.For(sql)
		var texts []string
		for _, x := range indexes {
			texts = append(texts, x.String())
		}
		require.Equal(t, want, strings.Join(texts, "; "), sql)
	}

	indexes, written := s.For("insert into customers select id from orders where customer = 1")
	require.Equal(t, s.Tables[:1], written)
	require.Equal(t, "orders_customer_idx1", s.NewName(indexes[0]))
	wide, _ := s.For("select * from orders where customer = 1 order by at")
	require.True(t, wide[0].Serves(indexes[0]))
	require.False(t, indexes[0].Serves(wide[0]))
}
