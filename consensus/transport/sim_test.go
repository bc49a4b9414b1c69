package transport

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/consensus/raftlog"
)

// newPair opens nodes 1 and 2 and returns them with their inboxes.
func newPair(n *Network) (a, b *Sim, atA, atB *inbox) {
	a, b, atA, atB = n.Node(1), n.Node(2), &inbox{}, &inbox{}
	a.Receive(atA)
	b.Receive(atB)
	return a, b, atA, atB
}

// runSim runs a test in a synctest bubble, on a network with virtual time.
func runSim(t *testing.T, o NetworkOptions, f func(t *testing.T, n *Network)) {
	synctest.Test(t, func(t *testing.T) {
		n := NewNetwork(o)
		f(t, n)
		require.NoError(t, n.Close())
	})
}

func advance(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func TestSimPerfectLinkAllocatesNothing(t *testing.T) {
	n := NewNetwork(NetworkOptions{})
	a, b, _, in := newPair(n)
	m := numberedMessages(3)
	a.Send(2, Data, m)
	require.Same(t, m[0].Raft, in.got[0].Raft)
	require.NoError(t, b.Close())
	n.Node(2).Receive(&countingReceiver{})
	require.Zero(t, testing.AllocsPerRun(100, func() { a.Send(2, Data, m) }))
	require.NoError(t, n.Close())
}

func TestSimMarshalCopies(t *testing.T) {
	n := NewNetwork(NetworkOptions{Marshal: true})
	a, b, _, in := newPair(n)
	m := newMessageGenerator(5).messages(20)
	a.Send(2, Data, m)
	require.NoError(t, equal(m, in.got))
	for i := range m {
		if m[i].Raft != nil {
			require.NotSame(t, m[i].Raft, in.got[i].Raft)
		}
	}
	b.Handle("id", func(_ context.Context, _ NodeID, req []byte) ([]byte, error) { return req, nil })
	req := []byte("abc")
	got, err := a.Call(t.Context(), 2, "id", req)
	require.NoError(t, err)
	require.Equal(t, "abc", string(got))
	require.NotSame(t, &req[0], &got[0])
	require.NoError(t, n.Close())
}

func TestSimDelayAndJitter(t *testing.T) {
	const delay, jitter = 5 * time.Millisecond, 3 * time.Millisecond
	runSim(t, NetworkOptions{Default: Link{Delay: delay, Jitter: jitter}}, func(t *testing.T, n *Network) {
		a, _, _, in := newPair(n)
		const count = 500
		var sent []time.Time
		for i := range count {
			sent = append(sent, time.Now())
			a.Send(2, Data, numberedMessagesFrom(i, 1))
			advance(100 * time.Microsecond)
		}
		advance(delay + jitter)
		spread := make(map[time.Duration]bool)
		for i, index := range in.indexes() {
			require.Equal(t, uint64(i), index, "jitter keeps the order")
			took := in.at[i].Sub(sent[i])
			require.GreaterOrEqual(t, took, delay)
			require.LessOrEqual(t, took, delay+jitter)
			spread[took] = true
		}
		require.Equal(t, count, in.len())
		require.Greater(t, len(spread), count/4, "jitter is drawn")
	})
}

// A Precise network spins just before a delivery. In virtual time, which does not advance while a
// goroutine runs, it must not.
func TestSimPreciseInVirtualTime(t *testing.T) {
	runSim(t, NetworkOptions{Precise: true, Default: Link{Delay: 5 * time.Millisecond}}, func(t *testing.T, n *Network) {
		a, _, _, in := newPair(n)
		start := time.Now()
		for i := range 3 {
			a.Send(2, Data, numberedMessagesFrom(i, 1))
		}
		advance(5 * time.Millisecond)
		require.Equal(t, []uint64{0, 1, 2}, in.indexes())
		require.Equal(t, 5*time.Millisecond, in.at[2].Sub(start))
	})
}

// If a link becomes perfect while messages are in transit, later messages do not overtake them.
func TestSimChangeKeepsOrder(t *testing.T) {
	runSim(t, NetworkOptions{Default: Link{Delay: time.Millisecond}}, func(t *testing.T, n *Network) {
		a, _, _, in := newPair(n)
		a.Send(2, Data, numberedMessagesFrom(0, 1))
		n.SetLink(1, 2, Link{})
		a.Send(2, Data, numberedMessagesFrom(1, 1))
		synctest.Wait()
		require.Zero(t, in.len())
		advance(time.Millisecond)
		a.Send(2, Data, numberedMessagesFrom(2, 1))
		require.Equal(t, []uint64{0, 1, 2}, in.indexes())
	})
}

func TestSimBandwidth(t *testing.T) {
	m := numberedMessages(1)
	bytes := frameBytesOf(m)
	// The bandwidth is one message per millisecond.
	runSim(t, NetworkOptions{Default: Link{BytesPerSecond: int64(bytes) * 1000}}, func(t *testing.T, n *Network) {
		a, _, _, in := newPair(n)
		start := time.Now()
		for range 10 {
			a.Send(2, Data, m)
		}
		a.Send(2, Control, m)
		advance(20 * time.Millisecond)
		require.Equal(t, 11, in.len())
		require.Equal(t, time.Millisecond, in.at[0].Sub(start))
		require.Equal(t, time.Millisecond, in.at[1].Sub(start), "control does not wait behind data")
		for i, at := range in.at[1:] {
			require.InDelta(t, float64(i+1)*1e6, float64(at.Sub(start)), 1e3)
		}
	})
}

// sendAndCollect sends count messages over a link and returns their numbers in order of arrival.
func sendAndCollect(t *testing.T, seed uint64, l Link, count int) (got []uint64, s Stats) {
	runSim(t, NetworkOptions{Seed: seed, Default: l}, func(t *testing.T, n *Network) {
		a, _, _, in := newPair(n)
		for i := 0; i < count; i += 10 {
			a.Send(2, Data, numberedMessagesFrom(i, 10))
			advance(time.Millisecond)
		}
		advance(time.Second)
		got, s = in.indexes(), a.Stats()
	})
	return got, s
}

func TestSimFaultsBySeed(t *testing.T) {
	const count = 5000
	for name, l := range map[string]Link{
		"instant": {Loss: 0.2, Duplicate: 0.1, Reorder: 0.05},
		"delayed": {Loss: 0.2, Duplicate: 0.1, Reorder: 0.05, Delay: 3 * time.Millisecond, Jitter: time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			got, s := sendAndCollect(t, 1, l, count)
			again, _ := sendAndCollect(t, 1, l, count)
			require.Equal(t, got, again, "a seed determines the fate of each message")
			other, _ := sendAndCollect(t, 2, l, count)
			require.NotEqual(t, got, other)

			times := make(map[uint64]int)
			late, highest := 0, uint64(0)
			for _, index := range got {
				times[index]++
				if index < highest && times[index] == 1 {
					late++
				}
				highest = max(highest, index)
			}
			twice := 0
			for _, n := range times {
				require.LessOrEqual(t, n, 2)
				twice += n - 1
			}
			// Five standard deviations of these binomials are below 3 %.
			require.InDelta(t, 0.2*count, count-len(times), 0.03*count)
			require.InDelta(t, 0.8*0.1*count, twice, 0.03*count)
			require.InDelta(t, 0.8*0.05*count, late, 0.03*count)
			require.Greater(t, late, 50)
			require.Equal(t, uint64(count-len(times)), s.Out[Data].Dropped)
			require.Equal(t, uint64(count+twice), s.Out[Data].Messages)
		})
	}
}

