//go:build unix

package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/drive/listhistory"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/verify/isolation"
)

const (
	accounts = 10
	deposit  = 100
)

// The shell is terminated during a statement that ends only with its session.
func TestShellIsAskedToEnd(t *testing.T) {
	t.Parallel()
	at, _ := serving(t)
	_, errs, status := sqlWith(t, "create table t (k int primary key); insert into t values (1)", at["sql"]+"/phantom")
	require.Zero(t, status, errs)
	holder, err := pgconn.Connect(t.Context(), "postgres://test@"+at["sql"]+"/phantom?sslmode=disable")
	require.NoError(t, err)
	defer func() { _ = holder.Close(context.WithoutCancel(t.Context())) }()
	_, err = holder.Exec(t.Context(), "begin; delete from t where k = 1").ReadAll()
	require.NoError(t, err)

	self, err := os.Executable()
	require.NoError(t, err)
	cmd := exec.CommandContext(t.Context(), self, "sql", at["sql"]+"/phantom", "-c", "select 1 as one; delete from t where k = 1; select 2")
	cmd.Env = append(os.Environ(), commandVar+"=1")
	in, err := cmd.StdinPipe() // the process ends with it
	require.NoError(t, err)
	defer in.Close()
	out, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	_, err = bufio.NewReader(out).ReadString('\n')
	require.NoError(t, err)
	require.NoError(t, cmd.Process.Signal(syscall.SIGTERM))
	require.Error(t, cmd.Wait())
	require.Equal(t, cli.StatusMiss, cmd.ProcessState.ExitCode())
}

// faultClients are clients that transfer money and append to lists at any node.
type faultClients struct {
	f         *testCluster
	lists     *listhistory.Recorder
	committed atomic.Int64
	mu        sync.Mutex
	errors    map[string]int // how often each came since the last fault; guarded by mu
}

// newFaultClients creates the tables of the clients.
func newFaultClients(f *testCluster) *faultClients {
	f.t.Helper()
	f.query(1, "create table accounts (id int primary key, balance int not null)")
	for i := range accounts {
		f.query(2, fmt.Sprintf("insert into accounts values (%d, %d)", i, deposit))
	}
	conn, err := f.connect(f.t.Context(), 3)
	require.NoError(f.t, err)
	defer func() { _ = conn.Close(context.WithoutCancel(f.t.Context())) }()
	lists, err := listhistory.Create(f.t.Context(), conn, "lists")
	require.NoError(f.t, err)
	return &faultClients{f: f, lists: lists, errors: map[string]int{}}
}

// Processes are killed, suspended, partitioned, restarted and added while clients work. Transactions stay isolated, locks
// exclude, and no acknowledged write is lost.
func TestProcessesUnderFaults(t *testing.T) {
	slowtest.Mark(t)
	if testing.Short() {
		t.Skip("this test starts processes and kills them")
	}
	rounds := 1
	if harness.CurrentMode() == harness.ModeStandard {
		rounds = 20
	}
	seed := harness.Seed()
	t.Logf("seed %d (PHANTOM_SEED)", seed)
	f := launchFaulty(t, 3)
	c := newFaultClients(f)
	ctx, stop := context.WithCancel(t.Context())
	var work sync.WaitGroup
	defer work.Wait()
	defer stop()
	for i := range 6 {
		rng := rand.New(rand.NewPCG(seed, uint64(i)))
		work.Go(func() { c.work(ctx, i, rng) })
	}
	l := &loader{f: f}
	work.Go(func() { l.run(ctx, rand.New(rand.NewPCG(seed, 2000))) })
	u := newUpdater(f)
	work.Go(func() { u.update(ctx, rand.New(rand.NewPCG(seed, 3000))) })
	work.Go(func() { u.read(ctx, rand.New(rand.NewPCG(seed, 3001))) })
	b := newBookers(c)
	for i := range 4 {
		work.Go(func() { b.work(ctx, i, rand.New(rand.NewPCG(seed, 4000+uint64(i)))) })
	}
	rng := rand.New(rand.NewPCG(seed, 1000))
	for range rounds {
		for _, fault := range rng.Perm(faults) {
			c.fault(fault, 1+rng.IntN(len(f.Nodes)))
		}
	}
	if rounds > 1 {
		f.Add()
		c.awaitProgress("with one node more")
	}
	stop()
	work.Wait()
	l.check()
	u.check()
	b.check()
	c.audit(isolation.Serializable)
}

// faults is how many kinds there are.
const faults = 8

