package transport

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/consensus/account"
)

// Call implements Transport. Over perfect links the handler runs on the caller's goroutine.
func (s *Sim) Call(ctx context.Context, to NodeID, svc string, req []byte) ([]byte, error) {
	if s.closed.Load() {
		return nil, fmt.Errorf("%w: node %d", ErrClosed, s.id)
	}
	if err := ctx.Err(); err != nil {
		return nil, callError(to, svc, err)
	}
	if to == s.id {
		return s.serve(ctx, account.Of(ctx), s, svc, req)
	}
	r := s.route(to)
	dest := r.out.dest.Load()
	if dest == nil {
		return nil, fmt.Errorf("%w: node %d is down", ErrUnreachable, to)
	}
	if s.net.opts.Marshal {
		req = slices.Clone(req)
	}
	if !r.out.state.Load().direct || !r.back.state.Load().direct {
		return s.callOverLink(ctx, account.Of(ctx), r, dest, svc, req)
	}
	calls := r.callEpoch.Load().ctx
	s.countCall(dest, requestBytes(svc, req))
	dest.observeStamp(s.stamp())
	response, err := dest.serve(ctx, account.Of(ctx), s, svc, req)
	if errors.Is(err, ErrUnreachable) {
		return nil, err
	}
	dest.countCall(s, responseBytes(response, err))
	s.observeStamp(dest.stamp())
	// A response would not have arrived if the node crashed or the link was cut meanwhile.
	if dest.closed.Load() || s.closed.Load() {
		return nil, fmt.Errorf("%w: node %d or %d closed during %q", ErrBroken, s.id, to, svc)
	}
	if r.back.state.Load().cut {
		if err := r.back.awaitOpen(ctx, calls, 0); err != nil {
			return nil, callError(to, svc, err)
		}
	}
	return response, err
}

// callError wraps err with the service and node of a failed call.
func callError(to NodeID, svc string, err error) error {
	return fmt.Errorf("transport: call of %q on node %d: %w", svc, to, err)
}

// countCall counts a request or response as sent by s and received by dest.
func (s *Sim) countCall(dest *Sim, bytes int) {
	s.out[Calls].count(1, bytes)
	dest.in[Calls].count(1, bytes)
}

// serve runs the handler of s for a call by the node from. An error of the handler becomes a
// *RemoteError. The caller's meter, which may be nil, gets the parts of the handler's time.
func (s *Sim) serve(ctx context.Context, caller *account.Meter, from *Sim, svc string, req []byte) ([]byte, error) {
	if !s.tryEnter() {
		return nil, fmt.Errorf("%w: node %d is down", ErrUnreachable, s.id)
	}
	defer s.exit()
	h := s.handler(svc)
	if h == nil {
		return nil, fmt.Errorf("%w: %q on node %d", ErrNoService, svc, s.id)
	}
	handlerCtx := handlerContext{Context: ctx, nodes: [2]context.Context{s.ctx, from.ctx}}
	defer handlerCtx.cancel()
	var response []byte
	var err error
	if caller == nil {
		response, err = h(&handlerCtx, from.id, req)
	} else {
		response, err = s.runMetered(&handlerCtx, h, caller, from.id, req)
	}
	if err != nil {
		return nil, &RemoteError{Node: s.id, Service: svc, Message: err.Error()}
	}
	if s.net.opts.Marshal {
		response = slices.Clone(response)
	}
	return response, nil
}

// runMetered runs a handler with a meter of this node, and gives its parts to the caller's.
func (s *Sim) runMetered(ctx *handlerContext, h Handler, caller *account.Meter, from NodeID, req []byte) ([]byte, error) {
	ctx.meter, _ = s.meters.Get().(*account.Meter)
	if ctx.meter == nil {
		ctx.meter = newHandlerMeter(s.id)
	}
	defer s.meters.Put(ctx.meter)
	wait := caller.Begin()
	ctx.meter.Start()
	defer wait.EndAsInterval(ctx.meter)
	return h(ctx, from, req)
}

type simResult struct {
	data []byte
	err  error
}

// callOverLink performs a call over links with delays or faults. It uses a goroutine: a request in
// transit arrives even if the caller gives up, and its response is then dropped.
func (s *Sim) callOverLink(ctx context.Context, meter *account.Meter, r route, dest *Sim, svc string, req []byte) ([]byte, error) {
	if !s.tryEnter() {
		return nil, fmt.Errorf("%w: node %d", ErrClosed, s.id)
	}
	if meter != nil {
		defer meter.Begin().EndAt(account.OtherNodes, uint64(dest.id))
	}
	done, epoch := make(chan simResult, 1), r.callEpoch.Load().ctx
	s.wg.Go(func() {
		data, err := s.roundTrip(ctx, epoch, meter, r, dest, svc, req)
		done <- simResult{data, err}
	})
	s.exit()
	select {
	case a := <-done:
		return a.data, a.err
	case <-ctx.Done():
		return nil, callError(r.out.to, svc, ctx.Err())
	case <-epoch.Done():
		return nil, callError(r.out.to, svc, s.epochError(r.out.to))
	}
}

