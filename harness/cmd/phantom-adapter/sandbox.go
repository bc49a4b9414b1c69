package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"
)

// startTimeout bounds the start of an installed server.
const startTimeout = 2 * time.Minute

// A sandbox has the folders and the process of a server that lives as long as the adapter. Such a server has no password, and so
// listens only on Unix sockets in a folder that other users cannot enter.
type sandbox struct {
	sockets string // in the temporary folder, because the path of a socket has at most about 100 bytes
	data    string // under PHANTOM_DIR if that is set, as the data of the nodes that phantom starts
	process *exec.Cmd
	exited  chan struct{}
}

// newSandbox creates the temporary folders for a server's sockets and data.
func newSandbox() (*sandbox, error) {
	sockets, err := os.MkdirTemp("", "phantom-adapter")
	if err != nil {
		return nil, err
	}
	data, err := os.MkdirTemp(os.Getenv("PHANTOM_DIR"), "phantom-adapter")
	if err != nil {
		return nil, errors.Join(err, os.Remove(sockets))
	}
	return &sandbox{sockets: sockets, data: data}, nil
}

// errNotInstalled is the error for a server whose program is missing.
var errNotInstalled = errors.New("is not installed")

// findProgram returns the path of a program. pkg is its package in Debian.
func findProgram(name, pkg string) (string, error) {
	for _, candidate := range []string{name, filepath.Join("/usr/sbin", name)} {
		if path, err := exec.LookPath(candidate); err == nil {
			return path, nil
		}
	}
	return "", fmt.Errorf("%s %w: install it (Debian: %s), or give the address of a running server", name, errNotInstalled, pkg)
}

// start starts the server, and calls connect until the database answers. It fails if the server exits, or after startTimeout.
// The process runs until close, also after an error.
func (b *sandbox) start(ctx context.Context, program string, args []string, connect func(context.Context) (database, error)) (database, error) {
	log, err := os.Create(filepath.Join(b.sockets, "server.log"))
	if err != nil {
		return nil, err
	}
	defer log.Close()
	cmd := exec.Command(program, args...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = b.sockets, log, log
	detachFromTerminal(cmd)
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	b.process, b.exited = cmd, make(chan struct{})
	go func() {
		_ = cmd.Wait() // the log has the reason
		close(b.exited)
	}()
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	for {
		db, err := tryConnect(ctx, connect)
		if err == nil {
			return db, nil
		}
		select {
		case <-b.exited:
			text, _ := os.ReadFile(log.Name())
			return nil, fmt.Errorf("%s exited at its start: %s", program, text)
		case <-ctx.Done():
			return nil, fmt.Errorf("%s does not answer: %w", program, err)
		case <-time.After(50 * time.Millisecond):
		}
	}
}

// tryConnect connects once, and returns the database if it answers a request within a second.
func tryConnect(ctx context.Context, connect func(context.Context) (database, error)) (database, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	db, err := connect(ctx)
	if err != nil {
		return nil, err
	}
	if _, err := db.describe(ctx); err != nil {
		db.close()
		return nil, err
	}
	return db, nil
}

// close kills the server and removes its files. An orderly shutdown would only write what is removed next.
func (b *sandbox) close() error {
	if b.process != nil {
		killWithChildren(b.process)
		<-b.exited
	}
	return errors.Join(os.RemoveAll(b.data), os.RemoveAll(b.sockets))
}
