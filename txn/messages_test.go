package txn

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/txn/commit"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/lock"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// A messageRig is a node whose services record their messages. Its time is virtual, so all timestamps repeat.
type messageRig struct {
	t     *testing.T
	ctx   context.Context
	p     *Participant
	c     *Client
	at    hlc.Timestamp // when the present step began
	lines []string

	mu       sync.Mutex
	first    map[string]string // guarded by mu; by service, its first exchange in the present step
	unpinned map[string]bool
}

func (m *messageRig) record(service string, request, reply []byte, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.first[service] == "" && err == nil {
		m.first[service] = formatExchange(request, reply)
	}
}

// intercept makes all services record their messages.
func (m *messageRig) intercept(o *cluster.Options) {
	for name, serve := range o.Services {
		m.unpinned[name] = true
		o.Services[name] = func(ctx context.Context, q *cluster.Request) ([]byte, error) {
			remote, request := *q, slices.Clone(q.Body)
			remote.From++ // a node declines its own forwarded work
			reply, err := serve(ctx, &remote)
			m.record(name, request, reply, err)
			return reply, err
		}
	}
	for name, serve := range o.NodeServices {
		m.unpinned[name] = true
		o.NodeServices[name] = func(ctx context.Context, from NodeID, request []byte) ([]byte, error) {
			reply, err := serve(ctx, from, request)
			m.record(name, request, reply, err)
			return reply, err
		}
	}
	for name, serve := range o.AsyncServices {
		m.unpinned[name] = true
		o.AsyncServices[name] = func(q *cluster.Request, done func([]byte, error)) {
			request := slices.Clone(q.Body)
			serve(q, func(reply []byte, err error) {
				m.record(name, request, reply, err)
				done(reply, err)
			})
		}
	}
}

func newMessageRig(t *testing.T) *messageRig {
	echo := func(_ context.Context, rows *Rows, arg []byte) ([]byte, error) {
		value, _, err := rows.Get("a")
		return slices.Concat(arg, value), errors.Join(err, rows.Scan("b", "c", func(string, []byte) bool { return true }))
	}
	p, err := NewParticipant(Options{Policy: lock.Detect, Programs: map[string]Program{"echo": echo}, Store: mvcc.Options{MemTableBytes: 1 << 20}})
	require.NoError(t, err)
	m := &messageRig{t: t, ctx: t.Context(), p: p, first: map[string]string{}, unpinned: map[string]bool{}}
	m.at = hlc.At(time.Now().Add(20*time.Second + 7*time.Millisecond))
	l, err := cluster.NewLocal(m.ctx, 1, cluster.LocalOptions{Node: func(_ int, o *cluster.Options) {
		p.Join(o)
		m.intercept(o)
	}})
	require.NoError(t, err)
	t.Cleanup(func() {
		require.NoError(t, l.Close())
		p.Close()
	})
	p.Serve(l.Node(1))
	_, err = l.Node(1).CreateShard(m.ctx, cluster.ShardSpec{Want: 1})
	require.NoError(t, err)
	m.c, err = NewClient(l.Node(1), p, ClientOptions{})
	require.NoError(t, err)
	require.NoError(t, m.send(protocol.ServiceLease, nil))
	require.NoError(t, p.NameLockTable("a", 7))
	m.nextStep()
	return m
}

func (m *messageRig) nextStep() {
	m.at = m.at.Add(50 * time.Millisecond)
	time.Sleep(time.Until(m.at.Time())) // virtual time
	m.mu.Lock()
	defer m.mu.Unlock()
	clear(m.first)
}

// pin ends a step, which has had the result err, and keeps its first exchange with each of some services.
func (m *messageRig) pin(err error, services ...string) {
	m.t.Helper()
	require.NoError(m.t, err, services)
	m.mu.Lock()
	first := maps.Clone(m.first)
	m.mu.Unlock()
	for _, service := range services {
		require.NotEmpty(m.t, first[service], "%s got no request", service)
		m.lines = append(m.lines, service+" "+first[service])
		delete(m.unpinned, service)
	}
	m.nextStep()
}

var rigSpan = meta.Span{Start: "a", End: "z"}

func (m *messageRig) send(service string, request []byte) error {
	return errOf(m.c.n.CallSpan(m.ctx, service, rigSpan, request))
}

// pinShard is a step with one request to the shard.
func (m *messageRig) pinShard(service string, request []byte) {
	m.t.Helper()
	m.pin(m.send(service, request), service)
}

