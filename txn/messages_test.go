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
	require.NoError(t, m.send(serviceLease, nil))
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

func (m *messageRig) view() readView {
	return readView{txn: m.newTxn("").Key, at: m.at + 1, horizon: m.at + 2}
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

func (m *messageRig) pinWrites() {
	old := m.at - 1
	m.pinShard(serviceWrite, (&writeRequest{txn: m.newTxn("a"), at: m.at + 1, read: m.at, writes: puts("a", "b")}).encode())
	guards := []guardedSpans{{since: old, spans: []meta.Span{point("g")}}, {since: unguarded, grant: 9, spans: []meta.Span{point("h")}}}
	refused := writeRequest{
		txn: m.newTxn("a"), at: m.at + 1, read: old, bounded: true, confined: true, firstCommitterWins: true, writes: puts("a"), spans: []meta.Span{rigSpan},
		since: []hlc.Timestamp{old}, guards: guards, grants: []lock.Grant{8}, dependencies: []dependency{{0, versionID{old, m.view().txn}}},
		receipt: &receipt{m.newTxn("t"), m.newTxn("a"), []byte("reply")},
	}
	m.pinShard(serviceWrite, refused.encode())
	m.pinShard(serviceWrite, (&writeRequest{txn: m.newTxn("a"), mode: modePrepare, at: m.at, read: old, firstCommitterWins: true, writes: puts("a")}).encode())
	m.pinShard(serviceRefresh, (&refreshRequest{txn: m.view().txn, after: old, at: m.at, spans: []meta.Span{point("c")}}).encode())
	m.pinShard(serviceRefresh, (&refreshRequest{txn: m.view().txn, after: old, at: m.at, guards: guards}).encode())

	txn, keys := m.newTxn("c"), []string{"c", "d"}
	m.pinShard(serviceWrite, (&writeRequest{txn: txn, mode: modeStage, at: m.at, fixedTimestamp: true, writes: puts(keys...), promised: keys}).encode())
	m.pinShard(serviceUnresolved, appendTxns(nil, []id.Txn{txn, m.newTxn("e")}))
	resolve := commit.Resolve{Txn: txn, Commit: true, TS: txn.Start, Keys: keys[1:]}
	for _, q := range []commit.Request{
		commit.Query{Txn: txn}, commit.Prevent{Txn: txn, Keys: keys}, commit.Decide{Txn: txn, Commit: true, TS: txn.Start, Keys: keys[:1], Promises: keys},
		resolve, commit.Forget{Txn: txn}, commit.Query{Txn: m.newTxn("e"), Abort: commit.Abandoned},
	} {
		m.pinShard(serviceCommit, encodeCommitRequest(q))
	}
	rode := make(chan error, 1)
	m.c.n.CallSpanAsync(serviceRide, rigSpan, appendTxns(encodeCommitRequest(resolve), []id.Txn{txn}), func(_ []byte, err error) { rode <- err })
	m.pin(<-rode, serviceRide)
	m.pinShard(serviceOutcomes, appendTxns(nil, []id.Txn{{Key: id.Key{Node: 9, Epoch: 2, Seq: 3, Start: m.at}, Anchor: "e"}}))

	txn = m.newTxn("p")
	large := prewriteRequest{txn: txn, at: old, read: old - 1, firstCommitterWins: true, block: packWrites(puts("q"))}
	m.pinShard(servicePrewrite, large.encode())
	large.since, large.grants, large.block = []hlc.Timestamp{old}, []lock.Grant{0}, packWrites(puts("g"))
	m.pinShard(servicePrewrite, large.encode())
	m.pin(m.c.p.resolveProvisionalIn(m.ctx, rigSpan, txn.Key, m.at), serviceResolveProvisional)
	rows := packWrites(puts(strings.Fields("f0 f1 f2 f3 f4 f5 f6 f7 f8 f9 fa fb fc fd fe ff")...))
	m.pinShard(serviceFill, (&fillRequest{txn: m.newTxn("f0"), at: m.at + 1, read: m.at, spans: []meta.Span{point("a")}, block: rows}).encode())
	m.pin(errOf(m.c.Clear(m.ctx, "x", "y", 1, m.at)), serviceClear)
	m.pin(errOf(m.c.Clear(m.ctx, "x", "y", old, m.at)), serviceClear)
	m.pinShard(serviceProtect, (&protectRequest{name: 5, at: old, until: m.at}).encode())
	m.pinShard(serviceProtect, (&protectRequest{name: 6, at: 1, until: m.at}).encode())
}

func (m *messageRig) pinReads() {
	v := m.view()
	m.pinShard(serviceGet, v.append(nil))
	m.pinShard(serviceGet, (&readView{txn: v.txn, at: 1}).append(nil))
	m.pinShard(serviceGetClosing, v.append(nil))
	m.pinShard(serviceScan, (&scanRequest{v, rigSpan, 2}).encode())
	m.pinShard(serviceScanClosing, (&scanRequest{v, point("a"), 0}).encode())
	m.pinShard(serviceExist, (&existRequest{v, []string{"a", "aa", "c"}}).encode())
	m.pinShard(serviceGetMany, (&existRequest{v, []string{"a", "aa"}}).encode())
	m.pinShard(serviceReadBarrier, v.append(nil))
	route, _ := m.c.n.Locate("a")
	require.Len(m.t, m.c.sharedBarriers(m.ctx, []shardAt{{route.Shard, 1}}, readView{txn: m.view().txn, at: v.at}), 1)
	m.pin(nil, serviceBarriers)
}

func (m *messageRig) pinPrograms() {
	calls := []Call{{Start: "a", End: "d", Arg: []byte("x")}, {Start: "a", End: "e", Arg: []byte("y")}}
	q := computeRequest{m.view(), []byte("echo"), []byte("x")}
	m.pinShard(serviceCompute, q.appendTo(nil))
	m.pinShard(serviceComputeClosing, q.appendTo(nil))
	q.at = 1
	m.pinShard(serviceCompute, q.appendTo(nil))
	tx := m.begin()
	defer tx.Rollback(m.ctx)
	m.pin(errOf(tx.Compute(m.ctx, "echo", calls[:1])), serviceComputeLogged)
	round := callRound{t: tx, program: "echo", calls: calls, replies: make([][]byte, 2)}
	m.pin(round.sendBatch(m.ctx, []int{0, 1}), serviceComputeBatch)
	require.NoError(m.t, errors.Join(tx.Put("a", []byte("own")), tx.Delete("b")))
	m.pin(errOf(tx.ComputeOverWrites(m.ctx, "echo", calls[:1])), serviceComputeOverWrites)
	calls[1].Start = "b" // so the program fails
	m.c.computeOnNode(m.ctx, 1, &nodeComputeRequest{readView{txn: q.txn, at: m.at.Add(-time.Minute)}, "echo", calls})
	m.pin(nil, serviceComputeOnNode)
}

func (m *messageRig) pinLocks() {
	v, keys := m.view(), []string{"a", "aa"}
	m.p.SetOpen(id.Txn{Key: v.txn}, true)
	m.pinShard(serviceLock, (&lockRequest{readView: v, key: "a", mode: lock.Exclusive, early: true}).encode())
	m.pinShard(serviceLock, (&lockRequest{readView: v, key: "b", mode: lock.Shared, fenced: true, confined: true, existing: true, noWait: true}).encode())
	m.pinShard(serviceLockMany, (&lockManyRequest{readView: m.view(), keys: keys, mode: lock.Shared, noWait: true, probe: true, brief: true}).encode())
	m.pinShard(serviceLockAndGetMany, (&lockManyRequest{readView: v, keys: keys, mode: lock.Exclusive, existence: true, fenced: true, yields: true}).encode())

	waiter, granted := m.begin(), make(chan error)
	go func() { granted <- errOf(waiter.Lock(m.ctx, keys[:1], LockOptions{})) }()
	m.nextStep()
	m.pin(errOf(m.c.Blockers(m.ctx, waiter.id.Key)), serviceWaits, serviceEdges)
	m.pinNode(serviceWaits, edgesRequest{txn: v.txn, cycle: []id.Key{v.txn, waiter.id.Key}, relieve: true}.encode())
	m.pinNode(serviceWaitsElsewhere, waitsElsewhereRequest{span: point("b"), txns: []id.Key{waiter.id.Key}}.encode())
	m.pin(m.c.weakenLocks(m.ctx, v.txn, keys, lock.Shared), serviceUnlock)
	m.pin(m.c.unlockKeys(m.ctx, v.txn, keys), serviceUnlock)
	require.NoError(m.t, <-granted)
	waiter.Rollback(m.ctx)
	m.c.p.registry.begin(v.txn, true)
	m.c.p.registry.allowPush(v.txn)
	m.pinNode(serviceStatus, statusRequest{txn: v.txn, above: m.at, canPush: true}.encode())
	m.pinNode(serviceStatus, statusRequest{txn: v.txn}.encode())
	m.pinNode(serviceHandOver, handOverRequest{table: 7, span: rigSpan}.encode())
	m.pinShard(serviceLease, nil)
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
	m.pin(nil, serviceForward)
	ctx, cancel := context.WithCancel(m.ctx)
	defer cancel()
	m.c.OnForward(func(running context.Context, _ *ForwardedWork, _ []byte) []byte {
		_, _ = m.c.n.CallNode(m.ctx, 1, serviceOpenTickets, nil)
		cancel()
		<-running.Done()
		time.Sleep(time.Millisecond) // virtual time, until the cancellation has its reply
		return []byte("done")
	})
	m.pin(errOf(m.c.Forward(ctx, "a", []byte("work"), true)), serviceForward, serviceOpenTickets, serviceCancelForward)
	ticket := m.newTxn("t")
	m.c.revokeAt(1, ticket.Key)
	m.pin(nil, serviceRevoke)
	stored := &receipt{ticket, m.newTxn("a"), []byte("reply")}
	m.pin(m.c.storeReceipt(m.ctx, stored), serviceReceipt)
	m.pin(errOf(m.c.fenceTicket(m.ctx, ticket)), serviceFenceTicket)
	m.pinShard(serviceReceipt, stored.append(nil))
	m.pin(errOf(m.c.fenceTicket(m.ctx, m.newTxn("t"))), serviceFenceTicket)
	ticket.Start = 1
	require.ErrorIs(m.t, errOf(m.c.fenceTicket(m.ctx, ticket)), ErrOutcomeExpired)
	m.pin(nil, serviceFenceTicket)
}

func (m *messageRig) pinNodeRequests() {
	m.c.OnCall("topic", func(context.Context, []byte) ([]byte, error) { return []byte("answer"), nil })
	m.pin(errOf(m.c.CallNode(m.ctx, 1, "topic", []byte("question"))), serviceCall)
	m.c.OnAnnounce(func(string, hlc.Timestamp) hlc.Timestamp { return 5 })
	m.pin(errOf(m.c.AnnounceSubject(m.ctx, "subject", m.at)), serviceAnnounce)
	m.pin(m.p.AnnounceToLive(m.ctx, m.at), serviceAnnounce)
	for _, request := range []clockRequest{{}, {wantsReport: true}, {ask: askForSlowest, wantsReport: true}, {ask: askToMeasure}} {
		m.pinNode(serviceClock, request.encode())
	}
	m.pin(errOf(NewOracle(m.c.n, "a").Timestamp(m.ctx)), serviceTimestamps)
	route, _ := m.c.n.Locate("a")
	r, err := m.c.n.Replica(route.Shard)
	require.NoError(m.t, err)
	lease, generation := r.Store().(*mvcc.Store).State().Lease, r.Header().Generation
	m.pinNode(serviceLastRead, lastReadRequest{shard: route.Shard, lease: lease, generation: generation}.encode())
}
