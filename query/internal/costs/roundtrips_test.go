package costs_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/budget"
	"github.com/phantomdb/phantomdb/query/internal/state/runner"
)

// An operation is a case of testdata/roundtrips.txt.
type operation struct {
	name, mode         string
	before, statements []string
	limits             []float64 // by place; nil for none
}

func readOperations(t testing.TB) (all []*operation) {
	text, err := os.ReadFile("testdata/roundtrips.txt")
	require.NoError(t, err)
	var op *operation
	for line := range strings.Lines(string(text)) {
		line = strings.TrimSpace(line)
		switch key, rest, _ := strings.Cut(line, ": "); {
		case line == "" || line[0] == '#':
		case strings.HasPrefix(line, "== "):
			op = &operation{name: line[len("== "):]}
			all = append(all, op)
		case key == "mode":
			op.mode = rest
		case key == "limit":
			op.limits = make([]float64, len(places))
			_, err := fmt.Sscan(rest, &op.limits[0], &op.limits[1], &op.limits[2])
			require.NoError(t, err, line)
		case key == "before":
			op.before = append(op.before, rest)
		case strings.HasPrefix(key, "for "):
			for _, i := range strings.Fields(key)[1:] {
				op.statements = append(op.statements, strings.Split(strings.ReplaceAll(rest, "{i}", i), " ;; ")...)
			}
		default:
			op.statements = append(op.statements, line)
		}
	}
	return all
}

// requests returns the messages of try n, in the groups after which the client waits.
func (op *operation) requests(n int) (all []exchange) {
	var messages []pgproto3.FrontendMessage
	for i, sql := range op.statements {
		messages = append(messages, &pgproto3.Parse{Query: strings.ReplaceAll(sql, "{n}", fmt.Sprint(n))})
		if messages = append(messages, execution("", nil)...); op.mode == "pipeline" && i < len(op.statements)-1 {
			messages = messages[:len(messages)-1] // its Sync
		} else {
			all, messages = append(all, newExchange("", messages...)), nil
		}
	}
	return all
}

// The places of a client: at the leaseholder of all shards, at another node, and at the worst node when shards are led by all.
var places = []string{"leaseholder", "other", "spread"}

// roundTrips has the sequential round trips between nodes, by the name of a case.
type roundTrips map[string]float64

func caseName(op *operation, place, level string) string {
	return fmt.Sprintf("op=%s/at=%s/level=%s", op.name, place, strings.ReplaceAll(level, " ", "-"))
}

// countRoundTrips counts all operations at all places and levels. A part of them would meet other row IDs, and so other shards.
func countRoundTrips(t *testing.T) roundTrips {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	defer func(usual func(uint64) int64) { runner.FirstRowID = usual }(runner.FirstRowID)
	first := int64(1 << 61)
	runner.FirstRowID = func(uint64) int64 { first += 1 << 40; return first }
	all, operations := roundTrips{}, readOperations(t)
	for buckets, nodes := range []map[string][]int{{"leaseholder": {0}, "other": {2}}, {"spread": {0, 1, 2}}} {
		synctest.Test(t, func(t *testing.T) {
			// With a shorter load window, leaders would follow the only client.
			c := startClusterWith(t, 3, phantomdb.Options{Buckets: 6 * buckets, LoadWindow: 24 * time.Hour, Wall: movingWall()})
			c.serveSQL(0)
			c.serveSQL(1)
			c.loadRoundTripTables(buckets > 0)
			for _, place := range slices.Sorted(maps.Keys(nodes)) {
				for _, level := range levels {
					for _, op := range operations {
						for _, node := range nodes[place] {
							name := caseName(op, place, level)
							all[name] = max(all[name], c.countOperation(op, node, level))
						}
					}
				}
			}
		})
	}
	return all
}

