package faults

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/pace"
	"github.com/phantomdb/phantomdb/harness/internal/drive/dbserver"
	"github.com/phantomdb/phantomdb/harness/internal/drive/listhistory"
	"github.com/phantomdb/phantomdb/harness/verify/isolation"
)

const (
	// HistoryTable has the lists whose history is checked.
	HistoryTable   = "phantom_load_lists"
	historyClients = 4
	// historyThinkTime is the pause between the transactions of a client, which keeps their load small.
	historyThinkTime = 50 * time.Millisecond
	// historyMinAppends is the least number of acknowledged appends for a verdict. Healthy clients make them within a second.
	historyMinAppends = 20
)

// A historyChecker checks the isolation level during faults: additional clients run transactions on lists, whose history package isolation can
// check. The transactions of a workload are less suitable, because they rarely read each other's writes.
type historyChecker struct {
	nodes   dbserver.Nodes
	timeout time.Duration
	seed    uint64
	lists   *listhistory.Recorder
	level   isolation.Level
	stop    context.CancelFunc
	clients sync.WaitGroup
	err     error

	failures    atomic.Int64 // of transactions and connections
	lastFailure atomic.Pointer[error]
}

// A HistoryResult is the verdict of a historyChecker.
type HistoryResult struct {
	Level        isolation.Level
	Transactions int // 0: there is no verdict
	Violation    string
}

// create creates the table of lists on the server, and asks the server for its isolation level. It keeps an error for check to return.
func (w *historyChecker) create(ctx context.Context) {
	w.err = w.nodes.With(ctx, func(conn *pgconn.PgConn) (err error) {
		if w.lists, err = listhistory.Create(ctx, conn, HistoryTable); err != nil {
			return err
		}
		all, err := conn.Exec(ctx, "show transaction_isolation").ReadAll()
		if err == nil {
			w.level = parseIsolationLevel(string(all[0].Rows[0][0]))
		}
		return err
	})
}

// start starts the clients. They pause while isQuiet reports that no fault is near: in a long run with few faults, they would be most of
// the load and of the growth of the data.
func (w *historyChecker) start(ctx context.Context, isQuiet func() bool) {
	ctx, w.stop = context.WithCancel(ctx)
	if w.err != nil {
		return
	}
	for i := range historyClients {
		random := rand.New(rand.NewPCG(w.seed, uint64(i)))
		w.clients.Go(func() { w.runClient(ctx, i, random, isQuiet) })
	}
}

// parseIsolationLevel returns the guarantees of an isolation level by its PostgreSQL name.
func parseIsolationLevel(name string) isolation.Level {
	switch {
	case strings.Contains(name, "strict"):
		return isolation.StrictSerializable
	case name == "serializable":
		return isolation.Serializable
	case name == "repeatable read", name == "snapshot":
		return isolation.Snapshot
	}
	return isolation.ReadCommitted
}

// runClient runs transactions on random nodes until ctx ends. It pauses while isQuiet is true, and counts its failures in w.
func (w *historyChecker) runClient(ctx context.Context, client int, random *rand.Rand, isQuiet func() bool) {
	var conn *pgconn.PgConn
	for pace.Sleep(ctx, historyThinkTime) {
		if isQuiet() {
			continue
		}
		short, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*time.Second) // a client leaves a node that does not answer
		var err error
		if conn == nil || conn.IsClosed() {
			conn, _, err = w.nodes.Dial(short, random.IntN(len(w.nodes)))
		}
		if err == nil {
			err = w.lists.Edit(short, conn, client, random)
		}
		if err != nil {
			w.lastFailure.Store(&err)
			w.failures.Add(1)
		}
		cancel()
	}
	if conn != nil {
		_ = conn.Close(context.WithoutCancel(ctx))
	}
}

// check stops the clients and checks their history. It drops the table of lists if the check passes. A history with fewer
// than historyMinAppends appends gets no verdict, or the error of explainShortHistory.
func (w *historyChecker) check(ctx context.Context) HistoryResult {
	w.stop()
	w.clients.Wait()
	t, err := HistoryResult{Level: w.level}, w.err
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), w.timeout)
	defer cancel()
	if err == nil {
		err = w.nodes.With(ctx, func(conn *pgconn.PgConn) (err error) {
			t.Transactions, err = w.lists.Check(ctx, conn, w.level)
			return err
		})
	}
	if err == nil { // otherwise the lists stay for inspection
		// The check of a long history can take all of the timeout. A table that stays is no anomaly, and the next run replaces it.
		dropping, cancel := context.WithTimeout(context.WithoutCancel(ctx), w.timeout)
		defer cancel()
		_ = w.nodes.With(dropping, func(conn *pgconn.PgConn) error { return listhistory.Drop(dropping, conn, HistoryTable) })
		if w.lists.Appends() < historyMinAppends {
			t.Transactions, err = 0, w.explainShortHistory()
		}
	}
	if err != nil {
		t.Transactions, t.Violation = 0, err.Error()
	}
	return t
}

// explainShortHistory returns an error if failures have kept the history too short for a verdict. It returns nil if the run was too
// short, as after an interrupt.
func (w *historyChecker) explainShortHistory() error {
	failures := w.failures.Load()
	if failures < historyMinAppends {
		return nil
	}
	return fmt.Errorf("only %d appends were acknowledged, too few for a check; %d transactions failed, the last one with: %w", w.lists.Appends(), failures, *w.lastFailure.Load())
}