func TestSimPartition(t *testing.T) {
	n := NewNetwork(NetworkOptions{})
	a, b, atA, atB := newPair(n)
	c, atC := n.Node(3), &inbox{}
	c.Receive(atC)
	all := func() {
		for _, s := range []*Sim{a, b, c} {
			for to := NodeID(1); to <= 3; to++ {
				s.Send(to, Data, numberedMessages(1))
			}
		}
	}
	counts := func() []int { return []int{atA.len(), atB.len(), atC.len()} }
	n.Partition([]NodeID{1, 2}, []NodeID{3})
	all()
	require.Equal(t, []int{2, 2, 1}, counts(), "a node reaches itself and its own side")
	require.Equal(t, uint64(2), c.Stats().Out[Data].Dropped)
	n.Heal()
	all()
	require.Equal(t, []int{5, 5, 4}, counts())
	n.Cut(1, 2)
	all()
	require.Equal(t, []int{8, 7, 7}, counts(), "one direction only")
	require.Zero(t, atA.unreached()+atB.unreached()+atC.unreached(), "a cut is not reported as unreachable")
	require.NoError(t, n.Close())
}

func TestSimCutDropsMessagesInFlight(t *testing.T) {
	runSim(t, NetworkOptions{Default: Link{Delay: 2 * time.Millisecond}}, func(t *testing.T, n *Network) {
		a, b, _, in := newPair(n)
		a.Send(2, Data, numberedMessages(3))
		advance(time.Millisecond)
		n.Cut(1, 2)
		advance(time.Second)
		require.Zero(t, in.len())
		require.Equal(t, uint64(3), b.Stats().In[Data].Dropped)
	})
}

