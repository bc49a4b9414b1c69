package pgwire_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/target/postgres"
	"github.com/phantomdb/phantomdb/query/pgwire"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/lock"
)

var compared = flag.Bool("postgres", false, "run the scripts of concurrent sessions on PostgreSQL; with -rewrite, write its answers")

// The scripts of concurrent sessions give the results of PostgreSQL 15, which they contain. Each line is a session and its
// statement. A statement that blocks is marked, and its result follows the statement that unblocks it.
//
//	go test ./query/pgwire -run=TestConcurrentSessions -postgres -rewrite
func TestConcurrentSessions(t *testing.T) {
	t.Parallel()
	address := ""
	if *compared {
		address = postgres.Need(t).Address()
	} else {
		w := bootNodes(t, 1, 2, func(_ *cluster.Options, o *txn.Options) { o.Policy = lock.Detect })
		address = serve(t, w.engines[0], pgwire.Options{}).address("")
	}
	t.Run("random", func(t *testing.T) { runRandomScripts(t, address) })
	datadriven.Walk(t, "testdata/isolation", func(t *testing.T, path string) {
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			r := &concurrentRun{t: t, address: address, sessions: map[string]*concurrentSession{}}
			if !*compared {
				r.expected = strings.Split(strings.TrimSpace(d.Expected), "\n")
			}
			defer r.close()
			for line := range strings.SplitSeq(strings.TrimSpace(d.Input), "\n") {
				who, sql, ok := strings.Cut(line, ": ")
				require.True(t, ok, line)
				r.step(who, sql)
			}
			r.finish()
			return strings.Join(r.lines, "\n") + "\n"
		})
	})
}

// Random scripts of two sessions give the results of a model of PostgreSQL. -postgres checks the model against PostgreSQL.
func runRandomScripts(t *testing.T, address string) {
	rounds := uint64(slowtest.Rounds(3, 8))
	if harness.CurrentMode() == harness.ModeStandard {
		rounds = 100
	}
	first := harness.Seed()
	for i := range rounds {
		script, lines := randomScript(rand.New(rand.NewPCG(first+i, 0)), 24)
		r := &concurrentRun{t: t, address: address, sessions: map[string]*concurrentSession{}, expected: lines}
		for _, line := range script {
			who, sql, _ := strings.Cut(line, ": ")
			r.step(who, sql)
		}
		r.finish()
		r.close()
		require.Equal(t, lines, r.lines, "PHANTOM_SEED=%d\n%s", first+i, strings.Join(script, "\n"))
	}
}

// A concurrentRun is a run of one script.
type concurrentRun struct {
	t        *testing.T
	address  string
	sessions map[string]*concurrentSession
	waiting  []string // sessions whose statement waits, in order
	lines    []string
	expected []string // lines; nil: the server decides what waits
}

type concurrentSession struct {
	c       *pgx.Conn
	answers chan string
}

// blocked is for how long a statement must not answer to count as one that waits. The test of a correct server does not
// depend on it: there such a statement never answers, and others are waited for.
const blocked = 50 * time.Millisecond

func (r *concurrentRun) step(who, sql string) {
	r.t.Helper()
	s := r.sessions[who]
	if s == nil {
		c, err := pgx.Connect(r.t.Context(), r.address)
		require.NoError(r.t, err)
		s = &concurrentSession{c, make(chan string, 1)}
		r.sessions[who] = s
	}
	go func() { s.answers <- answerOf(r.t.Context(), s.c, sql) }()
	if r.expects(who + ": waits") {
		select {
		case a := <-s.answers:
			r.lines = append(r.lines, who+": "+a)
			r.collect()
		case <-time.After(blocked):
			r.lines, r.waiting = append(r.lines, who+": waits"), append(r.waiting, who)
		}
		return
	}
	r.lines = append(r.lines, who+": "+<-s.answers)
	r.collect()
}

// expects reports whether the next line can be this one.
func (r *concurrentRun) expects(line string) bool {
	return r.expected == nil || len(r.lines) < len(r.expected) && r.expected[len(r.lines)] == line
}

// collect adds the answers of statements that have waited.
func (r *concurrentRun) collect() {
	r.waiting = slices.DeleteFunc(r.waiting, func(who string) bool {
		s, line := r.sessions[who], len(r.lines)
		if r.expected != nil && (line >= len(r.expected) || !strings.HasPrefix(r.expected[line], who+": ")) {
			return false
		}
		if r.expected != nil {
			r.lines = append(r.lines, who+": "+<-s.answers)
			return true
		}
		select {
		case a := <-s.answers:
			r.lines = append(r.lines, who+": "+a)
			return true
		case <-time.After(blocked):
			return false
		}
	})
}

// finish waits for the statements that still wait, which is none in a sensible script.
func (r *concurrentRun) finish() {
	require.Empty(r.t, r.waiting, "%q", r.lines)
}

func (r *concurrentRun) close() {
	for _, s := range r.sessions {
		_ = s.c.Close(context.Background())
	}
}

// answerOf runs a statement, and returns its command tag and rows, or the code of its error.
func answerOf(ctx context.Context, c *pgx.Conn, sql string) string {
	var out []string
	results, err := c.PgConn().Exec(ctx, sql).ReadAll()
	for _, r := range results {
		if out = append(out, r.CommandTag.String()); strings.HasPrefix(out[len(out)-1], "SELECT") || len(r.FieldDescriptions) > 0 {
			out = out[:len(out)-1]
			for _, row := range r.Rows {
				out = append(out, "("+strings.Join(texts(row), ", ")+")")
			}
			if len(r.Rows) == 0 {
				out = append(out, "no rows")
			}
		}
	}
	var failed *pgconn.PgError
	if errors.As(err, &failed) {
		return "ERROR " + failed.Code
	}
	if err != nil {
		return fmt.Sprint("ERROR ", err)
	}
	return strings.Join(out, " ")
}

func texts(row [][]byte) []string {
	list := make([]string, len(row))
	for i, b := range row {
		if list[i] = string(b); b == nil {
			list[i] = "null"
		}
	}
	return list
}
