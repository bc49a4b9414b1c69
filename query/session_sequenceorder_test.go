package query_test

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
	"github.com/phantomdb/phantomdb/query/internal/sqltest/testnodes"
	"github.com/phantomdb/phantomdb/query/internal/state/settings"
	"github.com/phantomdb/phantomdb/query/value"
)

// sequenceKeys begins the keys of the states of sequences.
var sequenceKeys = catalog.First.SequenceKey(&catalog.Sequence{})

// sequenceLeader returns the index of the node that leads the shard of the sequences.
func sequenceLeader(t *testing.T, w *testCluster) (leader int) {
	require.Eventually(t, func() bool {
		for leader = range w.Clients {
			for _, led := range w.Clients[leader].LedShards() {
				if led.Span.Contains(sequenceKeys + "z") {
					return true
				}
			}
		}
		return false
	}, time.Minute, 50*time.Millisecond)
	return leader
}

// moveSequences transfers the lease of the sequences to the node with an index.
func moveSequences(t *testing.T, w *testCluster, to int) {
	require.Eventually(t, func() bool {
		from := w.Node(sequenceLeader(t, w) + 1)
		route, _ := from.Locate(sequenceKeys + "z")
		for _, m := range route.Members {
			if m.Node == w.Node(to+1).ID() {
				_ = from.Host().Transfer(t.Context(), consensus.GroupID(route.Shard), m.Replica) // it is repeated
			}
		}
		return sequenceLeader(t, w) == to
	}, time.Minute, 50*time.Millisecond)
}

// A call gets a larger number than each call that has returned before it began, whatever happens to the leaseholder.
func TestSerialsAscendUnderFaults(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootForwarding(t, func(o *cluster.Options) { o.Format, o.DeadAfter = meta.FormatOrderedSequences-1, time.Hour }).testCluster
		var mu sync.Mutex
		highest, seen := int64(0), map[int64]bool{}
		progress := func() int {
			mu.Lock()
			defer mu.Unlock()
			return len(seen)
		}
		ctx, stop := context.WithCancel(t.Context())
		var clients sync.WaitGroup
		defer clients.Wait()
		defer stop()
		for i, s := range append(w.Sessions(t), w.Sessions(t)...) {
			sql := []string{"select nextval('events_id_seq') from generate_series(1, 3)", "insert into events default values returning id"}[i/3]
			clients.Go(func() {
				for ; ctx.Err() == nil; time.Sleep(time.Duration(40+7*i) * time.Millisecond) {
					mu.Lock()
					before := highest
					mu.Unlock()
					r, err := s.Run(ctx, sql)
					if err != nil { // its node is cut off
						continue
					}
					mu.Lock()
					for _, row := range r.Rows {
						n := row[0].Int()
						assert.Greater(t, n, before, "at node %d", i%3+1)
						assert.False(t, seen[n], "%d repeats", n)
						highest, seen[n] = max(highest, n), true
					}
					mu.Unlock()
				}
			})
		}
		goOn := func() {
			before := progress()
			require.Eventually(t, func() bool { return progress() > before+40 }, time.Minute, 100*time.Millisecond)
		}
		isolate := func(stall time.Duration) {
			leader := sequenceLeader(t, w)
			id := func(i int) consensus.NodeID { return w.Node(i%3 + 1).ID() }
			w.Network().Partition([]consensus.NodeID{id(leader)}, []consensus.NodeID{id(leader + 1), id(leader + 2)})
			time.Sleep(stall)
			if stall > time.Second {
				goOn()
			}
			w.Network().Heal()
			goOn()
			moveSequences(t, w, leader) // which still has its old block
		}
		for _, fault := range []func(){
			func() {},
			func() { w.RaiseFormat(t, meta.FormatOrderedSequences) },
			func() { isolate(2 * time.Second) },
			func() { isolate(400 * time.Millisecond) },
			func() { moveSequences(t, w, (sequenceLeader(t, w)+1)%3) },
			func() {
				_, err := w.Node(1).Split(ctx, sequenceKeys)
				require.NoError(t, err)
			},
			func() { sqltest.RunEach(t, w.Sessions(t)[1], "alter sequence events_id_seq increment 2") },
			func() { isolate(2 * time.Second) },
		} {
			fault()
			goOn()
		}
	})
}

