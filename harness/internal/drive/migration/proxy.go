package migration

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/subtle"
	"errors"
	"fmt"
	"maps"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
)

// A proxy admits the clients of one run of a command, and gives each a session on the copy.
type proxy struct {
	address proxyAddress
	// databases are the names that mean the copy. A tool may have the source's name in its files.
	databases     []string
	checksAccount bool
	copied        *pgconn.Config
	steps         *stepTable
	observe       Observer
	cancel        context.CancelFunc
	running       sync.WaitGroup

	mu       sync.Mutex                // guards the rest
	sessions map[string]*pgconn.PgConn // by the key that cancels their statements
	seen     outcome
}

// An outcome is what a proxy has seen.
type outcome struct {
	last    Step
	failure *StepError // the last one
	// refusal is that of the first client with a wrong address, and broken the first failure of the copy or the observer.
	refusal, broken error
}

const (
	maxLoginBytes = 10_000
	cancelTimeout = 5 * time.Second
)

var plainName = regexp.MustCompile(`^\w[\w.-]*$`)

func (c *Command) startProxy(ctx context.Context, copied *pgconn.Config, observe Observer) (*proxy, error) {
	listener, err := net.Listen("tcp", proxyHost+":0")
	if err != nil {
		return nil, fmt.Errorf("--migrate: starting the proxy: %w", err)
	}
	plain := func(name string) string { return cmp.Or(plainName.FindString(name), "phantom") }
	address := proxyAddress{strconv.Itoa(listener.Addr().(*net.TCPAddr).Port), plain(copied.User), rand.Text(), plain(copied.Database)}
	p := &proxy{address: address, databases: []string{address.database}, copied: copied, steps: &c.steps, observe: observe, sessions: map[string]*pgconn.PgConn{}}
	p.checksAccount = c.admitsOnlyOwnAccount()
	for _, source := range c.Withheld {
		p.databases = append(p.databases, cmp.Or(source.Database, source.User))
	}
	ctx, p.cancel = context.WithCancel(ctx)
	context.AfterFunc(ctx, func() { _ = listener.Close() })
	p.running.Go(func() {
		defer listener.Close()
		for {
			socket, err := listener.Accept()
			if err != nil {
				p.noteBroken(ctx, err)
				return
			}
			p.running.Go(func() { p.serve(ctx, socket) })
		}
	})
	return p, nil
}

// stop ends all sessions.
func (p *proxy) stop() outcome {
	p.cancel()
	p.running.Wait()
	return p.seen
}

func (p *proxy) locked(f func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	f()
}

func (p *proxy) noteBroken(ctx context.Context, err error) {
	if ctx.Err() == nil && !errors.Is(err, errClientLeft) {
		p.locked(func() { p.seen.broken = cmp.Or(p.seen.broken, err) })
	}
}

// noteStep records the result of a step. An error that only follows from an earlier one does not replace it.
func (p *proxy) noteStep(s Step, err error) {
	const inFailedTransaction = "25P02"
	p.mu.Lock()
	defer p.mu.Unlock()
	p.seen.last = s
	if answer, ok := errors.AsType[*pgconn.PgError](err); ok && answer.Code != inFailedTransaction {
		unplaced := *answer
		unplaced.Position = 0 // the number of a step is no line
		p.seen.failure = &StepError{s, &unplaced}
	}
}

func (p *proxy) serve(ctx context.Context, socket net.Conn) {
	defer socket.Close()
	defer context.AfterFunc(ctx, func() { _ = socket.Close() })()
	client := &proxyClient{socket: socket, backend: pgproto3.NewBackend(socket, socket)}
	parameters, err := p.admit(ctx, client)
	if err == nil {
		err = sqladdress.With(ctx, p.sessionConfig(parameters), func(conn *pgconn.PgConn) error { return p.relay(ctx, client, conn) })
		if !isAnswer(err) { // the tool decides about the server's errors
			p.noteBroken(ctx, err)
		}
	}
	if !errors.Is(err, errClientLeft) {
		response := errorResponse(err)
		response.Severity, response.SeverityUnlocalized = "FATAL", "FATAL"
		client.send(response)
		_ = client.flush() // it may have left
	}
}

