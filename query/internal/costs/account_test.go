package costs_test

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb"
)

// In virtual time nothing takes CPU time. So the account must explain the whole latency by waits, and any time that it calls running is a
// wait that no code has charged.

// An accountedSession is a connection whose statements the test times.
type accountedSession struct {
	*pgconn.PgConn
	c *testCluster
}

func (c *testCluster) connectTo(node int) *accountedSession {
	config, err := pgconn.ParseConfig("postgres://root@" + sqlAddress(node) + "/phantom?sslmode=disable")
	require.NoError(c.t, err)
	config.DialFunc = func(ctx context.Context, _, address string) (net.Conn, error) { return c.net.Dial(ctx, address) }
	conn, err := pgconn.ConnectConfig(c.t.Context(), config)
	require.NoError(c.t, err)
	c.t.Cleanup(func() { _ = conn.Conn().Close() })
	return &accountedSession{conn, c}
}

func (s *accountedSession) run(sql string) [][][]byte {
	results, err := s.Exec(s.c.t.Context(), sql).ReadAll()
	require.NoError(s.c.t, err, sql)
	return results[len(results)-1].Rows
}

// copyIn copies a row after a pause. pgconn's CopyFrom waits for a mutex, which would stop virtual time.
func (s *accountedSession) copyIn(pause time.Duration) {
	t, wire := s.c.t, s.Frontend()
	wire.Send(&pgproto3.Query{String: "copy b (a) from stdin"})
	require.NoError(t, wire.Flush())
	for {
		m, err := wire.Receive()
		require.NoError(t, err)
		switch m := m.(type) {
		case *pgproto3.CopyInResponse:
			time.Sleep(pause) // virtual time: the client is slow
			wire.Send(&pgproto3.CopyData{Data: []byte("1\n")})
			wire.Send(&pgproto3.CopyDone{})
			require.NoError(t, wire.Flush())
		case *pgproto3.ErrorResponse:
			require.Fail(t, m.Message)
		case *pgproto3.ReadyForQuery:
			return
		}
	}
}

// sharesOf returns the parts of the time of some work at the last node, as shares of what its client has measured. Their keys are such as
// "log_sync 1".
func (c *testCluster) sharesOf(work func()) map[string]float64 {
	engine := c.nodes[len(c.nodes)-1].Engine()
	time.Sleep(time.Second) // virtual time: the next call of each statement is a sample
	before, began := engine.Account(), time.Now()
	work()
	took, shares := time.Since(began), map[string]float64{}
	c.settle()
	for _, p := range engine.Account() {
		shares[fmt.Sprint(p.State, " ", p.Node)] += float64(p.Time) / float64(took)
	}
	for _, p := range before {
		shares[fmt.Sprint(p.State, " ", p.Node)] -= float64(p.Time) / float64(took)
	}
	return shares
}

// requireAccount fails unless waits explain the whole time, and the parts whose keys begin with want have most of it.
func requireAccount(t *testing.T, name, want string, shares map[string]float64) {
	var all, unexplained, wanted float64
	for key, share := range shares {
		all += share
		if strings.HasPrefix(key, "running") || strings.HasPrefix(key, "cpu_wait") {
			unexplained += share
		}
		if strings.HasPrefix(key, want) {
			wanted += share
		}
	}
	assert.InDelta(t, 1, all, 0.02, "%s: %v", name, shares)
	assert.Less(t, unexplained, 0.02, "%s: %v", name, shares)
	assert.Greater(t, wanted, 0.7, "%s: %v", name, shares)
}

func startAccountedCluster(t *testing.T) (c *testCluster, s *accountedSession) {
	c = startClusterWith(t, 3, phantomdb.Options{LoadWindow: time.Hour}) // so that the first node stays the leader
	time.Sleep(10 * time.Second)                                         // virtual time: the shards get their replicas
	c.serveSQL(0)
	s = c.connectTo(0)
	s.run("create table a (id int primary key, n int); create table b (id serial primary key, a int references a)")
	s.run("insert into a select i, 0 from generate_series(1, 100) i")
	time.Sleep(10 * time.Second) // virtual time: statistics and leases settle
	return c, c.connectTo(2)
}

func TestAccountFollowsSyncsAndMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, s := startAccountedCluster(t)
		writes := map[string]func(){
			"forwarded statement": func() { s.run("update a set n = n + 1 where id = 1") },
			"forwarded batch":     func() { s.run("begin; update a set n = 1 where id = 2; update a set n = 1 where id = 3; commit") },
			"implicit block": func() {
				s.run("set statement_forwarding = off; update a set n = 2 where id = 4; reset statement_forwarding")
			},
			"block": func() {
				for _, sql := range []string{"begin", "update a set n = 2 where id = 5", "insert into b (a) values (5)", "commit"} {
					s.run(sql)
				}
			},
			"copy":          func() { s.copyIn(0) },
			"advisory lock": func() { s.run("select pg_advisory_lock(1), pg_advisory_unlock(1)") },
			"ddl":           func() { s.run("create table c (id int primary key)"); s.run("drop table c") },
		}
		for _, x := range []struct {
			want          string
			message, sync time.Duration
		}{{"log_sync", 0, 20 * time.Millisecond}, {"other_nodes", 20 * time.Millisecond, 0}} {
			c.setDelays(x.message, x.sync)
			for name, work := range writes {
				want := x.want
				if name == "ddl" { // it also waits for leases to end
					want = ""
				}
				requireAccount(t, name, want, c.sharesOf(work))
			}
		}
		requireAccount(t, "read", "other_nodes 1", c.sharesOf(func() { s.run("select sum(n) from a where id < 50") }))
		c.setDelays(0, 0)
	})
}

