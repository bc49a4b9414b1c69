package txn

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// A Program computes a result from rows on a node that stores them, so that the rows need not be
// sent. It may be called several times for one transaction. Its result should not exceed a few MiB.
// The program must not retain arg, and must not use its result after it returns, because the caller
// appends to it. The client receives an error as text.
type Program func(ctx context.Context, rows *Rows, arg []byte) ([]byte, error)

// Rows are the committed rows of a span at a transaction's read timestamp, with those of its own writes that the call carries.
// They are valid while the program runs, and not safe for concurrent use.
type Rows struct {
	replica       *cluster.Replica
	store         *mvcc.Store
	r             *mvcc.Reader // nil before the first read
	span          meta.Span
	view          readView
	above         hlc.Timestamp // latest timestamp above the read timestamp, up to the horizon
	unresolved    *unresolved   // nil if there are no unresolved intents; a pointer keeps Rows comparable
	read          *readLog      // nil if the client does not ask what the program has read
	maxRows, rows int           // a program that reads more than maxRows, unless that is 0, fails
}

// Span returns the span of the rows.
func (r *Rows) Span() (start, end string) { return r.span.Start, r.span.End }

// ShardSpan returns the span of the shard that has the rows.
func (r *Rows) ShardSpan() meta.Span { return r.replica.Header().Span }

// Store returns the store that has the rows, for programs that cache results: an mvcc.Observer
// learns of changes. The whole span then counts as read.
func (r *Rows) Store() *mvcc.Store {
	r.read.add(r.span)
	return r.store
}

// Replica returns the node that stores the rows, and whether it believes to lead their shard.
func (r *Rows) Replica() (node uint64, leads bool) {
	return uint64(r.replica.Node().ID()), r.replica.Leads()
}

// Format returns the cluster's format, as far as this node knows. A program's answer must not need a later one.
func (r *Rows) Format() uint64 { return r.replica.Node().Format() }

// Complete reports whether the store has all rows of the span as versions. Otherwise recently
// committed ones are still intents, or the call carries writes, which only Scan and Get consider. It is also false where a
// program runs only to read a few rows, and should build no cache.
func (r *Rows) Complete() bool { return r.unresolved == nil && r.maxRows == 0 }

// At returns the read timestamp and the upper end of the uncertainty interval. A program that does
// not read with Scan or Get must report versions in that interval with ObserveVersion.
func (r *Rows) At() (at, horizon hlc.Timestamp) { return r.view.at, r.view.horizon }

// ObserveVersion records that the program has met a version at ts in the uncertainty interval.
// Compute then advances the read timestamp and repeats the calls.
func (r *Rows) ObserveVersion(ts hlc.Timestamp) { r.above = max(r.above, ts) }

// Scan calls visit for each row in [start, end), in order of keys, until visit returns false. The
// value is valid during the call.
func (r *Rows) Scan(start, end string, visit func(key string, value []byte) bool) error {
	if !r.span.Contains(start) && start != end {
		return fmt.Errorf("txn: scan [%q, %q): expected a part of %v", start, end, r.span)
	}
	if r.span.End != "" && (end == "" || end > r.span.End) {
		return fmt.Errorf("txn: scan [%q, %q): expected a part of %v", start, end, r.span)
	}
	if err := r.openReader(); err != nil {
		return err
	}
	r.r.ScanAhead(r.span.End)
	read := meta.Span{Start: start, End: end}
	above, err := r.unresolved.scan(r.r, &r.view, start, end, func(key string, v *mvcc.Version) bool {
		r.rows++
		more := !r.hasExceeded() && visit(key, v.Value)
		if !more && r.read != nil {
			read = meta.Span{Start: start, End: key + "\x00"}
		}
		return more
	})
	r.read.add(read)
	r.above = max(r.above, above)
	if r.hasExceeded() {
		return errTooManyRows
	}
	return err
}

var errTooManyRows = errors.New("txn: the program reads too many rows for a follower")

func (r *Rows) hasExceeded() bool { return r.maxRows > 0 && r.rows > r.maxRows }

// TailStart returns about where the last n rows of [start, end) begin, for a scan that wants these first. It reads no row.
func (r *Rows) TailStart(start, end string, n int) (string, error) {
	if err := r.openReader(); err != nil {
		return "", err
	}
	return r.r.TailStart(start, end, n)
}

// Get returns the value of a key in the span, and false if there is none. The value is valid until
// the next read. Get costs a fraction of a Scan of one key.
func (r *Rows) Get(key string) (value []byte, there bool, err error) {
	if !r.span.Contains(key) {
		return nil, false, fmt.Errorf("txn: get %q: expected a key of %v", key, r.span)
	}
	if r.rows++; r.hasExceeded() {
		return nil, false, errTooManyRows
	}
	r.read.addKey(key)
	v, above, err := r.versionAt(key)
	if w := r.unresolved.versionAt(key); w.TS >= v.TS {
		if w.TS > r.view.at {
			above = max(above, w.TS)
		} else {
			v = w
		}
	}
	r.above = max(r.above, above)
	return v.Value, err == nil && v.Exists(), err
}

