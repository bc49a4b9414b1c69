//go:build unix

package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
)

const (
	counting = 8   // clients
	counted  = 256 // rows, in all shards
)

// BenchmarkRestart asks what becomes of clients when one of three processes is asked to end, or is
// killed: the one that leads most, while 8 clients commit at all nodes. ns/op is the time from the
// signal until the others have answered for every shard without it. Meanwhile client-errors/op of the
// clients' statements fail, unknown-ops end without their outcome being known, and no client waits
// longer than pause-ns from one answer to the next. Clients whose connection ends find another node.
// ready-ns is what the node takes to start again. verified-ops have been acknowledged, and are durable.
//
//	PHANTOM_MATRIX=full go test -run='^$' -bench=Restart -count=10 ./harness/cmd/phantom
func BenchmarkRestart(b *testing.B) {
	if !harness.Full() {
		b.SkipNow()
	}
	for _, by := range []string{"term", "kill"} {
		b.Run(harness.Name("by", by, "disk", harness.DiskLabel("sync")), func(b *testing.B) {
			f := launchIn(b, harness.DurableDir(b), false, 3)
			f.query(1, fmt.Sprintf(`create table counted (id int primary key, n bigint not null);
				create table probed (id int primary key, n bigint not null);
				insert into counted select i, 0 from generate_series(0, %d) i; insert into probed select * from counted`, counted-1))
			c := &incrementClients{f: f}
			end := f.Kill
			if by == "term" {
				end = f.stopGracefully
			}
			harness.Events(b, harness.Spec{Elsewhere: true, Ready: f.AwaitReplicated}, func(i int) (harness.Event, error) { return c.restart(b.Context(), i, end) })
		})
	}
}

// incrementClients are clients that each increment their own row, with the acknowledged values.
type incrementClients struct {
	f                          *testCluster
	done, failed, unknown, all atomic.Int64 // statements
}

// restart ends the busiest node, and starts it again when the others have answered for all shards.
func (c *incrementClients) restart(ctx context.Context, round int, end func(node int)) (harness.Event, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	victim := c.f.busiest()
	probe, err := c.f.connect(ctx, victim%len(c.f.Nodes)+1)
	if err != nil {
		return harness.Event{}, err
	}
	defer func() { _ = probe.Close(ctx) }()

	load, stop := context.WithCancel(ctx)
	var work sync.WaitGroup
	defer work.Wait()
	defer stop()
	pauses, acknowledged := make([]time.Duration, counting), c.done.Load()
	for i := range pauses {
		rng := rand.New(rand.NewPCG(harness.Seed(), uint64(round*counting+i)))
		work.Go(func() { pauses[i] = c.count(ctx, load, i, rng) })
	}
	for c.done.Load() < acknowledged+10*counting {
		if ctx.Err() != nil {
			return harness.Event{}, fmt.Errorf("clients do not come to work: %w", ctx.Err())
		}
		time.Sleep(time.Millisecond)
	}

	all, failed, unknown, began := c.all.Load(), c.failed.Load(), c.unknown.Load(), time.Now()
	end(victim)
	for {
		if _, err = probe.Exec(ctx, "update probed set n = n + 1").ReadAll(); err == nil {
			break
		}
		if probe.IsClosed() || ctx.Err() != nil {
			return harness.Event{}, fmt.Errorf("shards do not answer: %w", err)
		}
	}
	took := time.Since(began)
	stop()
	work.Wait()
	e := harness.Event{Took: took, Values: map[string]float64{
		"client-errors/op": float64(c.failed.Load()-failed) / float64(max(c.all.Load()-all, 1)),
		"unknown-ops":      float64(c.unknown.Load() - unknown),
		"verified-ops":     float64(c.done.Load() - acknowledged),
	}}
	for _, p := range pauses {
		e.Values["pause-ns"] = max(e.Values["pause-ns"], float64(p))
	}
	began = time.Now()
	c.f.Start(victim)
	e.Values["ready-ns"] = float64(time.Since(began))
	c.audit()
	return e, c.f.AwaitReplicated(ctx)
}

// count increments the rows of client i until load ends and one more statement has succeeded. It returns the longest time between
// two responses.
func (c *incrementClients) count(ctx, load context.Context, i int, rng *rand.Rand) (pause time.Duration) {
	var conn *pgconn.PgConn
	defer func() {
		if conn != nil {
			_ = conn.Close(ctx)
		}
	}()
	for last := time.Now(); ctx.Err() == nil; {
		if conn == nil || conn.IsClosed() {
			if conn, _ = c.f.connect(ctx, 1+rng.IntN(len(c.f.Nodes))); conn == nil {
				time.Sleep(time.Millisecond)
				continue
			}
		}
		_, err := conn.Exec(ctx, "update counted set n = n + 1 where id = "+strconv.Itoa(i+counting*rng.IntN(counted/counting))).ReadAll()
		c.all.Add(1)
		if err == nil {
			c.done.Add(1)
			pause, last = max(pause, time.Since(last)), time.Now()
			if load.Err() != nil {
				break
			}
			continue
		}
		c.failed.Add(1)
		var known *pgconn.PgError
		if !pgconn.SafeToRetry(err) && (!errors.As(err, &known) || known.Code == "40003") {
			c.unknown.Add(1)
		}
	}
	return pause
}

// audit compares the rows with the acknowledged values, and fails the benchmark if they differ.
func (c *incrementClients) audit() {
	t, done, unknown, n := c.f.t, c.done.Load(), c.unknown.Load(), int64(0)
	t.Helper()
	kept := soon(func() bool {
		var err error
		n, err = strconv.ParseInt(string(c.f.query(1, "select sum(n) from counted")[0][0]), 10, 64)
		require.NoError(t, err)
		return n >= done
	})
	if !kept || n > done+unknown {
		t.Fatalf("the rows count up to %d, expected %d and at most %d more", n, done, unknown)
	}
}

// busiest is the node that leads most shards.
func (f *testCluster) busiest() (node int) {
	most := -1.0
	for i, m := range f.Nodes {
		if leads := scrape(f.t, m.HTTPAddress())["phantomdb_replicas_leading"].GetMetric()[0].GetGauge().GetValue(); leads > most {
			node, most = i+1, leads
		}
	}
	return node
}
