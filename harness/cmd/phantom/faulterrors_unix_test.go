//go:build unix

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/study/testbed"
)

// A faultLog records what a test has done to its nodes, which determines the errors that their clients may see.
type faultLog struct {
	mu        sync.Mutex
	injected  bool
	stopped   map[int]bool      // by node: its process is about to end, has ended or is starting
	restarted map[int]time.Time // by node: when it last began to serve
}

// impair records a fault that leaves all processes running.
func (l *faultLog) impair() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.injected = true
}

// stop records a fault that will end the process of a node.
func (l *faultLog) stop(node int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.injected, l.stopped[node] = true, true
}

// serve records that a node serves again.
func (l *faultLog) serve(node int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.stopped[node], l.restarted[node] = false, time.Now()
}

// since returns the faults that a session has met which connected to a node at a time.
func (l *faultLog) since(node int, opened time.Time) circumstances {
	l.mu.Lock()
	defer l.mu.Unlock()
	return circumstances{fault: l.injected, nodeStopped: l.stopped[node] || !l.restarted[node].Before(opened)}
}

// circumstances are the possible causes of a client's error.
type circumstances struct {
	fault       bool // a fault was injected somewhere; shards may still be recovering from it
	nodeStopped bool // the client's node was stopped during the session
	gaveUp      bool // the client's context has ended
	advisory    bool // the session takes advisory locks, and so ends if its node loses the majority
	committing  bool // the statement may commit writes
}

// explain reports whether the circumstances may cause err.
func (c circumstances) explain(err error) bool {
	terminated := c.nodeStopped || c.fault && c.advisory
	if told := new(pgconn.PgError); errors.As(err, &told) {
		switch told.Code {
		case "40001", "40P01": // conflicts with other clients need no fault
			return true
		case "40003":
			return c.fault && c.committing
		case "57P01":
			return terminated
		case "57P03":
			return c.fault
		}
		return false
	}
	if errors.Is(err, testbed.ErrNodeDown) {
		return c.nodeStopped
	}
	disconnected := errors.As(err, new(*pgconn.ConnectError)) || errors.As(err, new(net.Error)) || pgconn.SafeToRetry(err) ||
		errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, io.EOF) || errors.Is(err, context.Canceled) || errors.Is(err, pgconn.ErrConnClosed)
	return disconnected && (terminated || c.gaveUp)
}

// A faultSession is a connection that fails its test on any error that the injected faults do not explain.
type faultSession struct {
	*pgconn.PgConn
	f        *testCluster
	node     int
	opened   time.Time
	advisory bool
}

// dial connects to a node that may be faulty, and checks the error.
func (f *testCluster) dial(ctx context.Context, node int) (*faultSession, error) {
	f.t.Helper()
	s := &faultSession{f: f, node: node, opened: time.Now()}
	var err error
	if s.PgConn, err = f.connect(ctx, node); err != nil {
		return nil, s.check(ctx, err, false)
	}
	return s, nil
}

// check returns err, and fails the test unless it is nil or explained. ctx is that of the statement.
func (s *faultSession) check(ctx context.Context, err error, committing bool) error {
	s.f.t.Helper()
	if err == nil {
		return nil
	}
	c := s.f.faults.since(s.node, s.opened)
	// A connection's deadline may pass before the timer of its context fires.
	deadline, limited := ctx.Deadline()
	c.gaveUp = ctx.Err() != nil || limited && !time.Now().Before(deadline)
	c.advisory, c.committing = s.advisory, committing
	if !c.explain(err) {
		told := new(pgconn.PgError)
		errors.As(err, &told)
		s.f.t.Errorf("node %d: no fault explains this error: %v; detail: %q; %+v", s.node, err, told.Detail, c)
	}
	return err
}

// exec runs statements and checks the error.
func (s *faultSession) exec(ctx context.Context, sql string, committing bool) ([]*pgconn.Result, error) {
	s.f.t.Helper()
	results, err := s.Exec(ctx, sql).ReadAll()
	return results, s.check(ctx, err, committing)
}

func isSelect(sql string) bool { return strings.HasPrefix(sql, "select ") }

func TestErrorsNeedTheirFault(t *testing.T) {
	state := func(code string) error { return fmt.Errorf("statement: %w", &pgconn.PgError{Code: code}) }
	reset := &net.OpError{Op: "read", Err: syscall.ECONNRESET}
	all := circumstances{fault: true, nodeStopped: true, gaveUp: true, advisory: true, committing: true}
	elsewhere := circumstances{fault: true}
	for _, c := range []struct {
		err     error
		yes, no circumstances
	}{
		{state("40003"), circumstances{fault: true, committing: true}, elsewhere},
		{state("40003"), all, circumstances{committing: true}},
		{state("57P01"), circumstances{fault: true, nodeStopped: true}, elsewhere},
		{state("57P01"), circumstances{fault: true, advisory: true}, circumstances{advisory: true}},
		{state("57P03"), elsewhere, circumstances{gaveUp: true}},
		{reset, circumstances{fault: true, nodeStopped: true}, elsewhere},
		{io.ErrUnexpectedEOF, circumstances{fault: true, advisory: true}, elsewhere},
		{context.DeadlineExceeded, circumstances{gaveUp: true}, elsewhere},
		{testbed.ErrNodeDown, all, circumstances{fault: true, gaveUp: true}},
	} {
		require.True(t, c.yes.explain(c.err), "%v: %+v", c.err, c.yes)
		require.False(t, c.no.explain(c.err), "%v: %+v", c.err, c.no)
	}
	require.True(t, circumstances{}.explain(state("40001")))
	for _, err := range []error{state("XX000"), state("23505"), state("57014"), errors.New("the commit was answered by ROLLBACK")} {
		require.False(t, all.explain(err), "%v", err)
	}

	l := faultLog{stopped: map[int]bool{}, restarted: map[int]time.Time{}}
	before := time.Now()
	l.stop(1)
	require.Equal(t, circumstances{fault: true, nodeStopped: true}, l.since(1, time.Now()))
	l.serve(1)
	require.True(t, l.since(1, before).nodeStopped)
	require.Equal(t, elsewhere, l.since(1, time.Now().Add(time.Second)))
	require.Equal(t, elsewhere, l.since(2, before))
}
