package differential_test

import (
	"math/rand/v2"
	"testing"

	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/target/postgres"
)

// A feature has its own tables. None of its statements fails, which would abort a transaction.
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
		"insert into names values ('{na|NA}{size}', 'Oslo') {on conflict do nothing|on conflict (name) do update set due = names.due * 2}",
		"update names set name = upper(name), more = more || 'x=>1', path = path || 'b'::text where name = 'nA{size}' returning *",
		"delete from names where name in ('NA{size}', 'na{size}')",
	},
	finalQueries: []string{"select * from names"},
}, {
	name: "classes",
	schema: []string{
		"create extension pg_trgm", "create extension hstore", "create extension ltree", "create extension btree_gin",
		"create table found (id int primary key, n int, name text, more hstore, path ltree, net inet, doc jsonb) {|shard by range|shard by hash (id) buckets 3}",
		"create index on found using gin (n, name gin_trgm_ops, more, doc {|jsonb_path_ops})",
		`insert into found select g, g % 9 - 2, concat((array['Tea pot', 'teapots', 'a_tea%', 'Cafe-tea', ''])[1 + g % 5], ' ', g % 7 * 11), hstore('k' || g % 3, nullif(g % 4, 0)::text),
			subltree(concat_ws('.', 'a' || g % 2, 'b' || g % 3, 'Cc_d')::ltree, 0, g % 7 % 4), set_masklen('10.0.0.0'::inet + g * 5, 20 + g % 13),
			(array[o, jsonb_build_array(o), jsonb_build_object('a', jsonb_build_array(o, 1.0)), jsonb_build_object('a', o)])[1 + g % 4]
			from generate_series(1, 150) g, jsonb_build_object('a', g % 5 - 2, 'b', (array['"x"', '"xy"', 'true', 'null', '["x"]', '[]', '2.5'])[1 + g % 7]::jsonb) o`,
		"create index on found using gist (path, net inet_ops)",
	},
	statements: []string{
		`select id from found where name {like|ilike} '{|%|%|_}{tea|Tea|a pot|afe|a\_t|ea\%|tea 1|2}{|%|%|_%|%11|% 22}' {||escape '\'|escape '_'|escape ''}`,
		`select id from found where name {~|~*} '{||^|\m|(?i)}{tea|Tea|(tea)+|(pot)?|caf[ex]|t.a}{|pot| pot|s*|(?!pot)|% 1}{||$|.*33$}' {|or name ~ concat_ws(chr(124), 'pots', '44$')}`,
		"select id from found where name {%|%>|%>>|=} '{teapot|tea pot 11|Cafe-tea 0|cafe|}'",
		"select id from found where similarity('{teapot|tea 11|}', name) {>|>=|<|=} {0|0.25|0.5|1}",
		"set pg_trgm.{|word_}similarity_threshold = {0|0.2|0.7}",
		"select id from found where n {=|<|<=|>|>=} {-1|3|5000000000|2.5} {and|or} more {? 'k1'|@> 'k1=>2'|@> 'k0=>NULL'|@> ''|?& array['k1', null]}",
		"select id from found where path {<@|@>|=} '{|a1|a1.b2|a0.b0.Cc_d.e}'",
		"select id from found where path ~ '{a1|*|!a0|a*|A1@}{|.b1|.*}{|.*|.Cc_d|.d%|.!b1}' or path @ '{b2|C*|!b1} & {a0|cc_d@}'",
		"select id from found where net {<<|<<=|>>|>>=|&&|=} '{10.0.1.4|10.0.0.0|10.0.2.200|::}/{8|20|23|27|32}'",
		`select id from found where doc @@ '{|strict} ${|[*]|.a|.a[*]|.*|.**}{.a|.b|.b[0]|.a.abs()} {==|==|<|>=|!=} {1|-1|"x"|null|true} {||&& exists($.b ? (@ == "x"))}'`,
		`select id from found where doc {@?|@?|@@} '${|.a|[0]} ? ({|!}({1|2.50|"x"} {==|<|>} {@|@.a|@.b|$.a})){|.b}'`,
		"select a.id, b.id from found a join found b on {b.net << a.net|b.path <@ a.path|b.name % a.name|b.name like a.name} where a.id in ({size}, {size})",
		"update found set {name = concat(name, id)|path = 'a1.b2'|more = null|net = net + 256|id = -id} where id = {size}",
		"delete from found where name like '%pot 1%' and id < {size}",
	},
}}
