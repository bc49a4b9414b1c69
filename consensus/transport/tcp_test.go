package transport

import (
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// tcpNodes is the address book of a test's nodes.
type tcpNodes struct {
	mu    sync.Mutex
	addrs map[NodeID]string
}

func newTCPNodes() *tcpNodes { return &tcpNodes{addrs: make(map[NodeID]string)} }

func (s *tcpNodes) resolve(id NodeID) (string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if a, ok := s.addrs[id]; ok {
		return a, nil
	}
	return "", fmt.Errorf("unknown node %d", id)
}

func (s *tcpNodes) move(id NodeID, addr string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.addrs[id] = addr
}

// open opens a node and registers its address.
func (s *tcpNodes) open(t testing.TB, id NodeID, change func(*TCPOptions)) *TCP {
	o := TCPOptions{Node: id, Resolve: s.resolve, DialBackoff: time.Millisecond, MaxDialBackoff: 20 * time.Millisecond}
	if change != nil {
		change(&o)
	}
	n, err := ListenTCP(o)
	require.NoError(t, err)
	t.Cleanup(func() { n.Close() })
	s.move(id, n.Addr().String())
	return n
}

// openWithInbox opens a node whose messages go to the returned inbox.
func (s *tcpNodes) openWithInbox(t testing.TB, id NodeID, change func(*TCPOptions)) (*TCP, *inbox) {
	n, in := s.open(t, id, change), &inbox{}
	n.Receive(in)
	return n, in
}

// eventually waits until ok returns true. The limit is generous because tests share the machine.
func eventually(t testing.TB, what string, ok func() bool) {
	t.Helper()
	require.Eventually(t, ok, 20*time.Second, time.Millisecond, what)
}

func TestTCPOrderAndCounters(t *testing.T) {
	s := newTCPNodes()
	a, _ := s.openWithInbox(t, 1, nil)
	b, in := s.openWithInbox(t, 2, nil)
	const n = 20000
	all := numberedMessages(n)
	for i := 0; i < n; i += 10 {
		a.Send(2, Data, all[i:i+10])
	}
	a.Send(2, Control, numberedMessages(3))
	eventually(t, "all arrive", func() bool { return in.len() == n+3 }) // they are counted before they are delivered
	var last uint64
	seen := 0
	for _, index := range in.indexes() {
		if index >= 3 { // the control messages are 0 to 2 and may arrive in between
			require.Greater(t, index, last)
			last = index
			seen++
		}
	}
	require.Equal(t, n-3, seen)
	eventually(t, "the sender counted", func() bool { return a.Stats().Out[Control].Messages == 3 && a.Stats().Out[Data].Messages == n })
	require.Equal(t, a.Stats().Out, b.Stats().In)
	require.Zero(t, a.Stats().Reconnects)
}

func TestTCPCarriesEveryMessage(t *testing.T) {
	s := newTCPNodes()
	a, _ := s.openWithInbox(t, 1, nil)
	_, in := s.openWithInbox(t, 2, nil)
	r := newMessageGenerator(7)
	var all []Message
	for range 200 {
		m := r.messages(1 + r.IntN(20))
		a.Send(2, Data, m)
		all = append(all, m...)
	}
	eventually(t, "all arrive", func() bool { return in.len() == len(all) })
	require.NoError(t, equal(all, in.got))
}

// Messages can be much larger than writeTarget and the read buffer.
func TestTCPLargeMessages(t *testing.T) {
	s := newTCPNodes()
	a, _ := s.openWithInbox(t, 1, nil)
	_, in := s.openWithInbox(t, 2, nil)
	var all []Message
	for i, size := range []int{100 << 10, 1 << 20, 1<<20 + 1, 9 << 20, 10} {
		data := make([]byte, size)
		for j := range data {
			data[j] = byte(j*7 + i)
		}
		all = append(all, Message{Group: 1, Raft: &pb.Message{Type: pb.MsgApp.Enum(), Entries: []*pb.Entry{{Term: proto.Uint64(1), Data: data}}}})
	}
	a.Send(2, Data, all)
	eventually(t, "all arrive", func() bool { return in.len() == len(all) })
	require.NoError(t, equal(all, in.got))
}

func TestTCPReconnectsAfterRestart(t *testing.T) {
	s := newTCPNodes()
	a, lost := s.openWithInbox(t, 1, nil)
	b, in := s.openWithInbox(t, 2, nil)
	a.Send(2, Data, numberedMessages(1))
	eventually(t, "the first arrives", func() bool { return in.len() == 1 })
	require.NoError(t, b.Close())
	eventually(t, "the loss is reported", func() bool { return lost.unreached() >= 1 })
	_, in = s.openWithInbox(t, 2, nil)
	eventually(t, "messages arrive again", func() bool {
		a.Send(2, Data, numberedMessages(1))
		return in.len() > 0
	})
	require.Positive(t, a.Stats().Reconnects)
}

func TestTCPUnreachable(t *testing.T) {
	s := newTCPNodes()
	a, lost := s.openWithInbox(t, 1, nil)
	a.Send(9, Data, numberedMessages(3))
	eventually(t, "reported and counted", func() bool { return lost.unreached() == 1 && a.Stats().Out[Data].Dropped == 3 })
}

// Concurrent and later calls to an unreachable node share one dial attempt and, for DialBackoff,
// its error.
func TestTCPCallsShareADialAttempt(t *testing.T) {
	var asked atomic.Int64
	a, err := ListenTCP(TCPOptions{Node: 1, DialBackoff: time.Hour, MaxDialBackoff: time.Hour, Resolve: func(NodeID) (string, error) {
		asked.Add(1)
		return "", errors.New("no address")
	}})
	require.NoError(t, err)
	for range 5 {
		_, err := a.Call(t.Context(), 2, "x", nil)
		require.ErrorIs(t, err, ErrUnreachable)
		require.ErrorContains(t, err, "no address")
	}
	require.Equal(t, int64(1), asked.Load())
	require.NoError(t, a.Close())
}

// The backoff between the dial attempts of calls doubles, so there are few attempts however slowly
// the test runs.
func TestTCPCallsBackOff(t *testing.T) {
	var asked atomic.Int64
	a, err := ListenTCP(TCPOptions{Node: 1, DialBackoff: time.Millisecond, MaxDialBackoff: time.Hour, Resolve: func(NodeID) (string, error) {
		asked.Add(1)
		return "", errors.New("no address")
	}})
	require.NoError(t, err)
	for range 100 {
		_, err := a.Call(t.Context(), 2, "x", nil)
		require.ErrorIs(t, err, ErrUnreachable)
		time.Sleep(time.Millisecond + time.Microsecond) // past the first backoff
	}
	require.Greater(t, asked.Load(), int64(2))
	require.Less(t, asked.Load(), int64(20), "that many attempts take a quarter of an hour")
	require.NoError(t, a.Close())
}

// Backoff applies both to a node that cannot be reached and to one that accepts the handshake and
// then closes the connection.
func TestTCPBacksOff(t *testing.T) {
	var dialled atomic.Int64
	moody := listenFake(t, func(c net.Conn, h hello, _ <-chan struct{}) {
		c.Write(appendWelcome(nil, handshakeOK, h.cluster, h.to))
	})
	for name, resolve := range map[string]func() (string, error){
		"unknown": func() (string, error) { return "", errors.New("no address") },
		"moody":   func() (string, error) { return moody, nil },
	} {
		t.Run(name, func(t *testing.T) {
			dialled.Store(0)
			a, err := ListenTCP(TCPOptions{Node: 1, DialBackoff: time.Hour, MaxDialBackoff: time.Hour, Resolve: func(NodeID) (string, error) {
				dialled.Add(1)
				return resolve()
			}})
			require.NoError(t, err)
			lost := &inbox{}
			a.Receive(lost)
			a.Send(2, Data, numberedMessages(1))
			eventually(t, "unreachable is reported", func() bool { return lost.unreached() == 1 })
			for range 50 { // long enough for a wrong second attempt
				a.Send(2, Data, numberedMessages(1))
				time.Sleep(time.Millisecond)
			}
			require.Equal(t, int64(1), dialled.Load())
			require.NoError(t, a.Close())
		})
	}
}

// An incoming connection from a node ends the backoff for that node.
func TestTCPIncomingConnectionEndsBackoff(t *testing.T) {
	s := newTCPNodes()
	a, lost := s.openWithInbox(t, 1, func(o *TCPOptions) { o.DialBackoff, o.MaxDialBackoff = time.Hour, time.Hour })
	for _, c := range []Class{Control, Data} {
		a.Send(2, c, numberedMessages(1))
	}
	eventually(t, "unreachable is reported", func() bool { return lost.unreached() == 2 })
	_, err := a.Call(t.Context(), 2, "x", nil)
	require.ErrorIs(t, err, ErrUnreachable)

	b, in := s.openWithInbox(t, 2, nil)
	b.Send(1, Control, numberedMessages(1))
	eventually(t, "messages arrive", func() bool {
		a.Send(2, Control, numberedMessages(1))
		a.Send(2, Data, numberedMessages(1))
		return a.Stats().Out[Control].Messages > 0 && a.Stats().Out[Data].Messages > 0 && in.len() > 1
	})
	_, err = a.Call(t.Context(), 2, "x", nil)
	require.ErrorIs(t, err, ErrNoService, "the node responds")
}

// An attempt that began before the node came back starts no backoff when it fails.
func TestTCPOutdatedAttemptStartsNoBackoff(t *testing.T) {
	s := newTCPNodes()
	var first atomic.Bool
	var a *TCP
	a, _ = s.openWithInbox(t, 1, func(o *TCPOptions) {
		o.DialBackoff, o.MaxDialBackoff = time.Hour, time.Hour
		resolve := o.Resolve
		o.Resolve = func(node NodeID) (string, error) {
			if first.CompareAndSwap(false, true) {
				a.endBackoff(node)
				return "", errors.New("not back yet")
			}
			return resolve(node)
		}
	})
	s.openWithInbox(t, 2, nil)
	_, err := a.Call(t.Context(), 2, "x", nil)
	require.ErrorIs(t, err, ErrUnreachable)
	_, err = a.Call(t.Context(), 2, "x", nil)
	require.ErrorIs(t, err, ErrNoService, "the node responds")
}
