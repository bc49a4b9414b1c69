package transport

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"net"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/consensus/account"
	"github.com/phantomdb/phantomdb/consensus/codec"
)

// Frames of calls:
//
//	request   id | timeout in ns, 0: none | length of name u8, name | request
//	response  id | status u8 | response or text of the error
//	cancel    id
//
// The response to a metered request has the status statusMetered if its handler succeeds. Its data then follows the slack of the request's
// backlog, the backlog, the handler's time, all in microseconds, and the parts of that time.
const (
	statusOK = iota
	statusError
	statusNoService
	statusBusy
	statusMetered
	numStatuses
)

const (
	// callEnvelope bounds the size of a call's frame besides its data.
	callEnvelope = headerBytes + 2*binary.MaxVarintLen64 + 1 + maxServiceBytes
	// accountBytes bounds the account in a response.
	accountBytes = 3*binary.MaxVarintLen64 + account.MaxEncodedBytes
	// maxErrorBytes bounds the text of a transferred error.
	maxErrorBytes = 4 << 10
	// directWriteBytes is the amount of unanswered requests up to which a caller writes its request
	// itself. The kernel buffers that much even if the peer does not read, so the caller does not
	// block.
	directWriteBytes = 32 << 10
)

// Call sends a request over the shared connection to a node, which it opens if necessary, and waits for the response. It
// refuses a request that exceeds MaxFrameBytes. It implements Transport.
func (t *TCP) Call(ctx context.Context, to NodeID, svc string, req []byte) ([]byte, error) {
	if t.closing.Load() {
		return nil, fmt.Errorf("%w: node %d", ErrClosed, t.id)
	}
	if err := ctx.Err(); err != nil {
		return nil, callError(to, svc, err)
	}
	if len(req)+callEnvelope > t.opts.MaxFrameBytes || len(svc) > maxServiceBytes {
		return nil, callError(to, svc, fmt.Errorf("request of %d bytes exceeds the maximum of %d", len(req), t.opts.MaxFrameBytes-callEnvelope))
	}
	if to == t.id {
		return t.callSelf(ctx, svc, req)
	}
	meter := account.Of(ctx)
	var wait account.Wait
	if meter != nil {
		wait = meter.Begin()
	}
	calls := t.peer(to).calls
	s, err := calls.session(ctx)
	if err != nil {
		wait.EndAt(account.OtherNodes, uint64(to))
		return nil, callError(to, svc, err)
	}
	result := s.call(ctx, svc, req, meter.FollowsCalls())
	data, err := result.data, result.err
	if meter != nil || result.isMetered {
		data, err = calls.endWait(wait, result)
	}
	if err != nil {
		var remote *RemoteError
		if errors.As(err, &remote) {
			return nil, err
		}
		return nil, callError(to, svc, err)
	}
	return data, nil
}

// endWait ends the wait for a call, and returns its response. The time that the response does not explain is the network's.
func (c *callClient) endWait(wait account.Wait, r callResult) ([]byte, error) {
	if r.err != nil {
		wait.Abandon(uint64(c.to))
		return nil, r.err
	}
	if !r.isMetered {
		wait.EndAt(account.OtherNodes, uint64(c.to))
		return r.data, nil
	}
	d := codec.Read(r.data)
	micros := func() time.Duration { return time.Duration(min(d.Uvarint(), math.MaxInt64/4000)) * time.Microsecond }
	there, handled := account.Backlog{Slack: micros(), Least: micros()}, micros()
	parts, data, ok := make(account.Parts, 0, 8).Decode(d.Rest)
	if d.Bad || !ok {
		return nil, fmt.Errorf("%w: node %d: the account in a response is malformed", ErrBroken, c.to)
	}
	now := account.Now()
	began, _ := wait.Began()
	waitedHere, waitedThere := c.link.Divide(now-began-handled, r.arrival.Backlog(now), there)
	parts = parts.Add(account.CPUWait, uint64(c.t.id), waitedHere).Add(account.CPUWait, uint64(c.to), waitedThere)
	wait.EndDivided(now, parts, account.OtherNodes, uint64(c.to))
	return data, nil
}

// callSelf runs this node's own handler on the caller's goroutine.
func (t *TCP) callSelf(ctx context.Context, svc string, req []byte) ([]byte, error) {
	h := t.handler(svc)
	if h == nil {
		return nil, callError(t.id, svc, ErrNoService)
	}
	if !t.tryAddWork() {
		return nil, fmt.Errorf("%w: node %d", ErrClosed, t.id)
	}
	defer t.wg.Done()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(t.ctx, cancel)()
	data, err := h(ctx, t.id, req)
	if err != nil {
		return nil, &RemoteError{Node: t.id, Service: svc, Message: err.Error()}
	}
	return data, nil
}