// movingWall returns a clock that shows no microsecond twice. Virtual time stands still between a Parse and its Execute, so the second
// timestamp would be ahead of the clock, and its read would cost a proposal.
func movingWall() func() time.Time {
	var mu sync.Mutex
	var last time.Time
	return func() time.Time {
		mu.Lock()
		defer mu.Unlock()
		if last = last.Add(time.Microsecond); time.Now().After(last) {
			last = time.Now()
		}
		return last
	}
}

func (c *testCluster) loadRoundTripTables(spreadsLeaders bool) {
	text, err := os.ReadFile("testdata/roundtrips.sql")
	require.NoError(c.t, err)
	admin := c.newClientAt(0, levels[0])
	admin.connect()
	defer admin.close()
	for _, sql := range strings.Split(strings.TrimSpace(string(text)), "\n")[1:] {
		c.drive([]*client{admin}, simple(sql, ""))
	}
	c.settleLeaders(spreadsLeaders)
}

// settleLeaders waits until each node has all shards. The first node leads them, or else all nodes in turn.
func (c *testCluster) settleLeaders(spreadsLeaders bool) {
	for settled := false; !settled; {
		time.Sleep(time.Second) // of virtual time, for replicas and leaders to move
		state, _ := c.nodes[0].Cluster().View()
		settled = len(state.Moves()) == 0
		shards := slices.SortedFunc(slices.Values(state.Shards()), func(a, b *meta.Shard) int { return strings.Compare(a.Span.Start, b.Span.Start) })
		for i, sh := range shards {
			group, want := consensus.GroupID(sh.ID), c.nodes[0].Cluster().ID()
			if spreadsLeaders && sh.ID != meta.MetaShard {
				want = c.nodes[i%len(c.nodes)].Cluster().ID()
			}
			leader := c.nodes[0].Cluster().Host().Leader(group).Node
			member, isMember := sh.On(want)
			if settled = settled && leader == want && len(sh.Members) == len(c.nodes); leader != want && leader != 0 && isMember {
				_ = c.nodes[leader-1].Cluster().Host().Transfer(c.t.Context(), group, member.Replica) // the next round tries again
			}
		}
	}
}

const (
	// tries lets the first ones fill caches and renew leases.
	tries      = 3
	hotClients = 16
	// idlePause is longer than the leases of shards, schemas and sequences.
	idlePause = 3 * time.Second
)

// countOperation returns the least round trips of some tries by a client at a node.
func (c *testCluster) countOperation(op *operation, node int, level string) float64 {
	clients := []*client{c.newClientAt(node, level)}
	for op.mode == "hot" && len(clients) < hotClients {
		clients = append(clients, c.newClientAt(node, level))
	}
	for _, cl := range clients {
		cl.connect()
		defer cl.close()
	}
	least := math.MaxInt
	for range tries {
		if op.mode == "idle" || op.mode == "connect" {
			time.Sleep(idlePause) // of virtual time, so that leases expire unless they are renewed
		}
		for _, sql := range op.before {
			time.Sleep(time.Millisecond) // so that its snapshot has the last try at another node
			c.drive(clients[:1], simple(sql, ""))
		}
		c.tries++
		requests := op.requests(c.tries)
		time.Sleep(time.Millisecond) // or timestamps would run ahead of the clock
		if op.mode == "connect" {
			clients[0].close()
			requests = append([]exchange{clients[0].open()}, requests...)
		}
		least = min(least, c.drive(clients, requests...))
	}
	return float64(least) / 2 / float64(len(clients))
}

