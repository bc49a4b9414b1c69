package transport

import (
	"context"
	"encoding/binary"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/consensus/account"
	"github.com/phantomdb/phantomdb/consensus/codec"
)

// A callServer serves the calls of one incoming connection.
type callServer struct {
	t        *TCP
	from     NodeID
	writer   *writeCombiner
	handlers sync.WaitGroup

	mu      sync.Mutex
	running map[uint64]context.CancelFunc
	bytes   int64 // size of the running requests
}

// A request is a decoded request.
type request struct {
	id      uint64
	timeout time.Duration
	svc     []byte
	data    []byte

	isMetered bool
	arrival   Arrival
}

// parseRequest decodes a call's id, timeout, service and data from the body of a frame. The last two alias body.
func parseRequest(body []byte) (request, error) {
	r := codec.Read(body)
	id, timeout, length := r.Uvarint(), time.Duration(r.Uvarint()), int(r.Byte())
	if r.Bad || timeout < 0 || len(r.Rest) < length {
		return request{}, fmt.Errorf("transport: %w: request of %d bytes is truncated", errFormat, len(body))
	}
	return request{id: id, timeout: timeout, svc: r.Rest[:length], data: slices.Clip(r.Rest[length:])}, nil
}

// serveCalls serves requests until the connection ends. Then it closes the connection, cancels the running handlers and
// waits for them.
func (t *TCP) serveCalls(c net.Conn, from NodeID) error {
	connDone := make(chan struct{})
	s := &callServer{t: t, from: from, writer: newWriteCombiner(c, t, connDone), running: make(map[uint64]context.CancelFunc)}
	s.handlers.Go(s.writer.run)
	err := s.serve(c)
	c.Close()
	s.cancelHandlers()
	close(connDone)
	s.handlers.Wait()
	return err
}

// cancelHandlers cancels all running handlers. Their contexts have no parent that could: registering with one would cost each call.
func (s *callServer) cancelHandlers() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, cancel := range s.running {
		cancel()
	}
}

// serve handles the requests and cancellations of one connection until it fails.
func (s *callServer) serve(c net.Conn) error {
	frames := newFrameReader(c, s.t.opts.MaxFrameBytes)
	for {
		f, err := frames.readFrame()
		if err != nil {
			return err
		}
		switch f.kind {
		case frameRequest, frameMeteredRequest:
			r, err := parseRequest(f.body)
			if err != nil {
				return err
			}
			r.isMetered, r.arrival = f.kind == frameMeteredRequest, frames.arrivals.arrivalOf(&f)
			if !f.retained {
				frames.retainBody()
			}
			s.t.in[Calls].count(1, f.bytes)
			s.t.observeStamp(f.stamp)
			if err := s.startHandler(r); err != nil {
				return err
			}
		case frameCancel:
			s.t.in[Calls].count(0, f.bytes)
			id, _ := binary.Uvarint(f.body)
			s.mu.Lock()
			if stop := s.running[id]; stop != nil {
				stop()
			}
			s.mu.Unlock()
		default:
			return fmt.Errorf("transport: %w: frame of kind %d among calls", errFormat, f.kind)
		}
	}
}

// startHandler runs the handler of a request in a goroutine, which sends the response. If the service is unknown or the
// connection is at its limits, it responds with that status instead. It returns an error only if the request's id is in use.
func (s *callServer) startHandler(r request) error {
	h := s.t.handler(string(r.svc))
	if h == nil {
		s.sendResponse(r.id, statusNoService, nil)
		return nil
	}
	var meter *account.Meter
	parent := context.Background()
	if r.isMetered {
		meter = s.t.idleMeters.Get().(*account.Meter) //nolint:forcetypeassert // the pool has no others
		parent = meter.Context()
	}
	ctx, cancel := withOptionalTimeout(parent, r.timeout)
	s.mu.Lock()
	_, twice := s.running[r.id]
	full := len(s.running) >= s.t.opts.MaxCalls || len(s.running) > 0 && s.bytes+int64(len(r.data)) > s.t.opts.MaxCallBytes
	if !twice && !full {
		s.running[r.id] = cancel
		s.bytes += int64(len(r.data))
	}
	s.mu.Unlock()
	if twice {
		cancel()
		return fmt.Errorf("transport: %w: request %d was received twice", errFormat, r.id)
	}
	if full {
		cancel()
		s.sendResponse(r.id, statusBusy, nil)
		return nil
	}
	s.handlers.Add(1)
	id, body, arrival, handlerMeter := r.id, r.data, r.arrival, meter // captured by value, so that the closure is the only allocation
	s.t.handlerStacks.Go(func() {
		defer s.handlers.Done()
		defer cancel()
		var began account.Instant
		if handlerMeter != nil {
			began = account.Now()
			handlerMeter.Start()
		}
		data, err := h(ctx, s.from, body)
		s.mu.Lock()
		delete(s.running, id)
		s.bytes -= int64(len(body))
		s.mu.Unlock()
		if handlerMeter != nil && err == nil && len(data)+callEnvelope+accountBytes <= s.t.opts.MaxFrameBytes {
			s.replyWithAccount(id, data, handlerMeter, began, arrival)
		} else {
			s.reply(id, data, err)
		}
	})
	return nil
}

// newHandlerMeter returns a meter for the handlers of metered requests. Their callers know that all nodes understand these.
func newHandlerMeter(node NodeID) *account.Meter {
	m := account.NewMeter(context.Background(), uint64(node))
	m.FollowCalls()
	return m
}

// replyWithAccount sends the data of a handler that began at an instant, with the parts of its time.
func (s *callServer) replyWithAccount(id uint64, data []byte, meter *account.Meter, began account.Instant, arrival Arrival) {
	handled, backlog := account.Now()-began, arrival.Backlog(began)
	parts := meter.Stop(handled, make(account.Parts, 0, 8))
	s.t.idleMeters.Put(meter)
	head := append(binary.AppendUvarint(make([]byte, 0, 96), id), statusMetered)
	for _, d := range [...]time.Duration{backlog.Slack, backlog.Least, handled} {
		head = binary.AppendUvarint(head, uint64(d.Microseconds()))
	}
	s.writeResponse(parts.Append(head), data)
}

// reply sends the result of a handler: its data, or the text of its error. Data that exceeds a
// frame becomes an error.
func (s *callServer) reply(id uint64, data []byte, err error) {
	if err == nil && len(data)+callEnvelope > s.t.opts.MaxFrameBytes {
		err = fmt.Errorf("response of %d bytes exceeds the maximum of %d", len(data), s.t.opts.MaxFrameBytes-callEnvelope)
	}
	if err != nil {
		text := err.Error()
		s.sendResponse(id, statusError, []byte(text[:min(len(text), maxErrorBytes)]))
		return
	}
	s.sendResponse(id, statusOK, data)
}

// sendResponse writes a response frame. If the peer does not read its responses, it closes the
// connection.
func (s *callServer) sendResponse(id uint64, status byte, data []byte) {
	s.writeResponse(append(binary.AppendUvarint(make([]byte, 0, 16), id), status), data)
}

func (s *callServer) writeResponse(head, data []byte) {
	if s.writer.writeFrame(frame{class: Calls, kind: frameResponse, stamp: s.t.stamp()}, head, data, true) != nil {
		s.t.out[Calls].dropped.Add(1)
		s.writer.to.conn.Close()
	}
}

// withOptionalTimeout returns a context derived from parent with a timeout, if there is one.
func withOptionalTimeout(parent context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	if timeout > 0 {
		return context.WithTimeout(parent, timeout)
	}
	return context.WithCancel(parent)
}
