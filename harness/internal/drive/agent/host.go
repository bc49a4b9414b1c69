package agent

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/parallel"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
)

// A Host is the controller's end of an agent.
type Host struct {
	Spec
	Facts

	in      io.WriteCloser
	out     *os.File
	reader  *bufio.Reader // of out
	stderr  *cli.Buffer   // of the launcher
	abort   func()        // ends the launcher or the session at once
	ended   chan struct{} // closed when the launcher or the session has ended
	calls   *http.ClientConn
	closing sync.Once
	tunnels sync.WaitGroup
}

func newHost(s Spec, in io.WriteCloser, out *os.File, stderr *cli.Buffer, abort func()) *Host {
	return &Host{Spec: s, in: in, out: out, reader: bufio.NewReader(out), stderr: stderr, abort: abort, ended: make(chan struct{})}
}

// Start starts an agent, and measures the facts of its host. ctx only limits the start.
func Start(ctx context.Context, s Spec) (*Host, error) {
	all, err := StartAll(ctx, Specs{s})
	if err != nil {
		return nil, err
	}
	return all[0], nil
}

func startLocal(ctx context.Context, s Spec) (*Host, error) {
	h, err := launch(s)
	if err != nil {
		return nil, err
	}
	return h.openCalls(ctx)
}

// openCalls begins the protocol with an agent. It returns h, or closes it.
func (h *Host) openCalls(ctx context.Context) (_ *Host, err error) {
	t := &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) { return newStdioConn(h.reader, h.in), nil }}
	t.Protocols, t.HTTP2 = protocol()
	if h.calls, err = t.NewClientConn(ctx, "http", "agent:80"); err != nil {
		defer h.Close()
		return nil, h.lost(ctx)
	}
	return h, nil
}

// lost returns the error of a call whose connection has failed.
func (h *Host) lost(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-h.ended:
	case <-time.After(time.Second): // the launcher may hang on a silent network
	}
	said := strings.ReplaceAll(textfmt.LastLines(h.stderr.String(), 3), "\n", "; ")
	return fmt.Errorf("%s: %s", h.Name, cmp.Or(said, "its agent no longer answers"))
}

// disconnect ends the agent's input, and all reads of its output.
func (h *Host) disconnect() {
	_ = h.in.Close()
	_ = h.out.Close()
}

// cleanUpTimeout is how long Close waits for an agent to remove its data.
const cleanUpTimeout = time.Minute

// Close ends the agent with its processes, and waits until their data is removed.
func (h *Host) Close() {
	h.closing.Do(func() {
		_ = h.in.Close()
		select {
		case <-h.ended:
		case <-time.After(cleanUpTimeout):
			h.abort()
			<-h.ended
		}
		if h.disconnect(); h.calls != nil {
			_ = h.calls.Close()
		}
		h.tunnels.Wait()
		if h.IsLocal() && h.Dir != "" { // an agent that was killed has left it
			_ = os.RemoveAll(h.Dir)
		}
	})
}

// Hosts are several agents.
type Hosts []*Host

// StartAll starts agents at the same time. If one fails, it ends the others and returns the errors of all.
func StartAll(ctx context.Context, specs Specs) (Hosts, error) {
	startRemote := newPool(func(string, ...any) {}).connect
	if p, ok := ctx.Value(poolKey{}).(*pool); ok {
		startRemote = p.startSession
	}
	all := make(Hosts, len(specs))
	err := parallel.Do(len(all), func(i int) (err error) {
		if specs[i].IsLocal() {
			all[i], err = startLocal(ctx, specs[i])
		} else {
			all[i], err = startRemote(ctx, specs[i])
		}
		return err
	})
	if err == nil { // only now: the copy to another host would lengthen the round trips
		err = parallel.Do(len(all), func(i int) error { return all[i].measure(ctx) })
	}
	if err != nil {
		all.Close()
		return nil, cmp.Or(context.Cause(ctx), err)
	}
	return all, nil
}

// Lost returns an error for the first host that does not answer.
func (all Hosts) Lost(ctx context.Context) error {
	ctx, cancel := context.WithTimeoutCause(ctx, 10*time.Second, errors.New("it does not answer"))
	defer cancel()
	for i, h := range all {
		if _, err := h.Usage(ctx); err != nil {
			return fmt.Errorf("host %d (%s) is lost: %s", i+1, h.Name, strings.TrimPrefix(err.Error(), h.Name+": "))
		}
	}
	return nil
}

// Close closes all hosts at the same time.
func (all Hosts) Close() {
	var closing sync.WaitGroup
	for _, h := range all {
		if h != nil {
			closing.Go(h.Close)
		}
	}
	closing.Wait()
}