// Without a failure, numbers have no gaps, and each reset decides the next one on all nodes.
func TestSerialsFollowEachOtherAcrossNodes(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootForwarding(t)
		sessions := w.Sessions(t)
		expect := func(from, increment int) {
			t.Helper()
			for i := range 6 {
				want := []string{strconv.Itoa(from + i*increment)}
				play(t, sessions[i%3], []step{{"insert into items default values returning id", want}})
				play(t, sessions[(i+1)%3], []step{{"select last_value from items_id_seq", want}})
			}
		}
		run(t, sessions[0], "create table items (id int generated always as identity)")
		expect(1, 1)
		moveSequences(t, w.testCluster, (sequenceLeader(t, w.testCluster)+1)%3)
		expect(7, 1)
		for i, c := range []struct {
			sql             string
			next, increment int
		}{
			{"select setval('items_id_seq', 3)", 4, 1},
			{"begin; truncate items restart identity; rollback", 10, 1},
			{"alter sequence items_id_seq increment 10", 25, 10},
			{"alter table items alter id set increment 2", 77, 2},
			{"alter table items alter id type bigint", 89, 2},
			{"truncate items restart identity", 1, 2},
			{"alter sequence items_id_seq restart 100", 100, 2},
		} {
			sqltest.RunEach(t, sessions[i%3], strings.Split(c.sql, "; ")...)
			expect(c.next, c.increment)
		}
		sqltest.RunEach(t, sessions[0], "begin", "truncate items restart identity")
		play(t, sessions[1], []step{{"set lock_timeout = '50ms'", nil}, {"select nextval('items_id_seq')", []string{"!55P03"}}})
	})
}

// The next leaseholder wraps around, and reserves the very numbers of the former one's block.
func TestCyclingSequenceEndsFormerBlock(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootForwarding(t, func(o *cluster.Options) { o.DeadAfter = time.Hour }).testCluster
		leader := sequenceLeader(t, w)
		s := w.Sessions(t)[(leader+1)%3]
		const three = "select max(nextval('turns')) from generate_series(1, 3)"
		play(t, s, []step{{"create sequence turns maxvalue 20 cycle", nil}, {"select nextval('turns')", []string{"1"}}})
		id := func(i int) consensus.NodeID { return w.Node(i%3 + 1).ID() }
		w.Network().Partition([]consensus.NodeID{id(leader)}, []consensus.NodeID{id(leader + 1), id(leader + 2)})
		time.Sleep(2 * time.Second) // until the majority has a new leaseholder
		play(t, s, []step{{three, []string{"3"}}})
		w.Network().Heal()
		time.Sleep(2 * time.Second) // until the former leaseholder has caught up
		moveSequences(t, w, leader)
		play(t, s, []step{{three, []string{"6"}}})
	})
}

// roundTrips returns the round trips of some work. In virtual time only messages and syncs of the log take any.
func roundTrips(t *testing.T, work func(ctx context.Context) error) int {
	began := time.Now()
	require.NoError(t, work(t.Context()))
	return int(time.Since(began) / (2 * testnodes.Latency))
}

func TestManyRowsDrawTheirNumbersAtOnce(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootForwarding(t)
		s := w.Sessions(t)[(sequenceLeader(t, w.testCluster)+1)%3]
		sqltest.RunEach(t, s, "set "+settings.Forwarding+" = off", "create table parts (id serial, note text) partition by list (note)", "create table rest partition of parts default",
			"create table items (id smallint generated by default as identity, note text)", "insert into lines select generate_series(1, 50)",
			"create sequence other", "create sequence numbers", "create sequence codes", `create table invoices (id numeric default nextval('numbers'), note text,
				code text default 'A-' || nextval('codes'), tenant text default current_setting('app.tenant', true))`)
		const n = 50
		list := func(row string) string { return strings.Repeat(row+", ", n-1) + row }
		for _, table := range []string{"events", "items", "parts", "invoices"} {
			last := 0
			for _, sql := range []string{
				"insert into @ (note) values " + list("('a')"),
				"insert into @ values " + list("(default, 'a')"),
				"insert into @ (note) select n from lines",
				"with w as (select n, nextval('other') from lines) insert into @ (note) select n from w",
				"copy @ (note) from stdin",
			} {
				sql = strings.Replace(sql, "@", table, 1)
				for range 3 { // a plan changes when it is used again
					trips := roundTrips(t, func(ctx context.Context) error {
						return s.RunAll(ctx, sql, func(r *query.Result) (err error) {
							if r.Copy == nil {
								return nil
							}
							for i := 0; i < n && err == nil; i++ {
								err = r.Copy.Add(ctx, []value.Value{value.NewText("a")})
							}
							_, errDone := r.Copy.Done(ctx)
							return errors.Join(err, errDone, r.Copy.Close())
						})
					})
					assert.Less(t, trips, n/2, "%.50s", sql)
					last += n
					play(t, s, []step{{"select count(distinct id), max(id), lastval() from " + table, []string{fmt.Sprintf("%d|%[1]d|%[1]d", last)}}})
				}
			}
		}
	})
}