// A callClient manages the connection for calls to one node.
type callClient struct {
	t    *TCP
	to   NodeID
	link account.Link

	mu         sync.Mutex
	current    *callSession
	hadSession bool
	dialing    *dialAttempt // the attempt in progress, or nil
	failure    error        // error of the last attempt
	failedAt   time.Time
	backoff    time.Duration // time after failedAt without a new attempt
}

// A dialAttempt is an attempt to connect that several callers wait for.
type dialAttempt struct {
	done    chan struct{}
	session *callSession // session or err is set when done is closed
	err     error
	// outdated says that the node has connected to us since the attempt began, so its failure starts no backoff.
	outdated bool
}

func newCallClient(t *TCP, to NodeID) *callClient { return &callClient{t: t, to: to} }

// endBackoff lets the next call connect at once.
func (c *callClient) endBackoff() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.failure, c.backoff = nil, 0
	if c.dialing != nil {
		c.dialing.outdated = true
	}
}

// session returns the connection and opens it if necessary. Concurrent callers share one attempt.
// During the backoff after a failure all of them get its error.
func (c *callClient) session(ctx context.Context) (*callSession, error) {
	c.mu.Lock()
	if s := c.current; s != nil && s.alive() {
		c.mu.Unlock()
		return s, nil
	}
	if c.failure != nil && time.Since(c.failedAt) < c.backoff {
		defer c.mu.Unlock()
		return nil, c.failure
	}
	a := c.dialing
	if a == nil {
		a = &dialAttempt{done: make(chan struct{})}
		if !c.t.startGoroutine(func() { c.connect(a) }) {
			c.mu.Unlock()
			return nil, ErrClosed
		}
		c.dialing = a
	}
	c.mu.Unlock()
	select {
	case <-a.done:
		return a.session, a.err
	case <-ctx.Done():
		return nil, fmt.Errorf("%w: node %d: request not sent: %w", ErrUnreachable, c.to, ctx.Err())
	}
}

// Break implements Breaker: it closes the connection for calls to a node, which fails all pending calls on it.
func (t *TCP) Break(to NodeID) {
	p, ok := t.peers.Load(to)
	if !ok {
		return
	}
	c := p.(*peerConns).calls
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.current != nil {
		c.current.conn.Close() // ends readResponses, and with it all pending calls
	}
}

// connect opens the connection for the waiting callers and serves it until it ends.
func (c *callClient) connect(a *dialAttempt) {
	conn, err := c.t.dial(c.t.ctx, c.to, purposeCalls)
	c.mu.Lock()
	c.dialing = nil
	c.failure, c.failedAt = err, time.Now()
	a.err = err
	if err != nil && !a.outdated {
		c.backoff = min(max(2*c.backoff, c.t.opts.DialBackoff), c.t.opts.MaxDialBackoff)
	} else {
		c.backoff = 0
	}
	if err == nil {
		a.session = newCallSession(c.t, c.to, conn)
		if c.hadSession {
			c.t.reconnects.Add(1)
		}
		c.current, c.hadSession = a.session, true
	}
	close(a.done)
	c.mu.Unlock()
	if err == nil {
		a.session.serve()
	}
}

// A callSession is the client's side of a connection for calls.
type callSession struct {
	t      *TCP
	to     NodeID
	conn   net.Conn
	writer *writeCombiner
	done   chan struct{}

	mu              sync.Mutex
	err             error
	lastID          uint64
	unansweredBytes int // size of the unanswered requests
	pending         map[uint64]pendingCall
}

type callResult struct {
	data      []byte
	err       error
	isMetered bool // data begins with the handler's account
	arrival   Arrival
}

// A pendingCall is an unanswered call. response is nil if the caller gave up.
type pendingCall struct {
	response chan callResult
	svc      string
	bytes    int
}

func newCallSession(t *TCP, to NodeID, conn net.Conn) *callSession {
	s := &callSession{t: t, to: to, conn: conn, done: make(chan struct{}), pending: make(map[uint64]pendingCall)}
	s.writer = newWriteCombiner(conn, t, s.done)
	return s
}

// alive reports whether the session has not ended with an error yet.
func (s *callSession) alive() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.err == nil
}

