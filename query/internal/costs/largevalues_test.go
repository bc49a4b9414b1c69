package costs_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/phantomdb/phantomdb"
)

// startWithArticles starts a cluster with two equal tables, except that the values of long have 10 kB. It returns a client at the
// first node.
func startWithArticles(t *testing.T, nodes int) (*testCluster, *client) {
	c := startClusterWith(t, nodes, phantomdb.Options{LoadWindow: 24 * time.Hour})
	for node := range nodes - 1 {
		c.serveSQL(node)
	}
	admin := c.newClientAt(0, levels[0])
	admin.connect()
	t.Cleanup(admin.close)
	for i, table := range []string{"short", "long"} {
		c.drive([]*client{admin},
			simple("create table "+table+" (id int primary key, views int, body text, doc jsonb, raw bytea, list text[])", ""),
			simple(fmt.Sprintf(`insert into %s select g, 0, s, to_jsonb(s), convert_to(s, 'UTF8'), array[s]
				from generate_series(1, 8) g, (select string_agg(md5(i::text), '') s from generate_series(0, %d) i) s`, table, 320*i), ""))
	}
	return c, admin
}

// No statement sends a large value to the followers unless it changes that value.
func TestUpdateLeavesLargeValuesAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, admin := startWithArticles(t, 3)
		c.settleLeaders(false)
		sentBytes := func() int {
			out, _ := c.nodes[0].Cluster().Traffic().Total()
			return int(out.Bytes)
		}
		for _, definition := range []string{
			"select",
			"create index on long (views, length(body))",
			`create function touch() returns trigger language plpgsql as $$ begin new.views := new.views + 1; return new; end $$;
				create trigger touch before update on long for each row execute function touch()`,
		} {
			c.drive([]*client{admin}, simple(definition, ""))
			for _, sql := range []string{
				"update long set views = views + 1 where id = 1",
				"update long set views = views + 1, body = body || '' where id < 4",
				"update long set views = short.id from short where short.id = long.id",
				"insert into long values (1) on conflict (id) do update set views = long.views + 1",
				"merge into long using short on short.id = long.id when matched then update set views = 7",
			} {
				before := sentBytes()
				c.drive([]*client{admin}, simple(sql, ""))
				assert.Less(t, sentBytes()-before, 10_000, sql)
			}
		}
	})
}

// Among four nodes there is the leaseholder, a follower, and a node without a replica.
func TestLargeValuesCostNoRoundTrip(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := startWithArticles(t, 4)
		time.Sleep(time.Minute) // until replicas have settled
		for _, sql := range []string{
			"select * from {t} where id = 1",
			"select body from {t} where id in (2, 3) for update",
			"select body from {t} where id in (4, 5)",
			"select body from {t} order by id desc limit 3",
			"select count(*) from {t} where body like '%a%'",
			"update {t} set views = views + 1 where id = 6",
			"update {t} set body = reverse(body) where id = 7",
			"insert into {t} as a values (8) on conflict (id) do update set views = a.views + 1",
		} {
			for node := range c.nodes {
				for _, level := range levels {
					count := func(table string) float64 {
						return c.countOperation(&operation{statements: []string{"begin", strings.ReplaceAll(sql, "{t}", table), "commit"}}, node, level)
					}
					assert.LessOrEqual(t, count("long"), count("short"), "%s at node %d, %s", sql, node, level)
				}
			}
		}
	})
}
