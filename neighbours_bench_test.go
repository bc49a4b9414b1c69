package phantomdb_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
)

// BenchmarkNeighbours asks how much a problem on one node costs clients that do not use that node. 8
// clients of the two healthy nodes transfer money between accounts in shards that these two lead. The
// third node has the problem:
//
//   - hotshard: 16 clients there update the same row, in a shard that it leads.
//   - slowdisk: each sync of its disk takes 20 ms longer.
//   - compaction: after a table was loaded, its storage merges the new files.
//
// Each disturbance lasts about 250 ms, or until all files are merged, with 125 ms of calm before and
// after it. ops/s is the rate of transfers during it, calm-ops/s the rate without it, and dip the relative
// loss, negative for a gain. ns/op is the latency of a transfer during it, and pause-ns the longest time
// that one was in progress.
//
// No transfer waits for the third node, so slowdisk should cost nothing: a dip of a few percent is noise,
// and a negative one comes from the processor time that the slow node leaves unused. All nodes share the processors
// here, and hotshard uses a part of them: a good dip is at most a fifth on two cores. Compactions pause while others wait for
// processors, and should cost less than a tenth.
//
//	PHANTOM_MODE=standard go test -run='^$' -bench=Neighbours -count=10 .
func BenchmarkNeighbours(b *testing.B) {
	const clients = 8
	open := harness.Share(b, bootBank) // a trouble ends with its event
	for _, name := range []string{"hotshard", "slowdisk", "compaction"} {
		b.Run(harness.Name("trouble", name, "disk", harness.DiskLabel("sync")), func(b *testing.B) {
			k := open(b, 10_000)
			trouble := troubles[name](b, k.trio)
			// The cluster moves leaders to where there is less to do, every few seconds.
			place := func() {
				for _, key := range k.shards(b) {
					to := max(0, slices.Index(k.starts, key)) % 2
					if key == trouble.shard {
						to = 2
					}
					k.transferLeadership(b, key, to)
				}
			}
			n := k.startNeighbours(b, clients)
			var with, without intervalStats
			harness.Events(b, harness.Spec{Counters: k.counters, Warmup: -1}, func(i int) (harness.Event, error) {
				trouble.prepare()
				place()
				half := func() { time.Sleep(turn / 2) }
				if i == 0 {
					half() // warms up
				}
				calm := n.watch(half)
				bad := n.watch(trouble.have)
				calm = calm.and(n.watch(half))
				with, without = with.and(bad), without.and(calm)
				return harness.Event{Took: clients * bad.took / time.Duration(max(bad.done, 1)), Values: map[string]float64{
					"ops/s": bad.rate(), "calm-ops/s": calm.rate(), "pause-ns": float64(bad.longest),
				}}, nil
			})
			n.leave()
			b.ReportMetric(1-with.rate()/without.rate(), "dip")
			b.ReportMetric(float64(with.errors)/float64(max(with.errors+with.done, 1)), "client-errors/op")
			k.audit(b)
		})
	}
}

// turn is the maximum duration of a disturbance.
const turn = 250 * time.Millisecond

// An intervalStats has the results of the neighbours in an interval.
type intervalStats struct {
	took         time.Duration
	done, errors int64
	longest      time.Duration // for which a transfer was under way in it
}

func (s intervalStats) rate() float64 { return float64(s.done) / max(s.took.Seconds(), 1e-9) }

func (s intervalStats) and(t intervalStats) intervalStats {
	return intervalStats{s.took + t.took, s.done + t.done, s.errors + t.errors, max(s.longest, t.longest)}
}

// neighbours are the clients of the healthy nodes. They transfer money until leave is called.
type neighbours struct {
	leave func()

	mu    sync.Mutex
	now   intervalStats // without its time
	since time.Time
	begun []time.Time // the transfer that each has under way
}

// startNeighbours starts clients that transfer money at the first two nodes.
func (k *bank) startNeighbours(b *testing.B, clients int) *neighbours {
	ctx, cancel := context.WithCancel(b.Context())
	n, over := &neighbours{begun: make([]time.Time, clients)}, atomic.Bool{}
	var work sync.WaitGroup
	for i := range clients {
		work.Go(func() {
			s := k.nodes[i%2].Engine().Session()
			defer s.Close(ctx)
			c := &harness.Client{ID: i, Rand: rand.New(rand.NewPCG(harness.Seed(), uint64(i))), Context: ctx}
			for !over.Load() {
				n.begin(i)
				n.end(i, k.check(k.transfer(s, c)))
			}
		})
	}
	n.leave = func() {
		over.Store(true) // does not cancel the context yet: the outcome of a transfer would be unknown
		work.Wait()
		cancel()
	}
	b.Cleanup(n.leave)
	return n
}