// newTxn returns a transaction that no client runs.
func (m *messageRig) newTxn(anchor string) id.Txn {
	return id.Txn{Key: id.Key{Node: 1, Epoch: m.c.n.Epoch(), Seq: 1000, Start: m.at}, Anchor: anchor}
}

func (m *messageRig) view() protocol.ReadView {
	return protocol.ReadView{Txn: m.newTxn("").Key, At: m.at + 1, Horizon: m.at + 2}
}

func (m *messageRig) begin() *Tx {
	tx, err := m.c.Begin(m.ctx, TxOptions{})
	require.NoError(m.t, err)
	return tx
}

func errOf[T any](_ T, err error) error { return err }

func formatExchange(request, reply []byte) string {
	return fmt.Sprintf("request=%x reply=%x", request, reply)
}

func puts(keys ...string) (list []mvcc.Write) {
	for _, key := range keys {
		list = append(list, mvcc.Write{Key: key, Kind: mvcc.Put, Value: []byte("v" + key)})
	}
	return list
}

// Nodes of different releases exchange these messages during a rolling upgrade. So testdata/messages.txt only grows, and new steps go to
// the end. A dot there stands for a digit that depends on the start of the node: of a log index or the GC threshold.
func TestMessagesKeepTheirBytes(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		m := newMessageRig(t)
		m.pinWrites()
		m.pinReads()
		m.pinPrograms()
		m.pinLocks()
		m.pinForwarding()
		m.pinNodeRequests()
		m.pinAttachments()
		m.pinShard(protocol.ServiceLease, nil)
		m.pinNode(protocol.ServiceClose, protocol.CloseRequest{2, 9}.Encode())
		m.pinNode(protocol.ServiceClosed, (&protocol.CloseReply{At: 7, Barriers: []protocol.ReadBarrier{{Shard: 2, Generation: 1, Index: 3}}}).Encode())
		m.c.OnLeaseholderCall(func(_ context.Context, request []byte, _ func() ([]byte, error)) ([]byte, error) {
			return request[1:], nil
		})
		m.pin(errOf(m.c.CallLeaseholder(m.ctx, "a", []byte("call"))), protocol.ServiceLeaseholderCall)
		require.Empty(t, m.unpinned, "each service needs a step")

		text, err := os.ReadFile("testdata/messages.txt")
		require.NoError(t, err)
		pinned := slices.Collect(strings.Lines(string(text)))
		for i, line := range m.lines {
			require.Less(t, i, len(pinned), "append to testdata/messages.txt: %s", line)
			require.Regexp(t, "^"+strings.TrimSpace(pinned[i])+"$", line, "line %d", i+1)
		}
		require.Len(t, m.lines, len(pinned))
	})
}

func (m *messageRig) pinAttachments() {
	m.pinShard(protocol.ServiceScan, (&protocol.ScanRequest{ReadView: m.view(), Span: protocol.Point("b"), WithAttachments: true}).Encode())
	// Only another node gets one before its reply.
	m.lines = append(m.lines, fmt.Sprintf("attachment %x", protocol.AppendAttachment(nil, mvcc.AttachmentKey("b", [16]byte{1}, 2), []byte("v"))))
}