// versionAt returns the version of a key at the read timestamp, from the row cache if that is the newest one.
func (r *Rows) versionAt(key string) (v mvcc.Version, above hlc.Timestamp, err error) {
	v, ok, err := r.store.Newest(key, nil)
	if err != nil || ok && v.TS <= r.view.at && r.view.at >= r.store.State().Threshold {
		return v, 0, err
	}
	if err := r.openReader(); err != nil {
		return v, 0, err
	}
	return r.r.Get(key, r.view.at, r.view.horizon)
}

// openReader opens the MVCC reader for the read timestamp, unless it is open.
func (r *Rows) openReader() (err error) {
	if r.r == nil {
		r.r, err = readerAt(r.replica, r.store, r.view.at)
	}
	return err
}

// run runs a program and closes the reader. It discards the result if ctx has ended: that may report the cancellation as an
// error of the caller's statement, although only this node is stopping.
func (r *Rows) run(ctx context.Context, program Program, arg []byte) ([]byte, error) {
	b, err := program(ctx, r, arg)
	if err == nil && ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	if closeErr := r.close(); closeErr != nil {
		err = errors.Join(err, closeErr)
	}
	return b, err
}

// close closes the reader, if one was opened.
func (r *Rows) close() error {
	if r.r == nil {
		return nil
	}
	return r.r.Close()
}

// A Call is a call of a program for the rows with keys in [Start, End).
type Call struct {
	Start, End string
	Arg        []byte
}

// callSpan returns the span of a call. Applications would see a method.
func callSpan(c *Call) meta.Span { return meta.Span{Start: c.Start, End: c.End} }

// Compute calls a program for each span on the shard's leaseholder. The calls run concurrently and see the same snapshot.
// It returns the results in the order of the calls. With TxOptions.Followers, followers run calls too. The program does
// not see the transaction's own writes; see Wrote and ComputeOverWrites. If a span crosses a shard boundary, Compute returns an error that wraps
// cluster.ErrSplit, and the transaction remains usable. Without Followers, what the programs have read joins the read set.
func (t *Tx) Compute(ctx context.Context, program string, calls []Call) ([][]byte, error) {
	return t.computeWith(ctx, program, calls, nil)
}

// computeWith is Compute with the encoded writes that each call carries. own may be nil.
func (t *Tx) computeWith(ctx context.Context, program string, calls []Call, own [][]byte) ([][]byte, error) {
	if err := t.checkOpen("compute"); err != nil {
		return nil, err
	}
	if ctx.Err() != nil { // ends the callers' retries after ErrSplit
		return nil, fmt.Errorf("txn: compute: %w", ctx.Err())
	}
	if t.readsFollowers {
		return t.computeOnFollowers(ctx, program, calls)
	}
	if err := t.observeRound(ctx, len(calls), func(i int) string { return calls[i].Start }); err != nil {
		return nil, err
	}
	for {
		logged := t.logsComputedReads()
		answers, late, err := t.compute(ctx, program, calls, own, logged)
		if err == nil && late != 0 {
			err = t.advanceReadTimestamp(ctx, late)
		}
		if err != nil {
			return nil, t.abortIfRefused(ctx, err)
		}
		if late == 0 {
			return answers, t.noteAnswers(calls, answers, logged)
		}
	}
}

// noteAnswers adds what the calls have read to the read set. With logged it cuts the readLog off each answer.
func (t *Tx) noteAnswers(calls []Call, answers [][]byte, logged bool) (err error) {
	t.reads.spans = slices.Grow(t.reads.spans, len(calls))
	for i := 0; i < len(calls) && err == nil; i++ {
		var log []byte
		if logged {
			answers[i], log, err = cutReadLog(answers[i])
		}
		t.noteComputed(&calls[i], log)
	}
	return err
}

// compute makes the calls once. With logged each answer ends with its readLog. If late is not zero, the
// transaction must move its read timestamp there and repeat them.
func (t *Tx) compute(ctx context.Context, program string, calls []Call, own [][]byte, logged bool) (answers [][]byte, late hlc.Timestamp, err error) {
	answers = make([][]byte, len(calls))
	if len(calls) == 1 && logged && t.isRemote(calls[0].Start) {
		if answers[0] = t.computeAtBarrier(ctx, program, &calls[0], own); answers[0] != nil {
			return answers, 0, nil
		}
		t.noteRemoteRead(calls[0].Start)
	}
	r := callRound{t: t, program: program, calls: calls, own: own, isLogged: logged, replies: answers, errs: make([]error, len(calls))}
	if len(calls) == 1 {
		r.callAlone(ctx, 0)
	} else {
		new(r).run(ctx) // only this copy escapes
	}
	for i, err := range r.errs { // the error of a batch is that of its first call
		var reply computeReply
		if err == nil {
			reply, err = parseComputed(answers[i])
		}
		if err != nil {
			return nil, 0, err
		}
		answers[i] = reply.result
		if reply.above > t.at {
			late = max(late, reply.above)
		}
	}
	return answers, late, nil
}

