package agent

import (
	"context"
	"errors"
	"io"
	"sync"
	"time"
)

// An Invocation describes a process.
type Invocation struct {
	// Program is a path on the host. Default: the agent's binary.
	Program string
	Args    []string
	// Env is added to the agent's variables, without those that begin with PHANTOM.
	Env []string
}

// A Signal is the name of a signal, without SIG.
type Signal string

// The signals. Windows has only Kill.
const (
	Kill      Signal = "KILL"
	Terminate Signal = "TERM"
	Quit      Signal = "QUIT"
	Stop      Signal = "STOP"
	Continue  Signal = "CONT"
)

// A Process runs on a host.
type Process struct {
	PID    int
	Stdin  io.WriteCloser
	Stdout io.Reader

	host    *Host
	stdio   stream
	logging sync.WaitGroup
}

type signalRequest struct {
	PID    int
	Signal Signal
}

type pinRequest struct{ PID, CPU int }

var (
	startProcess  = operation[Invocation, int]("start")
	signalProcess = operation[signalRequest, none]("signal")
	awaitProcess  = operation[int, string]("wait") // how it has failed, or ""
	readCPUTime   = operation[int, time.Duration]("cpu")
	pinProcess    = operation[pinRequest, none]("pin")
	attachStdio   = streamOperation[int]("stdio")
	attachStderr  = streamOperation[int]("stderr")
)

// Run starts a process, whose standard error goes to stderr. It lives at most as long as the agent. The caller must read its Stdout, and call Wait.
func (h *Host) Run(cmd Invocation, stderr io.Writer) (*Process, error) {
	ctx := context.Background()
	pid, err := startProcess.call(ctx, h, cmd)
	if err != nil {
		return nil, err
	}
	p := &Process{PID: pid, host: h}
	if p.stdio, err = attachStdio.open(ctx, h, pid); err != nil {
		return nil, err // the agent is lost, and the process with it
	}
	log, err := attachStderr.open(ctx, h, pid)
	if err != nil {
		return nil, err
	}
	p.Stdin, p.Stdout = p.stdio.in, p.stdio.out
	p.logging.Go(func() {
		defer log.Close()
		_, _ = io.Copy(stderr, log)
	})
	return p, nil
}

// Signal sends a signal. After Stop the process has stopped.
func (p *Process) Signal(s Signal) error {
	_, err := signalProcess.call(context.Background(), p.host, signalRequest{p.PID, s})
	return err
}

// CPUTime returns what the process has used, without waking it. It is 0 if the process has ended or the host is not Linux.
func (p *Process) CPUTime(ctx context.Context) (time.Duration, error) {
	return readCPUTime.call(ctx, p.host, p.PID)
}

// Pin confines the process to one of its host's CPUs, which are numbered from 0. It has no effect outside Linux, or under a CPU quota.
func (p *Process) Pin(ctx context.Context, cpu int) error {
	_, err := pinProcess.call(ctx, p.host, pinRequest{p.PID, cpu})
	return err
}

// Wait waits until the process has exited and its standard error is copied, and closes its Stdout. It returns an error unless the status was 0.
func (p *Process) Wait() error {
	failure, err := awaitProcess.call(context.Background(), p.host, p.PID)
	p.logging.Wait()
	if _ = p.stdio.Close(); failure != "" {
		return errors.New(failure)
	}
	return err
}
