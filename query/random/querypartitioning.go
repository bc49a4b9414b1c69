package random

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/phantomdb/phantomdb/query/internal/sqltest/corpus"
	"github.com/phantomdb/phantomdb/query/value"
)

// Partition generates queries and checks their answers against one another, without PostgreSQL. The rows for
// which a condition is true, false and null must together be all rows (Rigger and Su, Finding Bugs in Database
// Systems via Query Partitioning, 2020). The count of rows for which it is true must equal a count without a
// WHERE clause (Rigger and Su, Detecting Optimization Bugs in Database Engines via Non-Optimizing Reference
// Engine Construction, 2020). Partition reports the first violation to t. It returns how many queries had rows, had none,
// or failed.
func Partition(t testing.TB, seed uint64, statements int, run Run) Counts {
	t.Helper()
	c := &comparison{t: t, run: run}
	c.findDifference = c.checkPartitions
	r := rand.New(rand.NewPCG(seed, 2))
	s := newSchema(r)
	all := make([]*Statement, statements)
	for i := range all {
		g := &generator{Rand: r, schema: s, queriesLeft: 2, typeErrorIn: -1}
		tables, in := g.from(&scope{})
		all[i] = &Statement{root: fragment("select @ from @ where @", g.exprs(in, g.randomKinds(3), 2), tables, g.expr(in, value.Bool, 4))}
	}
	c.reportFirst(seed, s, all)
	return c.counts
}

// checkPartitions loads a schema and runs the queries. It returns the first one whose partitions do not add up to all
// rows, whose two counts differ, or that causes an internal error; nil if there is none.
func (c *comparison) checkPartitions(s *Schema, list []*Statement) *difference {
	c.loadSchema(s)
	for _, st := range list {
		outputs, tables, where := st.root.kids[0], st.root.kids[1], st.root.kids[2]
		ask := func(format string, args ...any) ([]string, error) {
			rows, err := c.runRecovered(fmt.Sprintf(format, args...))
			return corpus.FormatCopy(rows), err
		}
		whole, err := ask("select %v from %v", outputs, tables)
		var parts []string
		for _, part := range []string{"%v", "not (%v)", "(%v) is null"} {
			if err == nil {
				var some []string
				some, err = ask("select %v from %v where "+part, outputs, tables, where)
				parts = append(parts, some...)
			}
		}
		var counted, summed []string
		if err == nil {
			counted, err = ask("select count(*) from %v where %v", tables, where)
		}
		if err == nil {
			summed, err = ask("select coalesce(sum(case when %v then 1 else 0 end), 0) from %v", where, tables)
		}
		slices.Sort(whole)
		slices.Sort(parts)
		d := &difference{schema: s, statement: st}
		switch {
		case err != nil && isInternal(err):
			d.ours, d.theirs = err.Error(), "an answer"
			return d
		case err != nil:
			c.counts.Errors++
		case !slices.Equal(whole, parts):
			d.ours, d.theirs = fmt.Sprintf("%q with NOT and IS NULL", parts), fmt.Sprintf("%q without the condition", whole)
			return d
		case !slices.Equal(counted, summed):
			d.ours, d.theirs = fmt.Sprintf("%q by count(*)", counted), fmt.Sprintf("%q one by one", summed)
			return d
		case len(whole) == 0:
			c.counts.None++
		default:
			c.counts.Rows++
		}
	}
	return nil
}