// admit returns the startup parameters of a client that has the proxy's address.
func (p *proxy) admit(ctx context.Context, client *proxyClient) (map[string]string, error) {
	for {
		message, err := client.backend.ReceiveStartupMessage()
		if err != nil {
			return nil, errClientLeft
		}
		switch m := message.(type) {
		case *pgproto3.StartupMessage:
			return m.Parameters, p.authenticate(client, m)
		case *pgproto3.CancelRequest:
			var conn *pgconn.PgConn
			p.locked(func() { conn = p.sessions[string(m.SecretKey)] })
			if conn != nil {
				cancelStatement(ctx, conn)
			}
			return nil, errClientLeft
		}
		if _, err := client.socket.Write([]byte{'N'}); err != nil { // neither TLS nor GSS
			return nil, errClientLeft
		}
	}
}

func (p *proxy) authenticate(client *proxyClient, startup *pgproto3.StartupMessage) error {
	refuse := func(format string, args ...any) error {
		err := fmt.Errorf(format, args...)
		p.locked(func() { p.seen.refusal = cmp.Or(p.seen.refusal, err) })
		return err
	}
	database := cmp.Or(startup.Parameters["database"], p.address.database)
	if name, ok := strings.CutPrefix(database, decoyPrefix); ok && variableName.MatchString(name) {
		return refuse("the command takes an address from %s, which is withheld: add --migrate-env %[1]s if it should name the copy", name)
	}
	if startup.ProtocolVersion != pgproto3.ProtocolVersion30 {
		client.send(&pgproto3.NegotiateProtocolVersion{NewestMinorProtocol: pgproto3.ProtocolVersion30})
	}
	client.send(&pgproto3.AuthenticationCleartextPassword{})
	if err := client.flush(); err != nil {
		return err
	}
	client.backend.SetMaxBodyLen(maxLoginBytes)
	defer client.backend.SetMaxBodyLen(0)
	answer, ok := client.receive().(*pgproto3.PasswordMessage)
	if !ok || subtle.ConstantTimeCompare([]byte(answer.Password), []byte(p.address.password)) != 1 {
		return &pgconn.PgError{Code: "28P01", Message: "wrong password for the copy: expected the one in {url} or {password}"}
	}
	if p.checksAccount && !isOfOwnAccount(client.socket) {
		return refuse("a process of another account has the password of the copy: if that is your tool, add --migrate-unconfined, and pass the password only by --migrate-env")
	}
	if !slices.Contains(p.databases, database) {
		return refuse("the command asks for the database %s, which has no copy: expected the one in {url} or {database}", database)
	}
	return nil
}

// sessionConfig adds a client's settings, which it could also SET, to those of the copy.
func (p *proxy) sessionConfig(parameters map[string]string) *pgconn.Config {
	config := p.copied.Copy()
	for name, value := range parameters {
		switch {
		case name == "options":
			if own := strings.TrimSpace(strings.ReplaceAll(value, guardOption, "")); own != "" {
				config.RuntimeParams[name] += " " + own
			}
		case value != guard && !slices.Contains([]string{"user", "database", "replication"}, name):
			maps.DeleteFunc(config.RuntimeParams, func(other, _ string) bool { return strings.EqualFold(other, name) })
			config.RuntimeParams[name] = value
		}
	}
	return config
}

// relay serves a client from a session until either ends.
func (p *proxy) relay(ctx context.Context, client *proxyClient, conn *pgconn.PgConn) error {
	key := make([]byte, 4)
	_, _ = rand.Read(key) // it never fails
	p.locked(func() { p.sessions[string(key)] = conn })
	defer p.locked(func() { delete(p.sessions, string(key)) })
	client.send(&pgproto3.AuthenticationOk{})
	client.send(&pgproto3.BackendKeyData{ProcessID: conn.PID(), SecretKey: key})
	s := &proxySession{proxy: p, client: client, conn: conn, reported: map[string]string{}, statements: map[string]request{}, portals: map[string]string{}}
	return s.serve(ctx)
}

func cancelStatement(ctx context.Context, conn *pgconn.PgConn) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cancelTimeout)
	defer cancel()
	_ = conn.CancelRequest(ctx) // the protocol promises no effect
}