func (n *neighbours) begin(client int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.begun[client] = time.Now()
}

func (n *neighbours) end(client int, err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.age(client)
	n.begun[client] = time.Time{}
	if err != nil {
		n.now.errors++
		return
	}
	n.now.done++
}

// age records how long a client has waited in this interval. The wait may continue after it.
func (n *neighbours) age(client int) {
	if began := n.begun[client]; !began.IsZero() {
		n.now.longest = max(n.now.longest, min(time.Since(began), time.Since(n.since)))
	}
}

// watch returns the results of the neighbours while a function runs.
func (n *neighbours) watch(during func()) intervalStats {
	n.collect()
	during()
	return n.collect()
}

// collect returns their results since the last call.
func (n *neighbours) collect() intervalStats {
	n.mu.Lock()
	defer n.mu.Unlock()
	for i := range n.begun {
		n.age(i)
	}
	s := n.now
	s.took = time.Since(n.since)
	n.now, n.since = intervalStats{}, time.Now()
	return s
}

// A disturbance is a fault or a load that can be turned on and off.
type disturbance struct {
	shard         string // where the shard begins that is to be led by the node in trouble, if there is one
	prepare, have func()
}

var troubles = map[string]func(*testing.B, *trio) disturbance{
	"hotshard": hotShard, "slowdisk": slowDisk, "compaction": compaction,
}

func hotShard(b *testing.B, t *trio) disturbance {
	at := t.create(b, "create table counters (id int primary key, n bigint not null) shard by hash (id) buckets 1")
	require.Len(b, at, 1)
	t.run(b, "insert into counters values (1, 0)")
	return disturbance{at[0], func() {}, func() {
		var work sync.WaitGroup
		var over atomic.Bool
		for range 16 {
			work.Go(func() {
				s := t.nodes[2].Engine().Session()
				defer s.Close(b.Context())
				for !over.Load() {
					_, _ = s.Run(b.Context(), "update counters set n = n + 1 where id = 1")
				}
			})
		}
		time.Sleep(turn)
		over.Store(true)
		work.Wait()
	}}
}

func slowDisk(_ *testing.B, t *trio) disturbance {
	d := &t.disks[2].slow
	return disturbance{"", func() {}, func() {
		d.Store(int64(20 * time.Millisecond))
		time.Sleep(turn)
		d.Store(0)
	}}
}

// compaction loads a table until the node needs a compaction, which it may run only during the disturbance. The other nodes
// compact in between. Each compaction also rewrites the earlier loads, so compactions grow longer, up to the 250 ms of a turn.
func compaction(b *testing.B, t *trio) disturbance {
	t.run(b, "create table loaded (id bigint primary key, v text not null) shard by hash (id) buckets 1")
	rows := 0
	load := func() {
		// Each time all over the table.
		t.run(b, fmt.Sprintf("insert into loaded select i::bigint * 2654435761 %% 4294967296, repeat(md5(i::text), 128) from generate_series(%d, %d) i", rows, rows+249))
		rows += 250
	}
	for _, d := range t.disks {
		d.hold(true)
	}
	others, d := t.disks[:2], t.disks[2]
	return disturbance{"", func() {
		for _, d := range others {
			d.hold(false)
		}
		for i := 0; i < 8 || d.merging.Load() == 0; i++ {
			load()
		}
		for _, d := range others {
			d.hold(true)
		}
	}, func() {
		d.hold(false)
		// The next file follows within less than 10 ms, if there is one.
		for until, quiet := time.Now().Add(turn), 0; quiet < 10 && time.Now().Before(until); quiet++ {
			if time.Sleep(time.Millisecond); d.merging.Load() > 0 {
				quiet = 0
			}
		}
		d.hold(true)
	}}
}

// A transfer that is still running at the end of an interval counts for its longest pause.
func TestPauseSpansIntervals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &neighbours{begun: make([]time.Time, 2)}
		n.begin(0)
		time.Sleep(time.Second)
		s := n.watch(func() { time.Sleep(time.Minute) })
		require.Equal(t, intervalStats{took: time.Minute, longest: time.Minute}, s)
		n.end(0, nil)
		n.begin(1)
		time.Sleep(time.Second)
		n.end(1, nil)
		require.Equal(t, intervalStats{took: time.Second, done: 2, longest: time.Second}, n.collect())
	})
}