// drive has each client send the requests, each after the response to the one before. Messages between nodes travel in hops, all at
// once, while clients, disks and CPUs take no time. It returns the hops until the last response.
func (c *testCluster) drive(clients []*client, requests ...exchange) (hops int) {
	c.settle()
	c.net.hold(true)
	defer c.settle()
	defer c.net.hold(false)
	next, deadline := make([]int, len(clients)), time.Now().Add(time.Minute)
	for running := len(clients); running > 0; {
		synctest.Wait()
		hasMoved := false
		for i, cl := range clients {
			if next[i] > len(requests) {
				continue
			}
			if hasMoved = cl.exchangeBytes() || hasMoved; next[i] > 0 && !cl.isReady() {
				continue
			}
			switch responses, _ := describeResponses(cl.responses); {
			case len(responses) > 0 && strings.Contains(responses[0], "ERROR: "):
				c.t.Fatalf("%.300q: %s", requests[next[i]-1].request, responses[0])
			case next[i] == len(requests):
				running--
			default:
				cl.write(requests[next[i]])
			}
			next[i], cl.responses, hasMoved = next[i]+1, cl.responses[:0], true
		}
		if hasMoved {
			continue
		}
		// Virtual time catches up with the wall clock. A timestamp that is ahead of either would cost a proposal or an announcement.
		time.Sleep(max(time.Microsecond, time.Until(c.wall())))
		if synctest.Wait(); c.net.deliverAll() {
			hops++
		} else { // a node waits for a timer
			require.True(c.t, time.Now().Before(deadline), "no response to %.300q", requests[0].request)
			time.Sleep(100 * time.Microsecond)
		}
	}
	return hops
}

// checkRoundTrips checks the round trips against their limits and budgets. Those of many clients at once depend on their order, and have
// only limits.
func checkRoundTrips(t *testing.T, file *budget.File) {
	all := countRoundTrips(t)
	for _, op := range readOperations(t) {
		for _, level := range levels {
			counts := budget.Counts{}
			for i, place := range places {
				name := caseName(op, place, level)
				if counts["at-"+place] = int64(math.Ceil(all[name])); op.limits != nil && all[name] > op.limits[i] {
					t.Errorf("%s takes %v round trips, and its limit is %v", name, all[name], op.limits[i])
				}
			}
			if op.mode != "hot" {
				file.Check(t, fmt.Sprintf("round-trips/%s/%s", op.name, strings.ReplaceAll(level, " ", "-")), counts)
			}
		}
	}
}

// countsVariable names the file to which TestRoundTripsForBenchmark writes. Virtual time needs a test.
const countsVariable = "PHANTOMDB_TEST_ROUND_TRIPS"

func TestRoundTripsForBenchmark(t *testing.T) {
	if os.Getenv(countsVariable) == "" {
		t.Skip("BenchmarkRoundTrips runs it")
	}
	text, err := json.Marshal(countRoundTrips(t))
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(os.Getenv(countsVariable), text, 0o600))
}

// BenchmarkRoundTrips asks how many round trips between three nodes follow each other in an SQL operation, for a client at the
// leaseholder, at another node, and with shards on all nodes. They are counted in virtual time.
//
//	PHANTOM_MATRIX=full go test -run='^$' -bench=RoundTrips ./query/internal/costs
func BenchmarkRoundTrips(b *testing.B) {
	file := b.TempDir() + "/counts.json"
	count := sync.OnceValues(func() (all roundTrips, err error) {
		cmd := exec.Command(os.Args[0], "-test.run=^TestRoundTripsForBenchmark$")
		cmd.Env = append(os.Environ(), countsVariable+"="+file)
		if out, err := cmd.CombinedOutput(); err != nil {
			return nil, fmt.Errorf("%w: %s", err, out)
		}
		text, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		return all, json.Unmarshal(text, &all)
	})
	for _, op := range readOperations(b) {
		if !harness.Full() && !slices.Contains([]string{"select-12-keys", "tpcb", "new-order"}, op.name) {
			continue
		}
		for _, level := range harness.Points(levels[:1], levels) {
			b.Run(harness.Name("op", op.name, "level", strings.ReplaceAll(level, " ", "-")), func(b *testing.B) {
				harness.Begin(b)
				all, err := count()
				require.NoError(b, err)
				b.ReportMetric(0, "ns/op") // which omits it
				for _, place := range places {
					b.ReportMetric(all[caseName(op, place, level)], place+"-trips/op")
				}
			})
		}
	}
}