// A callRound is one attempt at the calls of compute.
type callRound struct {
	t        *Tx
	program  string
	calls    []Call
	own      [][]byte
	isLogged bool

	// By call.
	replies [][]byte
	errs    []error
}

// run makes all calls concurrently.
func (r *callRound) run(ctx context.Context) {
	batches := r.t.batchCalls(r.calls)
	r.t.c.p.parallel.forEach(len(r.calls), func(i int) {
		switch {
		case batches == nil || len(batches[i]) == 1:
			r.callAlone(ctx, i)
		case len(batches[i]) > 1:
			r.callTogether(ctx, batches[i])
		}
	})
}

// request encodes a call in a buffer, and returns its service.
func (r *callRound) request(i int, buffer *bodyBuffer) (service string) {
	t, body := r.t, buffer.bytes[:0]
	switch {
	case r.own != nil && r.own[i] != nil:
		service, body = serviceComputeOverWrites, append(body, r.own[i]...)
	case r.isLogged:
		service = serviceComputeLogged
	case t.readsFollowers:
		service = serviceComputeClosing
	default:
		service = serviceCompute
	}
	q := computeRequest{readView{txn: t.id.Key, at: t.at, horizon: t.horizon}, []byte(r.program), r.calls[i].Arg}
	buffer.bytes = q.appendTo(body)
	return service
}

func (r *callRound) callAlone(ctx context.Context, i int) {
	body := borrowBody()
	service := r.request(i, body)
	r.replies[i], r.errs[i] = r.t.c.callRead(ctx, service, callSpan(&r.calls[i]), body.bytes)
	if !body.contains(r.replies[i]) { // a program on this node may return its argument
		body.release()
	}
}

// serveCompute runs a Program on the rows of the request's span, and replies with its result.
func (p *participant) serveCompute(ctx context.Context, s *leaseholder, q *cluster.Request) ([]byte, error) {
	return p.runProgram(ctx, s, q.Span, q.Body, false, nil)
}

// serveComputeLogged is serveCompute whose result ends with what the program has read.
func (p *participant) serveComputeLogged(ctx context.Context, s *leaseholder, q *cluster.Request) ([]byte, error) {
	return p.runProgram(ctx, s, q.Span, q.Body, true, nil)
}

func (p *participant) runProgram(ctx context.Context, s *leaseholder, span meta.Span, body []byte, logged bool, own []mvcc.Intent) ([]byte, error) {
	c, err := parseCompute(body)
	if err != nil {
		return nil, err
	}
	program := p.o.Programs[string(c.program)]
	if program == nil {
		return nil, fmt.Errorf("txn: node %d has no program %q", p.node.Load().ID(), c.program)
	}
	if err := s.prepareSnapshotRead(&c.readView); err != nil {
		return encodeRefusal(nil, err)
	}
	rows := idleRows.Get().(*Rows) //nolint:forcetypeassert // the pool has no others
	defer func() {
		*rows = Rows{}
		idleRows.Put(rows)
	}()
	if err := s.openRows(ctx, span, &c, rows); err != nil {
		return computeReply{}.encode(err)
	}
	if rows.unresolved = rows.unresolved.with(own, c.at); logged {
		rows.read = newReadLog(span)
		defer rows.read.release()
	}
	b, err := rows.run(ctx, program, c.arg)
	if err == nil {
		b = rows.read.appendTo(b)
		err = s.confirmLease(ctx) // the lease held, so the rows were complete
	}
	return computeReply{result: b, above: rows.above}.encode(err)
}

var idleRows = sync.Pool{New: func() any { return new(Rows) }}

// openRows sets rows to those of a span for a program. It waits up to resolveWait for intents to be resolved, and fails if the
// read timestamp is below the GC threshold. Writers do not wait for the program: openRows records the read in the timestamp
// cache, so that nothing is written at or below the read timestamp.
func (s *leaseholder) openRows(ctx context.Context, span meta.Span, c *computeRequest, rows *Rows) error {
	guard, left, err := s.latchSpan(ctx, &c.readView, span)
	// Programs that cache results need complete versions. Small transactions resolve their intents
	// within moments.
	for began := (time.Time{}); err == nil && len(left) > 0; {
		if began.IsZero() {
			began = time.Now()
		} else if time.Since(began) >= resolveWait {
			break
		}
		guard.Release()
		if err := s.awaitVersions(ctx, left[0].intent.Txn); err != nil {
			return err
		}
		guard, left, err = s.latchSpan(ctx, &c.readView, span)
	}
	if err != nil {
		return err
	}
	defer guard.Release()
	if t := s.store.State().Threshold; c.at < t {
		return &TooOldError{Shard: uint64(s.r.Shard()), At: c.at, Threshold: t}
	}
	s.noteRead(span, c.at, c.txn)
	var rest *unresolved
	if len(left) > 0 {
		rest = new(left)
	}
	*rows = Rows{replica: s.r, store: s.store, span: span, view: c.readView, unresolved: rest}
	return nil
}
