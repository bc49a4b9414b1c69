package shop

import (
	"math/rand/v2"
	"strconv"
	"strings"
)

// A queryTemplate is a query with parameters of type int4.
type queryTemplate struct {
	name, sql string
	args      func(r *rand.Rand) []int32
}

var queries = []queryTemplate{
	{"select1", "select 1", func(*rand.Rand) []int32 { return nil }},
	{"point", "select amount from orders where c_id = $1 and o_id = $2::int", func(r *rand.Rand) []int32 {
		i := r.Int32N(orders)
		return []int32{i % customers, i}
	}},
	{"scatter", "select count(*), sum(amount), min(amount), max(amount) from orders where d between $1 and $2", func(r *rand.Rand) []int32 {
		low := r.Int32N(180)
		return []int32{low, low + 180}
	}},
	{"join", "select c.region, count(*), sum(o.amount) from orders o join customer c on o.c_id = c.c_id where o.d < $1 group by c.region order by c.region",
		func(r *rand.Rand) []int32 { return []int32{150 + r.Int32N(65)} }},
	{"topn", "select c_id, o_id, amount from orders where status = $1::int order by amount desc, o_id limit 10",
		func(r *rand.Rand) []int32 { return []int32{r.Int32N(5)} }},
	{"update", "update orders set amount = amount + 1 where c_id = $1 and o_id = $2::int", func(r *rand.Rand) []int32 {
		i := r.Int32N(orders)
		return []int32{i % customers, i}
	}},
}

// inlineArgs returns the query with its arguments as literals.
func inlineArgs(sql string, args []int32) string {
	for i, a := range args {
		sql = strings.Replace(sql, "$"+strconv.Itoa(i+1), strconv.Itoa(int(a)), 1)
	}
	return sql
}