func (m *messageRig) pinWrites() {
	old := m.at - 1
	m.pinShard(protocol.ServiceWrite, (&protocol.WriteRequest{Txn: m.newTxn("a"), At: m.at + 1, Read: m.at, Writes: puts("a", "b")}).Encode())
	guards := []protocol.GuardedSpans{{Since: old, Spans: []meta.Span{protocol.Point("g")}}, {Since: protocol.Unguarded, Grant: 9, Spans: []meta.Span{protocol.Point("h")}}}
	refused := protocol.WriteRequest{
		Txn: m.newTxn("a"), At: m.at + 1, Read: old, Bounded: true, Confined: true, FirstCommitterWins: true, Writes: puts("a"), Spans: []meta.Span{rigSpan},
		Since: []hlc.Timestamp{old}, Guards: guards, Grants: []lock.Grant{8}, Dependencies: []protocol.Dependency{{Write: 0, VersionID: protocol.VersionID{TS: old, Writer: m.view().Txn}}},
		Receipt: &protocol.Receipt{Ticket: m.newTxn("t"), Txn: m.newTxn("a"), Reply: []byte("reply")},
	}
	m.pinShard(protocol.ServiceWrite, refused.Encode())
	m.pinShard(protocol.ServiceWrite, (&protocol.WriteRequest{
		Txn: m.newTxn("a"), Mode: protocol.ModePrepare, At: m.at, Read: old, FirstCommitterWins: true, Writes: puts("a"),
	}).Encode())
	m.pinShard(protocol.ServiceRefresh, (&protocol.RefreshRequest{Txn: m.view().Txn, After: old, At: m.at, Spans: []meta.Span{protocol.Point("c")}}).Encode())
	m.pinShard(protocol.ServiceRefresh, (&protocol.RefreshRequest{Txn: m.view().Txn, After: old, At: m.at, Guards: guards}).Encode())

	txn, keys := m.newTxn("c"), []string{"c", "d"}
	m.pinShard(protocol.ServiceWrite, (&protocol.WriteRequest{
		Txn: txn, Mode: protocol.ModeStage, At: m.at, FixedTimestamp: true, Writes: puts(keys...), Promised: keys,
	}).Encode())
	m.pinShard(protocol.ServiceUnresolved, protocol.AppendTxns(nil, []id.Txn{txn, m.newTxn("e")}))
	resolve := commit.Resolve{Txn: txn, Commit: true, TS: txn.Start, Keys: keys[1:]}
	for _, q := range []commit.Request{
		commit.Query{Txn: txn}, commit.Prevent{Txn: txn, Keys: keys}, commit.Decide{Txn: txn, Commit: true, TS: txn.Start, Keys: keys[:1], Promises: keys},
		resolve, commit.Forget{Txn: txn}, commit.Query{Txn: m.newTxn("e"), Abort: commit.Abandoned},
	} {
		m.pinShard(protocol.ServiceCommit, protocol.EncodeCommitRequest(q))
	}
	rode := make(chan error, 1)
	m.c.n.CallSpanAsync(protocol.ServiceRide, rigSpan, protocol.AppendTxns(protocol.EncodeCommitRequest(resolve), []id.Txn{txn}), func(_ []byte, err error) { rode <- err })
	m.pin(<-rode, protocol.ServiceRide)
	m.pinShard(protocol.ServiceOutcomes, protocol.AppendTxns(nil, []id.Txn{{Key: id.Key{Node: 9, Epoch: 2, Seq: 3, Start: m.at}, Anchor: "e"}}))

	txn = m.newTxn("p")
	large := protocol.PrewriteRequest{Txn: txn, At: old, Read: old - 1, FirstCommitterWins: true, Block: packWrites(puts("q"))}
	m.pinShard(protocol.ServicePrewrite, large.Encode())
	large.Since, large.Grants, large.Block = []hlc.Timestamp{old}, []lock.Grant{0}, packWrites(puts("g"))
	m.pinShard(protocol.ServicePrewrite, large.Encode())
	m.pin(m.c.p.ResolveProvisionalIn(m.ctx, rigSpan, txn.Key, m.at), protocol.ServiceResolveProvisional)
	rows := packWrites(puts(strings.Fields("f0 f1 f2 f3 f4 f5 f6 f7 f8 f9 fa fb fc fd fe ff")...))
	m.pinShard(protocol.ServiceFill, (&protocol.FillRequest{
		Txn: m.newTxn("f0"), At: m.at + 1, Read: m.at, Spans: []meta.Span{protocol.Point("a")}, Block: rows,
	}).Encode())
	m.pin(errOf(m.c.Clear(m.ctx, "x", "y", 1, m.at)), protocol.ServiceClear)
	m.pin(errOf(m.c.Clear(m.ctx, "x", "y", old, m.at)), protocol.ServiceClear)
	m.pinShard(protocol.ServiceProtect, (&protocol.ProtectRequest{Name: 5, At: old, Until: m.at}).Encode())
	m.pinShard(protocol.ServiceProtect, (&protocol.ProtectRequest{Name: 6, At: 1, Until: m.at}).Encode())
}

