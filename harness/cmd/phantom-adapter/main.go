package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// A system is a kind of server.
type system struct {
	// connect connects to a running server, given as a URL.
	connect func(ctx context.Context, address string) (database, error)
	// start starts the installed server in a sandbox, with durable commits.
	start func(ctx context.Context, box *sandbox) (database, error)
}

var systems = map[string]system{
	"mariadb": {connectMariaDB, startMariaDB},
	"etcd":    {connectEtcd, startEtcd},
	"redis":   {connectRedis, startRedis},
}

func main() {
	if len(os.Args) != 2 || strings.HasPrefix(os.Args[1], "-") {
		fmt.Fprintf(os.Stderr, "usage: phantom-adapter SYSTEM[://ADDRESS]\n\nphantom load and phantom versus run it. Systems: %s\n", systemNames())
		os.Exit(2)
	}
	// An interrupt at the terminal is for phantom, which finishes its transactions and then closes standard input. After phantom was
	// killed, a write to its pipes must not end the process before the cleanup.
	signal.Notify(make(chan os.Signal, 1), os.Interrupt, syscall.SIGPIPE)
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGHUP)
	err := run(ctx, os.Args[1], os.Stdin, os.Stdout)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func systemNames() string { return strings.Join(slices.Sorted(maps.Keys(systems)), ", ") }

// run serves a server's clients over the PostgreSQL protocol until in or ctx ends. It connects to server if that is a URL,
// and starts the system of that name otherwise.
func run(ctx context.Context, server string, in io.Reader, out io.Writer) (err error) {
	name, _, isRunning := strings.Cut(server, "://")
	sys, ok := systems[name]
	if !ok {
		return fmt.Errorf("unknown system %q: expected one of %s", name, systemNames())
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		_, _ = io.Copy(io.Discard, in)
		cancel()
	}()
	box, err := newSandbox()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, box.close()) }()
	var db database
	if isRunning {
		db, err = sys.connect(ctx, server)
	} else {
		db, err = sys.start(ctx, box)
	}
	if err != nil {
		return err
	}
	defer db.close()
	return listenAndServe(ctx, db, box.sockets, out)
}

// listenAndServe asks the server to describe itself, and fails if it does not answer. It then prints the address of a socket
// in dir, and serves it until ctx ends.
func listenAndServe(ctx context.Context, db database, dir string, out io.Writer) error {
	asking, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	info, err := db.describe(asking)
	if err != nil {
		return fmt.Errorf("the server does not answer: %w", err)
	}
	l, err := net.Listen("unix", filepath.Join(dir, ".s.PGSQL.5432")) // the name that clients derive from a folder and a port
	if err != nil {
		return err
	}
	defer l.Close()
	context.AfterFunc(ctx, func() { _ = l.Close() })
	if _, err := fmt.Fprintf(out, "host='%s' port=5432 user=phantom sslmode=disable\n", strings.NewReplacer(`\`, `\\`, `'`, `\'`).Replace(dir)); err != nil {
		return err
	}
	for {
		conn, err := l.Accept()
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return err
		}
		go serveClient(ctx, conn, db, info)
	}
}
