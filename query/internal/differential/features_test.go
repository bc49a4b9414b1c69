package differential_test

import (
	"math/rand/v2"
	"testing"

	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/target/postgres"
)

// A feature has its own tables. Its statements may fail, but then only in one way.
type feature struct {
	name                             string
	schema, statements, finalQueries []string
}

// useFeature adds about count statements of a feature, alone and in transactions.
func (g *generator) useFeature(f feature, count int) {
	g.add(plainly, f.schema...)
	for end := len(g.steps) + count; len(g.steps) < end; {
		if g.IntN(3) > 0 {
			template := g.pick(f.statements)
			g.add(plainly, template, template) // the second meets the plan cache
			continue
		}
		g.add(plainly, "begin isolation level {level}", g.pick(f.statements), g.pick(f.statements), g.pick(f.statements), "{commit|commit|rollback}")
	}
	g.add(plainly, f.finalQueries...)
}

// Long sessions of each feature have PostgreSQL's answers.
func TestFeaturesAgreeWithPostgreSQL(t *testing.T) {
	slowtest.Mark(t)
	ask := postgres.Need(t, "jit=off").Ask(t)
	for _, f := range features {
		t.Run(f.name, func(t *testing.T) {
			for i := range sessions(1, 20) {
				g := &generator{Rand: rand.New(rand.NewPCG(seedOf(i), 0))}
				g.useFeature(f, 300)
				compareWithPostgreSQL(t, ask, seedOf(i), session{g.steps[:len(f.schema)], g.steps[len(f.schema):]})
			}
		})
	}
}

var features = []feature{{
	name: "extensions",
	schema: []string{
		"create extension citext", "create extension hstore", "create extension ltree",
		"create table names (name citext primary key, city citext, more hstore, path ltree, due money) {|shard by range|shard by hash (name) buckets 3}",
		"create index on names ({city|path|due})",
		`insert into names select 'Na' || g, (array['rome', 'Rome', 'OSLO', null])[1 + g % 4], hstore('k' || g % 3, g::text), ('a.' || g % 5)::ltree, g
			from generate_series(1, 100) g`,
	},
	statements: []string{
		"select * from names where name {=|<|>=|like} '{na|NA|Na}{size}'",
		"select name from names where city {=|>|<>} '{ROME|oslo}' order by name {asc|desc} limit {size}",
		"select lower(city), count(*), sum(due) from names group by city",
		"select count(*) from names a join names b using ({city|path}) where a.more ? 'k{0|1}'",
		"select name from names where path {<@|@>|=|>} '{a|a.1|a.2.b}' and due < '{size}'",
		"insert into names values ('{na|NA}{size}', 'Oslo') {|on conflict (name) do update set due = names.due * 2}",
		"update names set name = upper(name), more = more || 'x=>1', path = path || 'b'::text where name = 'nA{size}' returning *",
		"delete from names where name in ('NA{size}', 'na{size}')",
	},
	finalQueries: []string{"select * from names"},
}}
