package agent

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"regexp"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/pace"
	"github.com/phantomdb/phantomdb/harness/internal/drive/hostbinary"
)

// A pool has a command's connections to remote hosts.
type pool struct {
	binaries func() *hostbinary.Finder
	logins   chan struct{} // has a value for each connection that has not reached its shell

	mu       sync.Mutex
	carriers map[place]func() (*Host, error) // each connects once; guarded by mu
	open     Hosts                           // guarded by mu
}

// A place is a directory of a host.
type place struct{ name, parent string }

const (
	// maxLogins is half of the unauthenticated connections from which sshd drops new ones (MaxStartups). A jump host gets them all.
	maxLogins = 5
	// A dropped connection is tried again after about 0.25 s, 0.5 s and so on.
	maxLoginTries, firstBackoff = 6, 250 * time.Millisecond
)

func newPool(remark func(format string, args ...any)) *pool {
	return &pool{
		binaries: sync.OnceValue(func() *hostbinary.Finder { return hostbinary.NewFinder(remark) }),
		logins:   make(chan struct{}, maxLogins), carriers: map[place]func() (*Host, error){},
	}
}

type poolKey struct{}

// KeepConnections makes a command keep its connection to each remote host until it ends. All its agents on a host then share one login
// and one copy of the binary.
func KeepConnections(cmd *cli.Command) {
	run := cmd.Run
	cmd.Run = func(ctx context.Context, c *cli.Console, self *cli.Command, args []string) int {
		var printing sync.Mutex
		p := newPool(func(format string, args ...any) {
			printing.Lock()
			defer printing.Unlock()
			c.Remark(cmd.Name, format, args...)
		})
		defer func() { p.open.Close() }()
		return run(context.WithValue(ctx, poolKey{}, p), c, self, args)
	}
}

// startSession starts an agent over the host's connection, which it opens the first time.
func (p *pool) startSession(ctx context.Context, s Spec) (*Host, error) {
	p.mu.Lock()
	connect := p.carriers[place{s.Name, s.Parent}]
	if connect == nil {
		connect = sync.OnceValues(func() (*Host, error) {
			h, err := p.connect(ctx, s)
			p.mu.Lock()
			defer p.mu.Unlock()
			p.open = append(p.open, h)
			return h, err
		})
		p.carriers[place{s.Name, s.Parent}] = connect
	}
	p.mu.Unlock()
	carrier, err := connect()
	if err != nil {
		return nil, err
	}
	return carrier.startSession(ctx, s)
}

// connect logs in to a host, sends it the binary, and starts an agent.
func (p *pool) connect(ctx context.Context, s Spec) (*Host, error) {
	h, uname, err := p.login(ctx, s)
	for try := 1; try < maxLoginTries && errors.As(err, new(droppedError)); try++ {
		backoff := firstBackoff << (try - 1)
		pace.Sleep(ctx, backoff/2+rand.N(backoff))
		h, uname, err = p.login(ctx, s)
	}
	if err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, h.disconnect)()
	switch err = h.install(ctx, p.binaries(), uname); {
	case err == nil:
		return h.openCalls(ctx)
	case errors.Is(err, errEnded):
		err = h.lost(ctx)
	default:
		err = fmt.Errorf("%s: %w", h.Name, err)
	}
	h.Close()
	return nil, err
}

// A droppedError says that a connection broke before the login, as when sshd is busy.
type droppedError struct{ error }

// ssh has one exit status for all failures. It also reports a closed connection after a refusal by a jump host, and to repeat a refused
// login could lock the account.
var (
	droppedText = regexp.MustCompile(`(?i)_exchange_identification|banner exchange|connection (reset|closed)|error dialing backend`)
	refusedText = regexp.MustCompile(`(?i)permission denied|authentication fail|verification failed|could not resolve|open failed|connect to host`)
)

// loginTimeout is how long ssh or kubectl may take to reach a shell.
const loginTimeout = 30 * time.Second

// login starts the bootstrap, and returns the host's uname.
func (p *pool) login(ctx context.Context, s Spec) (h *Host, uname string, err error) {
	p.logins <- struct{}{}
	defer func() { <-p.logins }()
	if ctx.Err() != nil {
		return nil, "", context.Cause(ctx)
	}
	if h, err = launch(s); err != nil {
		return nil, "", err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, loginTimeout, fmt.Errorf("%s: no answer within %v", s.Name, loginTimeout))
	defer cancel()
	defer context.AfterFunc(ctx, h.disconnect)()
	if uname, err = awaitMark(h.reader); err == nil {
		return h, uname, nil
	}
	err = h.lost(ctx)
	h.abort() // a launcher that is still connecting does not read its input
	h.Close()
	if said := h.stderr.String(); droppedText.MatchString(said) && !refusedText.MatchString(said) {
		err = droppedError{err}
	}
	return nil, "", err
}
