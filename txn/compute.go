package txn

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"unsafe"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
	"github.com/phantomdb/phantomdb/txn/internal/server"
)

// A Program computes a result from rows on a node that stores them, so that the rows need not be
// sent. It may be called several times for one transaction. Its result should not exceed a few MiB.
// The program must not retain arg, and must not use its result after it returns, because the caller
// appends to it. The client receives an error as text. Its type is
//
//	func(ctx context.Context, rows *Rows, arg []byte) ([]byte, error)
type Program = server.Program

// Rows are the committed rows of a span at a transaction's read timestamp, with those of its own writes that the call carries.
// They are valid while the program runs, and not safe for concurrent use.
// A program reads them with [server.Rows.Get] and [server.Rows.Scan]. [server.Rows] has further methods for programs that keep caches.
type Rows = server.Rows

// A Call is a call of a program for the rows with keys in [Start, End).
// The program gets Arg.
type Call = protocol.Call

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

// noteAnswers adds what the calls have read to the read set. With logged it cuts the protocol.ReadLog off each answer.
func (t *Tx) noteAnswers(calls []Call, answers [][]byte, logged bool) (err error) {
	t.reads.spans = slices.Grow(t.reads.spans, len(calls))
	for i := 0; i < len(calls) && err == nil; i++ {
		var log []byte
		if logged {
			answers[i], log, err = protocol.CutReadLog(answers[i])
		}
		t.noteComputed(&calls[i], log)
	}
	return err
}

// compute makes the calls once. With logged each answer ends with its protocol.ReadLog. If late is not zero, the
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
		var reply protocol.ComputeReply
		if err == nil {
			reply, err = protocol.ParseComputed(answers[i])
		}
		if err != nil {
			return nil, 0, err
		}
		answers[i] = reply.Result
		if reply.Above > t.at {
			late = max(late, reply.Above)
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
	r.t.c.p.Parallel().ForEach(len(r.calls), func(i int) {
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
		service, body = protocol.ServiceComputeOverWrites, append(body, r.own[i]...)
	case r.isLogged:
		service = protocol.ServiceComputeLogged
	case t.readsFollowers:
		service = protocol.ServiceComputeClosing
	default:
		service = protocol.ServiceCompute
	}
	q := protocol.ComputeRequest{ReadView: t.readView(), Program: []byte(r.program), Arg: r.calls[i].Arg}
	buffer.bytes = q.AppendTo(body)
	return service
}

func (r *callRound) callAlone(ctx context.Context, i int) {
	body := borrowBody()
	service := r.request(i, body)
	r.replies[i], r.errs[i] = r.t.c.callRead(ctx, service, protocol.CallSpan(&r.calls[i]), body.bytes)
	if !body.contains(r.replies[i]) { // a program on this node may return its argument
		body.release()
	}
}

// A bodyBuffer has the body of a request during its call. The rows of a broadcast join are in the request for each bucket.
type bodyBuffer struct{ bytes []byte }

const maxIdleBodyBytes = 64 << 10

var idleBodies = sync.Pool{New: func() any { return new(bodyBuffer) }}

func borrowBody() *bodyBuffer {
	return idleBodies.Get().(*bodyBuffer) //nolint:forcetypeassert // the pool has no others
}

func (b *bodyBuffer) release() {
	if cap(b.bytes) <= maxIdleBodyBytes {
		idleBodies.Put(b)
	}
}

// contains reports whether a slice is in the buffer's memory.
func (b *bodyBuffer) contains(s []byte) bool {
	return uintptr(unsafe.Pointer(unsafe.SliceData(s)))-uintptr(unsafe.Pointer(unsafe.SliceData(b.bytes))) < uintptr(cap(b.bytes))
}

// logsComputedReads reports whether the transaction asks what its programs have read: it may have to validate that.
func (t *Tx) logsComputedReads() bool {
	return !t.fixedTimestamp
}

// noteComputed adds what the program of a call has read to the read set. A nil or malformed log stands for the whole span.
func (t *Tx) noteComputed(c *Call, log []byte) {
	t.limitReadSet()
	isComplete := protocol.VisitReadLog(log, func(start, end string) {
		if end == "" {
			t.reads.points.add(start)
		} else {
			t.reads.spans = append(t.reads.spans, meta.Span{Start: start, End: end})
		}
		t.limitReadSet()
	})
	if !isComplete {
		t.reads.spans = append(t.reads.spans, meta.Span{Start: c.Start, End: c.End})
	}
}