// fault injects a fault into a node, waits until the others make progress without it, and heals it.
func (c *faultClients) fault(kind, victim int) {
	f := c.f
	switch kind {
	case 0:
		f.Kill(victim)
		c.awaitProgress(fmt.Sprint("without node ", victim, ", which was killed"))
		f.Start(victim)
	case 1:
		f.pause(victim, true)
		c.awaitProgress(fmt.Sprint("without node ", victim, ", which is suspended"))
		f.pause(victim, false)
	case 2:
		f.Isolate(victim, true)
		c.awaitProgress(fmt.Sprint("without node ", victim, ", which is cut off"))
		f.Isolate(victim, false)
	case 3:
		f.stopGracefully(victim)
		c.awaitProgress(fmt.Sprint("without node ", victim, ", which has left"))
		f.Start(victim)
	case 4:
		f.outage()
	case 5:
		f.injectFatal(victim, "sync "+filepath.Join(f.Dir, fmt.Sprint("node", victim), "log"))
		f.awaitFailure(victim)
		c.awaitProgress(fmt.Sprint("without node ", victim, ", whose log was not synced"))
		f.Start(victim)
	case 6:
		f.Inject(victim, "hang "+filepath.Join(f.Dir, fmt.Sprint("node", victim), "log"))
		c.awaitProgress(fmt.Sprint("without node ", victim, ", whose disk hangs"))
		f.Inject(victim, "heal")
	case 7:
		other := 1 + victim%len(f.Nodes)
		f.Partition(victim, other, true)
		c.awaitProgress(fmt.Sprint("while nodes ", victim, " and ", other, " do not hear each other"))
		f.Partition(victim, other, false)
	}
	c.awaitProgress("with all")
}

// awaitProgress waits until clients have committed for a while, and returns how long that took.
func (c *faultClients) awaitProgress(what string) {
	c.f.t.Helper()
	c.mu.Lock()
	clear(c.errors)
	c.mu.Unlock()
	began, want := time.Now(), c.committed.Load()+50
	for c.committed.Load() < want {
		if time.Since(began) > time.Minute {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.f.t.Fatalf("%d of 50 commits in a minute %s; clients saw %v", c.committed.Load()-want+50, what, c.errors)
		}
		time.Sleep(time.Millisecond)
	}
	c.f.t.Logf("50 commits %s: %v", what, time.Since(began).Round(time.Millisecond))
}

// work runs transactions until ctx ends.
func (c *faultClients) work(ctx context.Context, client int, rng *rand.Rand) {
	var conn *faultSession
	for ctx.Err() == nil {
		// As long as a client waits for a node that does not answer.
		short, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*time.Second)
		if conn == nil || conn.IsClosed() {
			var err error
			if conn, err = c.f.dial(short, 1+rng.IntN(3)); err != nil {
				c.failed(err)
			}
		}
		if conn == nil {
			time.Sleep(time.Millisecond)
		} else {
			var err error
			if rng.IntN(3) == 0 {
				err = transfer(short, conn, rng)
			} else {
				err = conn.check(short, c.lists.Edit(short, conn.PgConn, client, rng), true)
			}
			if err == nil {
				c.committed.Add(1)
			} else {
				c.failed(err)
			}
		}
		cancel()
	}
	if conn != nil {
		_ = conn.Close(context.WithoutCancel(ctx))
	}
}

// failed counts an error of a client.
func (c *faultClients) failed(err error) {
	text := err.Error()
	if told := new(pgconn.PgError); errors.As(err, &told) {
		text = told.Code + " " + told.Message
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.errors[text]++
}

// transfer moves money from one account to another.
func transfer(ctx context.Context, conn *faultSession, rng *rand.Rand) error {
	from, to, amount := rng.IntN(accounts), rng.IntN(accounts), rng.IntN(deposit/10)
	outcome, err := listhistory.Do(ctx, conn.PgConn, []string{
		fmt.Sprintf("update accounts set balance = balance - %d where id = %d", amount, from),
		fmt.Sprintf("update accounts set balance = balance + %d where id = %d", amount, to),
	}, nil)
	return conn.check(ctx, err, outcome == isolation.Unknown)
}

// audit compares the final data with the acknowledged writes.
func (c *faultClients) audit(level isolation.Level) {
	t := c.f.t
	require.Equal(t, strconv.Itoa(accounts*deposit), string(c.f.query(1, "select sum(balance) from accounts")[0][0]), "money came or went")
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	conn, err := c.f.connect(ctx, 2)
	require.NoError(t, err)
	defer func() { _ = conn.Close(ctx) }()
	n, err := c.lists.Check(ctx, conn, level)
	require.NoError(t, err)
	t.Logf("%d transactions on lists", n)
}
