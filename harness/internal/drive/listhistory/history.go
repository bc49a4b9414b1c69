package listhistory

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqlmark"
	"github.com/phantomdb/phantomdb/harness/internal/drive/pgbench"
	"github.com/phantomdb/phantomdb/harness/verify/isolation"
)

const (
	activeLists  = 6    // lists in use at the same time: few, so that transactions conflict
	listElements = 64   // approximate length of each list
	maxLists     = 6000 // lists in the table
)

// A Recorder has the history of the lists in a table.
type Recorder struct {
	table   string
	began   time.Time
	history isolation.History
	next    atomic.Uint64 // the next element to append

	mu           sync.Mutex
	acknowledged map[uint64]string // lists by committed element; guarded by mu
}

const mark sqlmark.Mark = "phantom load --faults"

// Create creates the table of lists, replacing that of an earlier run, and returns its recorder.
func Create(ctx context.Context, conn *pgconn.PgConn, table string) (*Recorder, error) {
	err := Drop(ctx, conn, table)
	if err == nil {
		err = mark.Create(ctx, conn, sqlmark.Table(table), fmt.Sprintf("create table %s (id int primary key, list text not null)", table))
	}
	if err == nil {
		err = conn.Exec(ctx, fmt.Sprintf("insert into %s select i, '' from generate_series(0, %d) i", table, maxLists-1)).Close()
	}
	if err != nil {
		return nil, fmt.Errorf("creating the table of lists: %w", err)
	}
	return &Recorder{table: table, began: time.Now(), acknowledged: map[uint64]string{}}, nil
}

// Drop drops the table of lists, if Create has made it.
func Drop(ctx context.Context, conn *pgconn.PgConn, table string) error {
	return mark.Drop(ctx, conn, sqlmark.Table(table))
}

// firstActive returns the number of the first active list.
func (r *Recorder) firstActive() int {
	return min(int(r.next.Load()/(activeLists*listElements))*activeLists, maxLists-activeLists)
}

// Edit runs a random transaction that reads lists and appends to others, and adds it to the history. It returns an
// error unless the transaction is known to be committed.
func (r *Recorder) Edit(ctx context.Context, conn *pgconn.PgConn, client int, rng *rand.Rand) error {
	t := isolation.Txn{Client: client, Begin: time.Since(r.began)}
	var statements []string
	for range 1 + rng.IntN(3) {
		key := strconv.Itoa(r.firstActive() + rng.IntN(activeLists))
		if rng.IntN(2) == 0 {
			t.Ops = append(t.Ops, isolation.Op{Kind: isolation.ReadList, Key: key})
			statements = append(statements, fmt.Sprintf("select list from %s where id = %s", r.table, key))
		} else {
			v := r.next.Add(1)
			t.Ops = append(t.Ops, isolation.Op{Kind: isolation.Append, Key: key, Value: v})
			statements = append(statements, fmt.Sprintf("update %s set list = list || '%d ' where id = %s", r.table, v, key))
		}
	}
	read := make([]bool, len(t.Ops))
	var err error
	t.Outcome, err = Do(ctx, conn, statements, func(i int, value string) { read[i], t.Ops[i].List = true, parseList(value) })
	t.End = time.Since(r.began)
	r.mu.Lock()
	defer r.mu.Unlock()
	var done []isolation.Op
	for i, op := range t.Ops {
		if op.Kind == isolation.Append || read[i] {
			done = append(done, op)
		}
		if op.Kind == isolation.Append && t.Outcome == isolation.Committed {
			r.acknowledged[op.Value] = op.Key
		}
	}
	t.Ops = done
	r.history.Add(t)
	return err
}

// Do runs statements in a transaction, and returns its outcome. It calls visit with the first value of each result. The error is nil
// exactly if the transaction was committed. Afterwards conn is idle or closed.
func Do(ctx context.Context, conn *pgconn.PgConn, statements []string, visit func(i int, value string)) (isolation.Outcome, error) {
	defer pgbench.Rollback(ctx, conn) // also if ctx ends just before the COMMIT, which is then not sent
	for i, s := range append([]string{"begin"}, statements...) {
		all, err := conn.Exec(ctx, s).ReadAll()
		if err != nil {
			return isolation.Aborted, err
		}
		if last := all[len(all)-1]; len(last.Rows) > 0 {
			visit(i-1, string(last.Rows[0][0]))
		}
	}
	all, err := conn.Exec(ctx, "commit").ReadAll()
	var known *pgconn.PgError
	switch {
	case err == nil && all[0].CommandTag.String() == "COMMIT":
		return isolation.Committed, nil
	case err == nil:
		return isolation.Aborted, errors.New("the commit was answered by " + all[0].CommandTag.String())
	case errors.As(err, &known) && known.Code == "40001":
		return isolation.Aborted, err
	}
	return isolation.Unknown, err
}

// parseList parses numbers that are separated by white space. A malformed one becomes 0.
func parseList(text string) (list []uint64) {
	for f := range strings.FieldsSeq(text) {
		v, _ := strconv.ParseUint(f, 10, 64) // 0 if it is malformed: no element is 0
		list = append(list, v)
	}
	return list
}

// Appends returns the number of acknowledged appends. Without any, Check has nothing to verify.
func (r *Recorder) Appends() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.acknowledged)
}

// Check verifies the history. It first rewrites and reads all used lists, and adds that read to the history. It returns the
// number of transactions that the clients have committed, and an error if an acknowledged append is lost or the history
// violates the isolation level. All clients must have finished.
func (r *Recorder) Check(ctx context.Context, conn *pgconn.PgConn, level isolation.Level) (transactions int, err error) {
	last := isolation.Txn{Client: 1 << 20, Begin: time.Since(r.began), Outcome: isolation.Committed}
	used := fmt.Sprintf(" %s where id < %d", r.table, r.firstActive()+activeLists)
	// A write to the lists makes the following read see all earlier commits, even if clocks differ.
	if _, err := conn.Exec(ctx, strings.Replace("update"+used, " where", " set list = list || '' where", 1)).ReadAll(); err != nil {
		return 0, err
	}
	all, err := conn.Exec(ctx, "select id, list from"+used).ReadAll()
	if err != nil {
		return 0, err
	}
	there := map[string][]uint64{}
	for _, row := range all[0].Rows {
		there[string(row[0])] = parseList(string(row[1]))
		last.Ops = append(last.Ops, isolation.Op{Kind: isolation.ReadList, Key: string(row[0]), List: there[string(row[0])]})
	}
	last.End = time.Since(r.began)
	r.history.Add(last)
	r.mu.Lock()
	defer r.mu.Unlock()
	for v, key := range r.acknowledged {
		if !slices.Contains(there[key], v) {
			return 0, fmt.Errorf("lost write: %d in list %s of %s was acknowledged", v, key, r.table)
		}
	}
	report, err := isolation.Check(&r.history, level)
	if err != nil {
		return 0, err
	}
	return report.Txns - 1, r.violationError(report) // without the last read
}

// violationError returns the error of a report, together with the transactions in its anomalies. It returns nil if
// there are none.
func (r *Recorder) violationError(report *isolation.Report) error {
	err := report.Err()
	if err == nil {
		return nil
	}
	var b strings.Builder
	for _, a := range report.Violations() {
		for _, s := range a.Cycle {
			t := r.history.Txn(s.Txn)
			fmt.Fprintf(&b, "\n\tT%d: %s", s.Txn, t.String())
		}
	}
	return fmt.Errorf("%w%s", err, b.String())
}