func (m *messageRig) pinReads() {
	v := m.view()
	m.pinShard(protocol.ServiceGet, v.Append(nil))
	m.pinShard(protocol.ServiceGet, (&protocol.ReadView{Txn: v.Txn, At: 1}).Append(nil))
	m.pinShard(protocol.ServiceGetClosing, v.Append(nil))
	m.pinShard(protocol.ServiceScan, (&protocol.ScanRequest{ReadView: v, Span: rigSpan, Limit: 2}).Encode())
	m.pinShard(protocol.ServiceScanClosing, (&protocol.ScanRequest{ReadView: v, Span: protocol.Point("a"), Limit: 0}).Encode())
	m.pinShard(protocol.ServiceExist, (&protocol.ExistRequest{ReadView: v, Keys: []string{"a", "aa", "c"}}).Encode())
	m.pinShard(protocol.ServiceGetMany, (&protocol.ExistRequest{ReadView: v, Keys: []string{"a", "aa"}}).Encode())
	m.pinShard(protocol.ServiceReadBarrier, v.Append(nil))
	route, _ := m.c.n.Locate("a")
	require.Len(m.t, m.c.sharedBarriers(m.ctx, []shardAt{{route.Shard, 1}}, protocol.ReadView{Txn: m.view().Txn, At: v.At}), 1)
	m.pin(nil, protocol.ServiceBarriers)
}

func (m *messageRig) pinPrograms() {
	calls := []Call{{Start: "a", End: "d", Arg: []byte("x")}, {Start: "a", End: "e", Arg: []byte("y")}}
	q := protocol.ComputeRequest{ReadView: m.view(), Program: []byte("echo"), Arg: []byte("x")}
	m.pinShard(protocol.ServiceCompute, q.AppendTo(nil))
	m.pinShard(protocol.ServiceComputeClosing, q.AppendTo(nil))
	q.At = 1
	m.pinShard(protocol.ServiceCompute, q.AppendTo(nil))
	tx := m.begin()
	defer tx.Rollback(m.ctx)
	m.pin(errOf(tx.Compute(m.ctx, "echo", calls[:1])), protocol.ServiceComputeLogged)
	round := callRound{t: tx, program: "echo", calls: calls, replies: make([][]byte, 2)}
	m.pin(round.sendBatch(m.ctx, []int{0, 1}), protocol.ServiceComputeBatch)
	require.NoError(m.t, errors.Join(tx.Put("a", []byte("own")), tx.Delete("b")))
	m.pin(errOf(tx.ComputeOverWrites(m.ctx, "echo", calls[:1])), protocol.ServiceComputeOverWrites)
	calls[1].Start = "b" // so the program fails
	m.c.computeOnNode(m.ctx, 1, &protocol.NodeComputeRequest{ReadView: protocol.ReadView{Txn: q.Txn, At: m.at.Add(-time.Minute)}, Program: "echo", Calls: calls})
	m.pin(nil, protocol.ServiceComputeOnNode)
}

func (m *messageRig) pinLocks() {
	v, keys := m.view(), []string{"a", "aa"}
	m.p.SetOpen(id.Txn{Key: v.Txn}, true)
	m.pinShard(protocol.ServiceLock, (&protocol.LockRequest{ReadView: v, Key: "a", Mode: lock.Exclusive, Early: true}).Encode())
	m.pinShard(protocol.ServiceLock, (&protocol.LockRequest{
		ReadView: v, Key: "b", Mode: lock.Shared, Fenced: true, Confined: true, Existing: true, NoWait: true,
	}).Encode())
	m.pinShard(protocol.ServiceLockMany, (&protocol.LockManyRequest{
		ReadView: m.view(), Keys: keys, Mode: lock.Shared, NoWait: true, Probe: true, Brief: true,
	}).Encode())
	m.pinShard(protocol.ServiceLockAndGetMany, (&protocol.LockManyRequest{
		ReadView: v, Keys: keys, Mode: lock.Exclusive, Existence: true, Fenced: true, Yields: true,
	}).Encode())

	waiter, granted := m.begin(), make(chan error)
	go func() { granted <- errOf(waiter.Lock(m.ctx, keys[:1], LockOptions{})) }()
	m.nextStep()
	m.pin(errOf(m.c.Blockers(m.ctx, waiter.id.Key)), protocol.ServiceWaits, protocol.ServiceEdges)
	m.pinNode(protocol.ServiceWaits, protocol.EdgesRequest{Txn: v.Txn, Cycle: []id.Key{v.Txn, waiter.id.Key}, Relieve: true}.Encode())
	m.pinNode(protocol.ServiceWaitsElsewhere, protocol.WaitsElsewhereRequest{Span: protocol.Point("b"), Txns: []id.Key{waiter.id.Key}}.Encode())
	m.pin(m.c.weakenLocks(m.ctx, v.Txn, keys, lock.Shared), protocol.ServiceUnlock)
	m.pin(m.c.unlockKeys(m.ctx, v.Txn, keys), protocol.ServiceUnlock)
	require.NoError(m.t, <-granted)
	waiter.Rollback(m.ctx)
	m.c.p.Registry().Begin(v.Txn, true)
	m.c.p.Registry().AllowPush(v.Txn)
	m.pinNode(protocol.ServiceStatus, protocol.StatusRequest{Txn: v.Txn, Above: m.at, CanPush: true}.Encode())
	m.pinNode(protocol.ServiceStatus, protocol.StatusRequest{Txn: v.Txn}.Encode())
	m.pinNode(protocol.ServiceHandOver, protocol.HandOverRequest{Table: 7, Span: rigSpan}.Encode())
	m.pinShard(protocol.ServiceLease, nil)
}

