package loadrun

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/rpc"
	"net/rpc/jsonrpc"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/drive/agent"
	"github.com/phantomdb/phantomdb/harness/internal/study/loadresult"
)

// A remote is the controller's end of a generator.
type remote struct {
	name    string
	host    *agent.Host
	clients int
	process *agent.Process
	calls   *rpc.Client

	mu     sync.Mutex
	lost   error  // guarded by mu, as are the totals
	totals Totals // the last that it has sent
}

// silence is how long a generator may take to answer. During a measurement it has a slice each second.
const silence = 30 * time.Second

// start starts the generator's process. It has this process's variables of libpq, which complete the addresses.
func (g *remote) start(stderr io.Writer) (err error) {
	var env []string
	for _, kv := range os.Environ() {
		if strings.HasPrefix(kv, "PG") && !strings.HasPrefix(kv, "PGPASS") { // the setup has the password
			env = append(env, kv)
		}
	}
	if g.process, err = g.host.Run(agent.Invocation{Args: []string{"agent", GeneratorJob}, Env: env}, stderr); err == nil {
		g.calls = jsonrpc.NewClient(pipes{g.process.Stdout, g.process.Stdin})
	}
	return err
}

// call calls a method of the generator. If that does not answer until ctx ends, it is lost, and all later calls fail.
func (g *remote) call(ctx context.Context, method string, argument, reply any) error {
	if err := g.failure(); err != nil {
		return err
	}
	done := make(chan error, 1)
	go func() { done <- g.calls.Call("generator."+method, argument, reply) }()
	select {
	case err := <-done:
		if _, isAnswer := errors.AsType[rpc.ServerError](err); isAnswer {
			return fmt.Errorf("generator %s: %w", g.name, err)
		} else if err != nil {
			return g.lose("its process or its connection has ended")
		}
		return nil
	case <-ctx.Done():
		return g.lose("it does not answer")
	}
}

// ask is call for a method that takes little time. The caller may only read the reply after a success.
func (g *remote) ask(ctx context.Context, method string, argument, reply any) error {
	ctx, cancel := context.WithTimeout(ctx, silence)
	defer cancel()
	return g.call(ctx, method, argument, reply)
}

func (g *remote) failure() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.lost
}

func (g *remote) lose(why string) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.lost == nil {
		g.lost = &loadresult.EarlyStop{Cause: loadresult.LostGenerator, Text: fmt.Sprintf("generator %s is lost: %s", g.name, why)}
	}
	return g.lost
}

// count returns the generator's totals. After an error they are the last that it has sent, without statements.
func (g *remote) count(takesStatements bool) (Totals, *loadresult.Result, error) {
	fresh := new(Totals)
	err := g.ask(context.Background(), "Count", takesStatements, fresh)
	g.mu.Lock()
	defer g.mu.Unlock()
	if err == nil {
		g.totals = *fresh
	}
	r, invalid := loadresult.Decode(g.totals.Result)
	if invalid != nil {
		return g.totals, nil, errors.Join(err, invalid)
	}
	if err != nil {
		r.Statements = nil
	}
	return g.totals, r, err
}

// close ends the generator's process. That of a lost one ends with its agent, which may not answer either.
func (g *remote) close() {
	if g.process == nil {
		return
	}
	if g.ask(context.Background(), "Close", struct{}{}, new(struct{})) == nil {
		_ = g.process.Signal(agent.Kill)
	} else {
		g.host.Close()
	}
	_ = g.process.Wait()
}