// roundTrip transmits a request, runs its handler and transmits the response. It gives up when
// epoch, the context of a callEpoch, ends.
func (s *Sim) roundTrip(ctx, epoch context.Context, meter *account.Meter, r route, dest *Sim, svc string, req []byte) ([]byte, error) {
	bytes, stamp := requestBytes(svc, req), s.stamp()
	s.out[Calls].count(1, bytes)
	if err := r.out.transmit(ctx, epoch, dest, Calls, bytes); err != nil {
		return nil, callError(r.out.to, svc, err)
	}
	dest.in[Calls].count(1, bytes)
	dest.observeStamp(stamp)
	data, err := s.serveRemote(ctx, epoch, meter, r, dest, svc, req)
	if errors.Is(err, ErrUnreachable) {
		return nil, callError(r.out.to, svc, fmt.Errorf("%w: node %d closed", ErrBroken, dest.id))
	}
	bytes, stamp = responseBytes(data, err), dest.stamp()
	if dest.closed.Load() {
		return nil, callError(r.out.to, svc, fmt.Errorf("%w: node %d closed", ErrBroken, dest.id))
	}
	dest.out[Calls].count(1, bytes)
	if sendErr := r.back.transmit(ctx, epoch, s, Calls, bytes); sendErr != nil {
		return nil, callError(r.out.to, svc, sendErr)
	}
	s.in[Calls].count(1, bytes)
	s.observeStamp(stamp)
	return data, err
}

// serveRemote runs the handler with a context that learns of the end of the caller's context one
// delay later.
func (s *Sim) serveRemote(ctx, epoch context.Context, meter *account.Meter, r route, dest *Sim, svc string, req []byte) ([]byte, error) {
	remoteCtx, cancel := context.WithCancel(epoch)
	defer cancel()
	delay := r.out.state.Load().Delay
	if at, ok := ctx.Deadline(); ok {
		var expire context.CancelFunc
		remoteCtx, expire = context.WithDeadline(remoteCtx, at.Add(delay))
		defer expire()
	}
	defer context.AfterFunc(ctx, func() {
		sleepContext(remoteCtx, delay)
		cancel()
	})()
	return dest.serve(remoteCtx, meter, s, svc, req)
}

// sleepContext waits for d or until ctx ends. It returns true if it waited for d.
func sleepContext(ctx context.Context, d time.Duration) bool {
	if d <= 0 {
		return ctx.Err() == nil
	}
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return true
	case <-ctx.Done():
		return false
	}
}

// awaitOpen waits until the link is not cut, and passes a message of some bytes.
func (l *simLink) awaitOpen(ctx, epoch context.Context, bytes int) error {
	for {
		cond := l.state.Load()
		if !cond.cut && !cond.isTooLarge(bytes) {
			return nil
		}
		select {
		case <-cond.changed:
		case <-ctx.Done():
			return ctx.Err()
		case <-epoch.Done():
			return fmt.Errorf("%w: gave up while the link from node %d to %d was cut", ErrBroken, l.from, l.to)
		}
	}
}

// transmit waits for as long as bytes take over the link, and again if the link was cut meanwhile,
// like a connection that retransmits lost data. ctx ends the wait at a cut link only, because data
// in transit arrives. It returns an error that wraps ErrBroken if the link simulates a loss or epoch ends.
func (l *simLink) transmit(ctx, epoch context.Context, dest *Sim, c Class, bytes int) error {
	for {
		if err := l.awaitOpen(ctx, epoch, bytes); err != nil {
			return err
		}
		cond := l.state.Load()
		l.mu.Lock()
		lost := l.draw(cond.Loss)
		at := l.schedule(cond, c, bytes, true)
		l.mu.Unlock()
		arrived := make(chan struct{})
		l.net.deliveries.push(delivery{at: at, link: l, dest: dest, arrived: arrived})
		select {
		case <-arrived:
		case <-epoch.Done():
		}
		if epoch.Err() != nil {
			return fmt.Errorf("%w: gave up in transit from node %d to %d", ErrBroken, l.from, l.to)
		}
		if lost {
			return fmt.Errorf("%w: lost on the link from node %d to %d", ErrBroken, l.from, l.to)
		}
		if !l.state.Load().cut {
			return nil
		}
	}
}

// requestBytes returns the simulated size of a call's request frame.
func requestBytes(svc string, req []byte) int {
	return headerBytes + 8 + 8 + 1 + len(svc) + len(req)
}

// responseBytes returns the simulated size of a call's response frame.
func responseBytes(data []byte, err error) int {
	n := headerBytes + 8 + 1 + len(data)
	if err != nil {
		n += len(err.Error())
	}
	return n
}