// pinNode is a step with one request to the node.
func (m *messageRig) pinNode(service string, request []byte) {
	m.t.Helper()
	reply, err := m.c.n.CallNode(m.ctx, 1, service, request)
	m.mu.Lock()
	m.first[service] = formatExchange(request, reply) // a request that this one has caused may have returned sooner
	m.mu.Unlock()
	m.pin(err, service)
}

func (m *messageRig) pinForwarding() {
	require.ErrorIs(m.t, errOf(m.c.Forward(m.ctx, "a", []byte("work"), false)), ErrRejected)
	m.pin(nil, protocol.ServiceForward)
	ctx, cancel := context.WithCancel(m.ctx)
	defer cancel()
	m.c.OnForward(func(running context.Context, _ *ForwardedWork, _ []byte) []byte {
		_, _ = m.c.n.CallNode(m.ctx, 1, protocol.ServiceOpenTickets, nil)
		cancel()
		<-running.Done()
		time.Sleep(time.Millisecond) // virtual time, until the cancellation has its reply
		return []byte("done")
	})
	m.pin(errOf(m.c.Forward(ctx, "a", []byte("work"), true)), protocol.ServiceForward, protocol.ServiceOpenTickets, protocol.ServiceCancelForward)
	ticket := m.newTxn("t")
	m.c.revokeAt(1, ticket.Key)
	m.pin(nil, protocol.ServiceRevoke)
	stored := &protocol.Receipt{Ticket: ticket, Txn: m.newTxn("a"), Reply: []byte("reply")}
	m.pin(m.c.storeReceipt(m.ctx, stored), protocol.ServiceReceipt)
	m.pin(errOf(m.c.fenceTicket(m.ctx, ticket)), protocol.ServiceFenceTicket)
	m.pinShard(protocol.ServiceReceipt, stored.Append(nil))
	m.pin(errOf(m.c.fenceTicket(m.ctx, m.newTxn("t"))), protocol.ServiceFenceTicket)
	ticket.Start = 1
	require.ErrorIs(m.t, errOf(m.c.fenceTicket(m.ctx, ticket)), ErrOutcomeExpired)
	m.pin(nil, protocol.ServiceFenceTicket)
}

func (m *messageRig) pinNodeRequests() {
	m.c.OnCall("topic", func(context.Context, []byte) ([]byte, error) { return []byte("answer"), nil })
	m.pin(errOf(m.c.CallNode(m.ctx, 1, "topic", []byte("question"))), protocol.ServiceCall)
	m.c.OnAnnounce(func(string, hlc.Timestamp) hlc.Timestamp { return 5 })
	m.pin(errOf(m.c.AnnounceSubject(m.ctx, "subject", m.at)), protocol.ServiceAnnounce)
	m.pinNode(protocol.ServiceAnnounce, protocol.AnnounceRequest{At: m.at}.Encode())
	for _, request := range []protocol.ClockRequest{{}, {WantsReport: true}, {Ask: protocol.AskForSlowest, WantsReport: true}, {Ask: protocol.AskToMeasure}} {
		m.pinNode(protocol.ServiceClock, request.Encode())
	}
	m.pin(errOf(NewOracle(m.c.n, "a").Timestamp(m.ctx)), protocol.ServiceTimestamps)
	route, _ := m.c.n.Locate("a")
	r, err := m.c.n.Replica(route.Shard)
	require.NoError(m.t, err)
	lease, generation := r.Store().(*mvcc.Store).State().Lease, r.Header().Generation
	m.pinNode(protocol.ServiceLastRead, protocol.LastReadRequest{Shard: route.Shard, Lease: lease, Generation: generation}.Encode())
}
