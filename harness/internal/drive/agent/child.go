package agent

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/phantomdb/phantomdb/harness/internal/base/machineload"
)

// A child is a process of the agent.
type child struct {
	cmd            *exec.Cmd
	stdin          io.WriteCloser
	stdout, stderr *os.File
	isStopped      atomic.Bool
	exited         chan struct{}
	err            error // of its exit; set before exited is closed
}

func (s *server) start(_ context.Context, c Invocation) (pid int, err error) {
	if c.Program == "" {
		if c.Program, err = os.Executable(); err != nil {
			return 0, err
		}
	}
	cmd := exec.Command(c.Program, c.Args...)
	// Variables of phantom are meant for the command that the user has typed.
	cmd.Env = append(slices.DeleteFunc(os.Environ(), func(kv string) bool { return strings.HasPrefix(kv, "PHANTOM") }), c.Env...)
	cmd.SysProcAttr = endsWithParent()
	p := &child{cmd: cmd, exited: make(chan struct{})}
	if p.stdin, err = cmd.StdinPipe(); err != nil {
		return 0, err
	}
	// Wait would close the pipes of StdoutPipe and StderrPipe, and lose the last lines.
	for ours, its := range map[**os.File]*io.Writer{&p.stdout: &cmd.Stdout, &p.stderr: &cmd.Stderr} {
		r, w, err := os.Pipe()
		if err != nil {
			return 0, err
		}
		defer w.Close()
		*ours, *its = r, w
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.isEnding {
		return 0, errors.New("the agent is ending")
	}
	if err := cmd.Start(); err != nil {
		return 0, errors.Join(err, p.stdout.Close(), p.stderr.Close())
	}
	s.processes[cmd.Process.Pid] = p
	go func() {
		p.err = cmd.Wait()
		close(p.exited)
	}()
	return cmd.Process.Pid, nil
}

func (s *server) child(pid int) (*child, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if p := s.processes[pid]; p != nil {
		return p, nil
	}
	return nil, fmt.Errorf("process %d has ended", pid)
}

func (s *server) signal(_ context.Context, r signalRequest) (none, error) {
	p, err := s.child(r.PID)
	if err != nil || r.Signal == Stop && p.isStopped.Swap(true) {
		return none{}, err
	}
	if r.Signal == Continue {
		p.isStopped.Store(false)
	}
	return none{}, sendSignal(p.cmd.Process, r.Signal)
}

func (s *server) pin(_ context.Context, r pinRequest) (none, error) {
	_, err := s.child(r.PID)
	if err != nil || runtime.GOMAXPROCS(0) != runtime.NumCPU() { // under a quota no CPU is the host's own
		return none{}, err
	}
	return none{}, machineload.OwnAffinity().Keep(r.PID, r.CPU, r.CPU+1)
}

func (s *server) wait(_ context.Context, pid int) (failure string, err error) {
	p, err := s.child(pid)
	if err != nil {
		return "", err
	}
	if <-p.exited; p.err != nil {
		failure = p.err.Error()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.processes, pid)
	return failure, nil
}

func (s *server) attachStdio(_ context.Context, pid int) (func(io.ReadWriter), error) {
	p, err := s.child(pid)
	return func(controller io.ReadWriter) {
		defer p.stdout.Close()
		go func() { // the end of the handler ends the read
			_, _ = io.Copy(p.stdin, controller)
			_ = p.stdin.Close()
		}()
		_, _ = io.Copy(controller, p.stdout)
	}, err
}

func (s *server) attachStderr(_ context.Context, pid int) (func(io.ReadWriter), error) {
	p, err := s.child(pid)
	return func(controller io.ReadWriter) {
		defer p.stderr.Close()
		_, _ = io.Copy(controller, p.stderr)
	}, err
}

// killAll returns when no process can write to the directory any more.
func (s *server) killAll() {
	s.mu.Lock()
	s.isEnding = true
	all := slices.Collect(maps.Values(s.processes))
	s.mu.Unlock()
	for _, p := range all {
		_ = p.cmd.Process.Kill() // it may have exited
	}
	for _, p := range all {
		<-p.exited
	}
}
