package shop

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// transact connects the clients, and runs the transactions of a mix as the measured part of b. It reports the mean
// time of each stage, which add up to that of a transaction, and for the mix hotrow the median lock handover.
func (s *Shop) transact(b *testing.B, m *transactionMix, spec harness.Spec) {
	b.Helper()
	clock, clients := measure.StartClock(), make([]*transactionClient, spec.Clients)
	for i := range clients {
		c, err := s.connect(b.Context(), i)
		if err != nil {
			b.Fatal(err)
		}
		defer func() { _ = c.Close(context.Background()) }()
		clients[i] = &transactionClient{conn: c.PgConn(), mix: m, prefixTables: s.prefixTables, clock: clock, prepared: map[string]*pgconn.StatementDescription{}}
	}
	start := spec.Start
	spec.Start = func() {
		for _, c := range clients {
			c.stageTimes, c.holds = nil, nil
		}
		if start != nil {
			start()
		}
	}
	r := harness.Run(b, spec, func(h *harness.Client) error { return clients[h.ID].transact(h.Context, h.Rand) })
	if done := int64(r.Ops) - r.Errors; r.Invalid == "" && done > 0 {
		for stage, spent := range stageTimes(clients) {
			b.ReportMetric(float64(spent)/float64(done), stage+"-ns")
		}
		if took := handoverTimes(clients); len(took) > 0 {
			b.ReportMetric(float64(took[len(took)/2]), "handover-p50-ns")
		}
	}
}

// A transactionClient runs transactions over its connection, one after the other.
type transactionClient struct {
	conn         *pgconn.PgConn
	mix          *transactionMix
	prefixTables *strings.Replacer
	clock        measure.Clock
	prepared     map[string]*pgconn.StatementDescription // by the text of a mix

	responseTimes []time.Duration          // when the transaction began, and when each of its statements was answered
	stageTimes    map[string]time.Duration // total per stage, of successful transactions
	hotRowValue   int                      // the value that hotrow last wrote
	holds         []rowHold                // of hotrow
}

// transact runs a transaction. If it fails it is rolled back and not retried, as in pgbench.
func (t *transactionClient) transact(ctx context.Context, r *rand.Rand) error {
	list := t.mix.statements(r)
	t.responseTimes = append(t.responseTimes[:0], t.clock.Now())
	for _, s := range list {
		if err := t.run(ctx, s); err != nil {
			_, _ = t.conn.Exec(ctx, "rollback").ReadAll() // fails if the connection is broken
			return err
		}
		t.responseTimes = append(t.responseTimes, t.clock.Now())
	}
	if t.stageTimes == nil {
		t.stageTimes = map[string]time.Duration{}
	}
	for i, s := range list {
		t.stageTimes[s.stage] += t.responseTimes[i+1] - t.responseTimes[i]
	}
	if t.mix.name == hotRow {
		t.holds = append(t.holds, rowHold{t.hotRowValue, t.responseTimes[2], t.responseTimes[3]})
	}
	return nil
}

// run prepares a statement on first use, and runs it. For hotrow it stores the value that the statement returns.
func (t *transactionClient) run(ctx context.Context, s statement) (err error) {
	d := t.prepared[s.sql]
	if d == nil {
		if d, err = t.conn.Prepare(ctx, fmt.Sprint("s", len(t.prepared)), t.prefixTables.Replace(s.sql), nil); err != nil {
			return err
		}
		t.prepared[s.sql] = d
	}
	rows := t.conn.ExecStatement(ctx, d, s.args, nil, nil)
	for rows.NextRow() {
		if t.mix.name == hotRow {
			t.hotRowValue, _ = strconv.Atoi(string(rows.Values()[0]))
		}
	}
	_, err = rows.Close()
	return err
}

// stageTimes returns the total time of all clients by stage.
func stageTimes(clients []*transactionClient) map[string]time.Duration {
	sum := map[string]time.Duration{}
	for _, c := range clients {
		for stage, spent := range c.stageTimes {
			sum[stage] += spent
		}
	}
	return sum
}

// A rowHold is the time during which a transaction had the row lock of hotrow, as seen by its client.
type rowHold struct {
	value              int // the value that it wrote, one more than the previous holder's
	written, committed time.Duration
}

// handoverTimes returns the sorted times between the answer to one transaction's COMMIT and the answer to the
// next holder's UPDATE. A time is negative if the next one got the lock before the first one's client received
// its answer.
func handoverTimes(clients []*transactionClient) (took []time.Duration) {
	committed := map[int]time.Duration{}
	for _, c := range clients {
		for _, t := range c.holds {
			committed[t.value] = t.committed
		}
	}
	for _, c := range clients {
		for _, t := range c.holds {
			if before, ok := committed[t.value-1]; ok {
				took = append(took, t.written-before)
			}
		}
	}
	slices.Sort(took)
	return took
}