func TestSimRestart(t *testing.T) {
	runSim(t, NetworkOptions{Default: Link{Delay: time.Millisecond}}, func(t *testing.T, n *Network) {
		a, b, lost, old := newPair(n)
		a.Send(2, Data, numberedMessagesFrom(0, 1))
		require.NoError(t, b.Close())
		require.NoError(t, b.Close(), "Close can be repeated")
		a.Send(2, Data, numberedMessagesFrom(1, 1))
		a.Send(2, Data, numberedMessagesFrom(2, 1))
		require.Equal(t, []NodeID{2}, lost.lost, "reported once")
		require.Equal(t, uint64(2), a.Stats().Out[Data].Dropped)

		b = n.Node(2)
		in := &inbox{}
		b.Receive(in)
		require.Panics(t, func() { n.Node(2) }, "the id is in use")
		advance(time.Second)
		require.Zero(t, old.len()+in.len(), "messages in transit to the old node are lost")
		a.Send(2, Data, numberedMessagesFrom(3, 1))
		advance(time.Millisecond)
		require.Equal(t, []uint64{3}, in.indexes())
		require.NoError(t, b.Close())
		a.Send(2, Data, numberedMessagesFrom(4, 1))
		require.Equal(t, []NodeID{2, 2}, lost.lost, "the next outage is reported again")
		b.Send(1, Data, numberedMessages(1))
		require.Equal(t, uint64(1), b.Stats().Out[Data].Dropped, "a closed node sends nothing")
	})
}

// Closing both nodes drops the deliveries in transit, even if the network stays open.
func TestSimCloseDropsDeliveries(t *testing.T) {
	runSim(t, NetworkOptions{Default: Link{Delay: time.Hour}}, func(t *testing.T, n *Network) {
		a, b, _, _ := newPair(n)
		start := time.Now()
		a.Send(2, Data, numberedMessages(1))
		require.NoError(t, b.Close())
		require.NoError(t, a.Close())
		n.deliveries.wg.Wait()
		require.Zero(t, time.Since(start))
	})
}

func TestSimQueueLimit(t *testing.T) {
	m := numberedMessages(1)
	bytes := int64(frameBytesOf(m))
	runSim(t, NetworkOptions{QueueBytes: 10 * bytes, Default: Link{Delay: time.Second}}, func(t *testing.T, n *Network) {
		a, _, lost, in := newPair(n)
		for range 100 {
			a.Send(2, Data, m)
		}
		a.Send(2, Control, m)
		require.Equal(t, uint64(90), a.Stats().Out[Data].Dropped)
		require.Equal(t, uint64(10*bytes), a.Stats().Out[Data].Bytes)
		require.Equal(t, []NodeID{2}, lost.lost)
		advance(time.Second)
		require.Equal(t, 11, in.len(), "each class has its own limit")
		for range 11 {
			a.Send(2, Data, m)
		}
		require.Equal(t, []NodeID{2, 2}, lost.lost, "a new outage after the queue was empty")
	})
}