// call sends a request and waits for its response. Errors before the request is sent wrap
// ErrUnreachable or ErrBusy. If ctx ends first, it tells the peer to cancel the call.
func (s *callSession) call(ctx context.Context, svc string, req []byte, isMetered bool) callResult {
	done := s.t.idleResults.Get().(chan callResult) //nolint:forcetypeassert // the pool has no others
	bytes := len(req) + callEnvelope
	s.mu.Lock()
	if s.err != nil {
		s.mu.Unlock()
		return callResult{err: fmt.Errorf("%w: node %d: request not sent: connection lost", ErrUnreachable, s.to)}
	}
	if n := len(s.pending); n >= s.t.opts.MaxCalls {
		s.mu.Unlock()
		return callResult{err: fmt.Errorf("%w: node %d has %d unanswered calls, the maximum is %d (TCPOptions.MaxCalls)", ErrBusy, s.to, n, s.t.opts.MaxCalls)}
	}
	s.lastID++
	id := s.lastID
	s.unansweredBytes += bytes
	eager := s.unansweredBytes <= directWriteBytes
	s.pending[id] = pendingCall{done, svc, bytes}
	s.mu.Unlock()

	var timeout time.Duration
	if at, ok := ctx.Deadline(); ok {
		timeout = max(time.Until(at), 1)
	}
	head := make([]byte, 0, 64)
	head = binary.AppendUvarint(head, id)
	head = binary.AppendUvarint(head, uint64(timeout))
	head = append(append(head, byte(len(svc))), svc...)
	f := frame{class: Calls, kind: frameRequest, stamp: s.t.stamp()}
	if isMetered {
		f.kind = frameMeteredRequest
	}
	err := s.writer.writeFrame(f, head, req, eager)
	if err != nil {
		s.removePending(id)
		if errors.Is(err, ErrBusy) {
			return callResult{err: err}
		}
		return callResult{err: fmt.Errorf("%w: node %d: request not sent: %s", ErrUnreachable, s.to, err.Error())}
	}
	select {
	case a := <-done:
		s.t.idleResults.Put(done)
		return a
	case <-ctx.Done():
		s.cancel(id)
		return callResult{err: ctx.Err()}
	}
}

// cancel tells the peer that the caller gave up. The entry stays until the response arrives,
// because the request may still be in transit.
func (s *callSession) cancel(id uint64) {
	s.mu.Lock()
	w, ok := s.pending[id]
	if ok {
		w.response = nil
		s.pending[id] = w
	}
	s.mu.Unlock()
	if ok {
		// If the frame is not accepted, the connection is about to end.
		_ = s.writer.writeFrame(frame{class: Calls, kind: frameCancel}, binary.AppendUvarint(nil, id), nil, false)
	}
}

// removePending removes an unanswered call and returns it, or false if there is none. Its bytes no longer count as
// unanswered.
func (s *callSession) removePending(id uint64) (pendingCall, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	w, ok := s.pending[id]
	if ok {
		delete(s.pending, id)
		s.unansweredBytes -= w.bytes
	}
	return w, ok
}

// serve reads responses until the connection ends, and then fails the pending calls.
func (s *callSession) serve() {
	defer s.t.dropConn(s.conn)
	s.t.startGoroutine(s.writer.run)
	err := s.readResponses()
	s.t.logConnEnd(s.t.log.With("to", uint64(s.to), "for", purposeCalls.String()), err)
	close(s.done)
	err = fmt.Errorf("%w: node %d: %w", ErrBroken, s.to, err)
	s.writer.stop(err)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.err = err
	for _, w := range s.pending {
		if w.response != nil {
			w.response <- callResult{err: err}
		}
	}
	s.pending = nil
}

// readResponses passes responses to the callers that wait for them, until the connection fails.
func (s *callSession) readResponses() error {
	frames := newFrameReader(s.conn, s.t.opts.MaxFrameBytes)
	for {
		f, err := frames.readFrame()
		if err != nil {
			return err
		}
		id, n := binary.Uvarint(f.body)
		if f.kind != frameResponse || n <= 0 || n == len(f.body) || f.body[n] >= numStatuses {
			return fmt.Errorf("transport: %w: frame of kind %d and %d bytes, expected a response", errFormat, f.kind, len(f.body))
		}
		s.t.in[Calls].count(1, f.bytes)
		s.t.observeStamp(f.stamp)
		w, ok := s.removePending(id)
		if !ok {
			return fmt.Errorf("transport: %w: response to unknown request %d", errFormat, id)
		}
		if w.response != nil {
			result := s.decodeResponse(w, f.body[n], f.body[n+1:])
			result.arrival = frames.arrivals.arrivalOf(&f)
			w.response <- result
		}
		if !f.retained {
			frames.retainBody()
		}
	}
}

// decodeResponse converts the status and data of a response to the result of call w: the data, or the status's error.
func (s *callSession) decodeResponse(w pendingCall, status byte, data []byte) callResult {
	switch status {
	case statusError:
		return callResult{err: &RemoteError{Node: s.to, Service: w.svc, Message: string(data)}}
	case statusNoService:
		return callResult{err: ErrNoService}
	case statusBusy:
		return callResult{err: ErrBusy}
	}
	return callResult{data: data, isMetered: status == statusMetered}
}
