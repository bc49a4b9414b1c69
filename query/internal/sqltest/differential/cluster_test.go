package differential_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/transport"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/corpus"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/testnodes"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// A place is a cluster, and where its client is. The client uses the last node.
type place struct {
	name           string
	nodes, buckets int
	leaseholder    consensus.NodeID // of all shards; 0: wherever the cluster puts them
}

var (
	alone         = place{"on one node", 1, 0, 0}
	atLeaseholder = place{"at the leaseholder", 3, 0, 3}
	away          = place{"away from the leaseholder", 3, 0, 1}
	// With a fourth node the client lacks replicas of some shards.
	spread = place{"with shards spread over four nodes", 4, 4, 0}
)

// A variant is a way to run a session.
type variant struct {
	place    place
	name     string
	verifies bool // with SET verify
	// configure sets the shortcuts for a run, and returns what ends it. It may be nil.
	configure func() (end func())
}

func (v variant) String() string {
	return fmt.Sprintf("%s, %s (verify: %t)", v.place.name, v.name, v.verifies)
}

// An answer is the outcome of a step. Its rows are sorted unless the statement orders them.
type answer struct {
	rows    []string
	changed int
	err     error
}

func (a answer) code() string {
	if a.err == nil {
		return ""
	}
	return string(sqlstate.Of(a.err))
}

func (a answer) equals(b answer) bool {
	return a.code() == b.code() && a.changed == b.changed && slices.Equal(a.rows, b.rows)
}

// sortUnlessOrdered sorts the rows of a statement that does not end with an ORDER BY.
func sortUnlessOrdered(sql string, rows []string) []string {
	if strings.LastIndex(sql, "order by") <= strings.LastIndex(sql, ")") {
		slices.Sort(rows)
	}
	return rows
}

// closedLag is short, because each follower read first waits for some of them.
const closedLag = 100 * time.Millisecond

// A testCluster runs one variant.
type testCluster struct {
	*testnodes.Cluster
	variant
	t       *testing.T
	engines []*query.Engine
}

// run returns the answers to the steps of a session, from a new cluster.
func (v variant) run(t *testing.T, s session) (answers []answer) {
	if v.configure != nil {
		defer v.configure()()
	}
	synctest.Test(t, func(t *testing.T) {
		c := v.start(t)
		client := c.engines[v.place.nodes-1].Session()
		defer client.Close(t.Context())
		for _, st := range s.setup {
			c.mustRun(client, st.sql)
		}
		c.moveLeases(v.place.leaseholder)
		c.mustRun(client, fmt.Sprint("set verify = ", v.verifies))
		for _, st := range s.steps {
			answers = append(answers, c.runStep(client, st))
		}
	})
	return answers
}

func (v variant) start(t *testing.T) *testCluster {
	c := &testCluster{variant: v, t: t}
	c.Cluster = testnodes.Start(t, v.place.nodes, func(_ *cluster.Options, o *txn.Options) {
		o.Store.MemTableBytes, o.Programs, o.ClosedLag = 4<<20, query.Programs(), closedLag
	})
	for i, p := range c.Participants {
		client, err := txn.NewClient(c.Node(i+1), p, txn.ClientOptions{Level: txn.Serializable})
		require.NoError(t, err)
		e, err := query.New(c.Node(i+1), client, query.Options{Buckets: v.place.buckets, FS: vfs.NewMem(), TempDir: "/"})
		require.NoError(t, err)
		c.engines = append(c.engines, e)
	}
	return c
}