// Close returns only after the last delivery has left the receiver.
func TestSimCloseWaitsForReceive(t *testing.T) {
	n := NewNetwork(NetworkOptions{})
	a, b := n.Node(1), n.Node(2)
	inside, leave := make(chan struct{}), make(chan struct{})
	var order []string
	b.Receive(receiveFunc(func() {
		close(inside)
		<-leave
		order = append(order, "received")
	}))
	go a.Send(2, Data, numberedMessages(1))
	<-inside
	closed := make(chan struct{})
	go func() {
		b.Close()
		order = append(order, "closed")
		close(closed)
	}()
	for !b.closed.Load() {
		time.Sleep(time.Microsecond)
	}
	close(leave)
	<-closed
	require.Equal(t, []string{"received", "closed"}, order)
	require.NoError(t, n.Close())
}

func TestInvalidNetworkOptions(t *testing.T) {
	n := NewNetwork(NetworkOptions{})
	for _, l := range []Link{{Delay: -1}, {Jitter: -1}, {Loss: -0.1}, {Duplicate: 1.1}, {Reorder: 2}, {BytesPerSecond: -1}} {
		require.Panics(t, func() { n.SetLink(1, 2, l) }, "%+v", l)
		require.Error(t, l.validate())
		require.Panics(t, func() { NewNetwork(NetworkOptions{Default: l}) })
	}
	require.Panics(t, func() { NewNetwork(NetworkOptions{QueueBytes: -1}) })
	require.Panics(t, func() { n.Node(0) })
	require.NoError(t, n.Close())
	require.Panics(t, func() { n.Node(1) }, "closed")
}

// TestSimConcurrency runs senders, link changes, restarts and closing concurrently, for the race
// detector. The messages of each sender arrive in order.
func TestSimConcurrency(t *testing.T) {
	n := NewNetwork(NetworkOptions{Seed: 3, Default: Link{Delay: 20 * time.Microsecond, Jitter: 50 * time.Microsecond}})
	_, _, _, in := newPair(n)
	var group sync.WaitGroup
	for id := NodeID(3); id < 7; id++ {
		s := n.Node(id)
		group.Go(func() {
			for i := range 300 {
				m := numberedMessagesFrom(i, 1)
				m[0].From = raftlog.ReplicaID(id)
				s.Send(2, Data, m)
				s.Send(1, Control, m)
			}
		})
	}
	group.Go(func() {
		for i := range 100 {
			n.SetLink(3, 2, Link{Delay: time.Duration(i%3) * 10 * time.Microsecond})
			n.Cut(4, 1)
			n.Heal()
		}
	})
	group.Wait()
	eventually(t, "everything arrives", func() bool { return in.len() == 4*300 })
	next := make(map[raftlog.ReplicaID]uint64)
	for _, m := range in.got {
		require.Equal(t, next[m.From], m.Raft.GetIndex())
		next[m.From]++
	}
	require.NoError(t, n.Close())
}

// Concurrent first uses of a peer share one route. Otherwise a cut would miss the calls on the replaced one.
func TestSimCreatesARouteOnce(t *testing.T) {
	n := NewNetwork(NetworkOptions{})
	s := n.Node(1)
	for to := NodeID(2); to < 12; to++ {
		var routes [2]route
		var callers sync.WaitGroup
		s.routesMu.Lock()
		for i := range routes {
			callers.Go(func() { routes[i] = s.route(to) })
		}
		time.Sleep(time.Millisecond) // for both to miss the route
		s.routesMu.Unlock()
		callers.Wait()
		require.Same(t, routes[0].callEpoch, routes[1].callEpoch)
	}
	require.NoError(t, n.Close())
}