// A commit waits for the leader's disk, and for the faster one of the followers'.
func TestAccountNamesTheNodeWithTheSlowDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, s := startAccountedCluster(t)
		for want, millis := range map[string][]time.Duration{"log_sync 1": {30, 1, 1}, "log_sync 2": {1, 20, 30}, "log_sync 3": {1, 30, 20}} {
			for i, d := range c.disks {
				d.mu.Lock()
				d.delay = millis[i] * time.Millisecond
				d.mu.Unlock()
			}
			time.Sleep(time.Second) // virtual time: the slower follower catches up
			requireAccount(t, want, want, c.sharesOf(func() { s.run("update a set n = n + 1 where id = 1") }))
		}
	})
}

func TestAccountHasLocksSleepAndClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, s := startAccountedCluster(t)
		holder := c.connectTo(0)
		s.run("set default_transaction_isolation = 'read committed'")
		for holds, waits := range map[string]string{
			"update a set n = 1 where id = 1":          "update a set n = 2 where id = 1",
			"select from a where id = 2 for update":    "begin; select from a where id = 2 for share; commit",
			"lock table a":                             "select count(*) from a",
			"insert into a values (1000, 0)":           "lock table a; select",
			"select pg_advisory_xact_lock(7)":          "select pg_advisory_xact_lock(7)",
			"select from a where id = 3 for key share": "alter table a add column m int",
		} {
			holder.run("begin isolation level read committed; " + holds)
			released := make(chan error, 1)
			time.AfterFunc(4*time.Second, func() { released <- holder.Exec(t.Context(), "commit").Close() })
			requireAccount(t, waits, "locks", c.sharesOf(func() { s.run(waits) }))
			require.NoError(t, <-released)
		}
		// A forwarded batch gives a sleep and a timeout to their statements, and not to its last one.
		s.run("select pg_stat_statements_reset()")
		holder.run("begin isolation level read committed; update a set n = 1 where id = 6")
		require.Error(t, s.Exec(t.Context(), "begin; update a set n = 3 where id = 5; select pg_sleep(0.1); set local lock_timeout = 200; update a set n = n where id = 6; commit").Close())
		holder.run("commit")
		s.run("rollback")
		require.Equal(t, "[[select pg_sleep($1) clock 1] [update a set n = n where id = $1 locks 1]]",
			fmt.Sprintf("%s", s.run("select trim(query), state, cause_node from phantom_stat_time where time > 50 and query is not null order by 1")))

		requireAccount(t, "sleep", "clock 3", c.sharesOf(func() { s.run("select pg_sleep(1)") }))
		requireAccount(t, "slow client", "client 3", c.sharesOf(func() { s.copyIn(time.Second) }))

		// A statement that fails has its time too, although pg_stat_statements does not count it.
		holder.run("begin; lock table a")
		s.run("set lock_timeout = '2s'")
		requireAccount(t, "timeout", "locks", c.sharesOf(func() { require.Error(t, s.Exec(t.Context(), "delete from a where id = 9").Close()) }))
		require.Empty(t, holder.run("select from pg_stat_statements where query like 'delete from a%'"))
		rows := holder.run("select node, calls, round(sum(time) / 100) from phantom_stat_time where query like 'delete from a%' group by 1, 2")
		require.Equal(t, [][][]byte{{[]byte("3"), []byte("1"), []byte("20")}}, rows, "another node shows it")
	})
}

// The parts of each statement add up to its time in pg_stat_statements and in EXPLAIN ANALYZE, and the node's account survives a reset.
func TestAccountAddsUpByStatement(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, s := startAccountedCluster(t)
		c.setDelays(2*time.Millisecond, 5*time.Millisecond)
		defer c.setDelays(0, 0)
		before := c.nodes[2].Engine().Account().Total()
		s.run("select pg_stat_statements_reset()")
		require.GreaterOrEqual(t, c.nodes[2].Engine().Account().Total(), before)
		for i := range 10 {
			s.run("update a set n = n + 1 where id = " + strconv.Itoa(i+1))
			s.run("select sum(n) from a")
		}
		rows := s.run(`select s.query, total_exec_time, coalesce(sum(time), 0) from pg_stat_statements s left join phantom_stat_time t using (queryid)
			where s.calls = 10 group by 1, 2`)
		require.Len(t, rows, 2)
		number := func(text []byte) float64 {
			v, err := strconv.ParseFloat(string(text), 64)
			require.NoError(t, err)
			return v
		}
		for _, r := range rows {
			require.InEpsilon(t, number(r[1]), number(r[2]), 0.01, "%s", r[0])
		}
		plan := fmt.Sprintf("%s", s.run("explain analyze select pg_sleep(0.5), n from a where id = 7"))
		require.Regexp(t, `time: clock on node 3 500\.\d+ ms, other_nodes on node 1 4\.\d+ ms.*execution: 504\.`, plan)
		require.NotContains(t, plan, "earlier tries")

		// The row has changed during the wait, so the statement is retried.
		holder := c.connectTo(0)
		holder.run("begin; update a set n = n + 1 where id in (7, 8)")
		time.AfterFunc(time.Second, func() { holder.run("commit") })
		plan = fmt.Sprintf("%s", s.run("explain analyze update a set n = n + (select n from a where id = 8) where id = 7"))
		require.Regexp(t, `earlier tries: locks on node 1 \d{3,4}\.`, plan)
	})
}
