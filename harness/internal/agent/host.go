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
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
)

// A Host is the controller's end of an agent.
type Host struct {
	Spec
	Facts

	launcher *exec.Cmd
	in       io.WriteCloser
	out      *os.File
	stderr   cli.Buffer
	ended    chan struct{} // closed when the launcher has exited
	calls    *http.ClientConn
	closing  sync.Once
	tunnels  sync.WaitGroup
}

// Start starts an agent, and measures the facts of its host. ctx only limits the start.
func Start(ctx context.Context, s Spec) (*Host, error) {
	h := &Host{Spec: s, ended: make(chan struct{})}
	if err := h.launch(); err != nil {
		return nil, fmt.Errorf("%s: %w", s.Name, err)
	}
	stop := context.AfterFunc(ctx, h.disconnect)
	defer stop()
	err := h.connect(ctx)
	if err == nil {
		err = h.measure(ctx)
	}
	if err != nil {
		if h.calls == nil && !h.IsLocal() { // a launcher that is still connecting does not read its input
			_ = h.launcher.Process.Signal(syscall.SIGTERM)
		}
		h.Close()
		return nil, cmp.Or(context.Cause(ctx), err)
	}
	return h, nil
}

func (h *Host) launch() (err error) {
	if h.launcher, err = h.launchCommand(); err != nil {
		return err
	}
	// An interrupt at the terminal is for the controller, which still needs its agents to end the run.
	h.launcher.SysProcAttr, h.launcher.Stderr, h.launcher.WaitDelay = ownProcessGroup(), &h.stderr, time.Second
	if h.in, err = h.launcher.StdinPipe(); err != nil {
		return err
	}
	out, childsOut, err := os.Pipe() // Wait would close that of StdoutPipe before it is read
	if err != nil {
		return err
	}
	defer childsOut.Close()
	h.out, h.launcher.Stdout = out, childsOut
	if err := h.launcher.Start(); err != nil {
		return errors.Join(err, out.Close())
	}
	go func() {
		_ = h.launcher.Wait() // its standard error says more than its status
		close(h.ended)
	}()
	return nil
}

// launchTimeout is how long ssh or kubectl may take to reach a shell.
const launchTimeout = 30 * time.Second

func (h *Host) connect(ctx context.Context) (err error) {
	out := bufio.NewReader(h.out)
	if !h.IsLocal() {
		silence := time.AfterFunc(launchTimeout, h.disconnect)
		system, err := awaitMark(out, systemMark)
		if !silence.Stop() {
			return fmt.Errorf("%s: no answer within %v", h.Name, launchTimeout)
		}
		if err == nil {
			err = copyBinary(h.in, out, system, h.Parent)
		}
		if errors.Is(err, errEnded) {
			return h.lost(ctx)
		} else if err != nil {
			return fmt.Errorf("%s: %w", h.Name, err)
		}
	}
	t := &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) { return newStdioConn(out, h.in), nil }}
	t.Protocols, t.HTTP2 = protocol()
	if h.calls, err = t.NewClientConn(ctx, "http", "agent:80"); err != nil {
		return h.lost(ctx)
	}
	return nil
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
			_ = h.launcher.Process.Kill()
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
	all, errs := make(Hosts, len(specs)), make([]error, len(specs))
	var starting sync.WaitGroup
	for i, s := range specs {
		starting.Go(func() { all[i], errs[i] = Start(ctx, s) })
	}
	starting.Wait()
	if err := errors.Join(errs...); err != nil {
		all.Close()
		return nil, err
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