// moveLeases makes a node the leader of all shards, unless it is 0. If they are many, the rebalancer moves some away again.
func (c *testCluster) moveLeases(to consensus.NodeID) {
	deadline := time.Now().Add(200 * testnodes.Latency)
	for settled := to == 0; !settled && time.Now().Before(deadline); time.Sleep(10 * testnodes.Latency) {
		state, _ := c.Node(1).View()
		settled = len(state.Moves()) == 0
		for _, sh := range state.Shards() {
			group := consensus.GroupID(sh.ID)
			leader := c.Node(1).Host().Leader(group).Node
			if sh.ID == meta.MetaShard || leader == to {
				continue
			}
			settled = false
			if member, isMember := sh.On(to); isMember && leader != 0 {
				_ = c.Node(int(leader)).Host().Transfer(c.t.Context(), group, member.Replica) // the next round tries again
			}
		}
	}
}

func (c *testCluster) ask(s *query.Session, sql string) answer {
	ctx, cancel := context.WithTimeout(c.t.Context(), time.Minute)
	defer cancel()
	r, err := s.Run(ctx, sql)
	if err != nil {
		return answer{err: err}
	}
	return answer{rows: sortUnlessOrdered(sql, corpus.FormatCopy(r.Rows)), changed: r.Changed}
}

func (c *testCluster) mustRun(s *query.Session, sql string) {
	require.NoError(c.t, c.ask(s, sql).err, "%v: %s", c.variant, sql)
}

func (c *testCluster) runStep(client *query.Session, st step) answer {
	switch st.way {
	case atOnce:
		return c.race(st.sql)
	case byOther:
		other := c.engines[0].Session()
		defer other.Close(c.t.Context())
		return c.ask(other, st.sql)
	case afterTransfer:
		if c.place.leaseholder != 0 {
			c.moveLeases(2)
			c.moveLeases(c.place.leaseholder)
		}
	case stale, staleAndSlow:
		time.Sleep(3 * closedLag)
		c.mustRun(client, fmt.Sprint("set read_staleness = ", (2*closedLag).Milliseconds()))
		defer c.ask(client, "reset read_staleness")
		c.ask(client, st.sql) // an idle shard closes timestamps on demand
		time.Sleep(10 * testnodes.Latency)
		if st.way == staleAndSlow && c.place == spread {
			return c.askWithSlowLink(client, st.sql)
		}
	}
	return c.ask(client, st.sql)
}

// askWithSlowLink runs a query once for each link from the client's node, which is then the only slow one. The answers must agree.
func (c *testCluster) askWithSlowLink(client *query.Session, sql string) (first answer) {
	for to := 1; to < c.place.nodes; to++ {
		setDelay := func(d time.Duration) {
			c.Network().SetLink(transport.NodeID(c.place.nodes), transport.NodeID(to), transport.Link{Delay: d})
		}
		setDelay(30 * testnodes.Latency)
		a := c.ask(client, sql)
		setDelay(testnodes.Latency)
		if to == 1 {
			first = a
		} else if !a.equals(first) {
			return answer{err: fmt.Errorf("with a slow link to node %d: %s, and to node 1: %s", to, a.beside(first), first.beside(a))}
		}
	}
	return first
}

// racers is the number of sessions in a race.
const racers = 4

// racerStatements returns the statements of a racer.
func racerStatements(script string, racer int) []string {
	return strings.Split(strings.ReplaceAll(script, "#", strconv.Itoa(racer)), "; ")
}

// race runs a transaction in several sessions, each until it has no conflict. The answer has no rows.
func (c *testCluster) race(script string) answer {
	var errs [racers]error
	var all sync.WaitGroup
	for i := range racers {
		all.Go(func() {
			s := c.engines[i%len(c.engines)].Session()
			defer s.Close(c.t.Context())
			for range 100 {
				var last answer
				for _, sql := range racerStatements(script, i) {
					if last = c.ask(s, sql); last.err != nil {
						break
					}
					time.Sleep(testnodes.Latency) // so that the transactions overlap on one node too
				}
				errs[i] = last.err
				if last.code() != "40001" && last.code() != "40P01" {
					return
				}
				c.ask(s, "rollback")
				time.Sleep(time.Duration(i) * testnodes.Latency)
			}
		})
	}
	all.Wait()
	return answer{err: errors.Join(errs[:]...)}
}
