package differential_test

import (
	"context"
	"flag"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/target/postgres"
	"github.com/phantomdb/phantomdb/query/pgwire"
	"github.com/phantomdb/phantomdb/query/random"
)

var (
	serverAddress = flag.String("server", "", "connection `string` of a superuser of a scratch PhantomDB, in place of a new cluster")
	sessionCount  = flag.Uint64("sessions", 0, "`number` of mixed sessions of each kind, 0 for that of the mode")
)

// A mix says from which placeholders of mixedGrammar a session takes its statements. "3 x" stands for three times x.
type mix struct {
	name string
	// setup runs in its order. actions are then picked at random, from a part of them that differs from session to session
	// (Groce et al., Swarm Testing, 2012).
	setup, actions    []string
	toleratesRefusals bool
	sessions          uint64
}

var mixes = []mix{{
	name:     "inheritance",
	setup:    []string{"2 {create plain table}", "3 {create child}", "4 {insert}", "{create trigger}"},
	actions:  []string{"10 {alter columns}", "3 {alter table}", "3 {change}", "2 {query}", "{create child}", "{attach}", "{index}", "{trigger}", "{rename}", "{remove}"},
	sessions: 8,
}, {
	name:  "partitions",
	setup: []string{"{create plain table}", "{create partitioned table}", "6 {create partition}", "5 {partitioned: insert into {this} {rows}}", "{create trigger}"},
	actions: []string{
		"3 {alter columns}", "3 {alter table}", "5 {change}", "3 {change of partition}", "2 {query}", "{create table}", "3 {attach}", "2 {index}", "2 {trigger}", "{rename}", "{remove}",
		"set timezone = '{zone}'",
	},
	sessions: 6,
}, {
	name:  "definitions",
	setup: []string{"2 {create plain table}", "{create child}", "3 {insert}", "set timezone = '{zone}'", "7 {create reader}", "2 {create view}", "2 {shadow functions}", "2 {shadow operators}", "set search_path = {path}"},
	actions: []string{
		"7 {function call}", "4 {query}", "3 {alter columns}", "{rename}", "2 {change}", "2 {create reader}", "{create writer}", "select {call: write}", "2 {view definition}",
		"{alter function}", "{shadow}", "3 {set}", "set search_path = {path}", "{temporary table}", "{index}",
	},
	sessions: 5,
}, {
	name: "privileges",
	setup: []string{
		"2 {create plain table}", "{{create child}|{create partitioned table}}", "2 {create partition}", "2 {insert}", "4 {create trigger}", "10 {create reader}",
		"4 {create writer}", "2 {create policy}", "{create view}", "{owner}", "grant {select|all} on all tables in schema public to {public|staff}", "2 {grant}",
		"set role ann", "{shadow functions}", "{shadow operators}", "set role bob", "{shadow functions}", "{shadow operators}",
		"{log in}", "4 select {call: write}", "set search_path = {shadowing path}", "14 {function call}", "{log in}", "4 select {call: write}",
	},
	actions: []string{
		"6 {function call}", "4 select {call: write}", "4 {query}", "3 {change}", "3 {switch role}", "3 {set}", "2 set search_path = {path}", "{create reader}", "{create writer}", "{alter function}",
		"{shadow}", "{temporary table}", "{view definition}", "{policy}", "{grant}", "{owner}", "2 {alter columns}", "{alter table}", "{create table}", "{attach}", "{trigger}",
	},
	toleratesRefusals: true,
	sessions:          10,
}}

// maxShrunk is how many mismatches of a mix are shrunk. Each takes seconds.
const maxShrunk = 25

// Sessions that mix DDL, roles, settings and large values get PostgreSQL's answers, and leave its rows. Whatever a role does, it reads
// and changes no more than on PostgreSQL. -short does not shrink a failure.
func TestMixedSessionsAgreeWithPostgreSQL(t *testing.T) {
	slowtest.Mark(t)
	ours, reference := addressOfPhantomDB(t), postgres.Need(t, "jit=off", "max_stack_depth=300kB", "autovacuum=off").Address()
	template := newServer(t, reference).mustLogIn(login{database: "template1", user: "postgres"})
	template.mustAsk(objectsFunction)
	template.close()
	for _, x := range mixes {
		t.Run(x.name, func(t *testing.T) {
			both := servers{newServer(t, ours), newServer(t, reference)}
			var all tally
			reported := map[string]bool{}
			for i := range countOfSessions(x.sessions) {
				l := both.begin(x.toleratesRefusals)
				x.generate(newMixer(seedOf(i), l))
				for _, m := range l.finish() {
					if reported[m.symptom(seedOf(i))] {
						continue
					}
					reported[m.symptom(seedOf(i))] = true
					length := len(m.steps)
					if !testing.Short() && len(reported) <= maxShrunk {
						m = m.shrink(both, x.toleratesRefusals)
					}
					t.Errorf("PHANTOM_SEED=%d differs after %d steps, of which these remain:\n%v", seedOf(i), length, m)
				}
				all = tally{all.succeeded + l.tally.succeeded, all.failed + l.tally.failed, all.refused + l.tally.refused, all.open + l.tally.open}
			}
			t.Logf("%+v", all)
			require.Greater(t, all.succeeded, all.failed+all.open, "most statements must be valid")
			require.Greater(t, all.succeeded, 10*all.refused, "the refusals hide too much")
		})
	}
}

// Queries on parents whose children repeat their keys get PostgreSQL's answers.
func TestInheritedQueriesAgreeWithPostgreSQL(t *testing.T) {
	slowtest.Mark(t)
	ask := postgres.Need(t, "jit=off", "statement_timeout=1s").Ask(t)
	ours := newServer(t, addressOfPhantomDB(t)).admin
	ours.mustAsk("set statement_timeout = '10s'")
	var all random.Counts
	for i := range countOfSessions(5) {
		all.Add(random.CompareInherited(t, seedOf(i), 120, ask, ours.values))
	}
	t.Log(all)
}

// addressOfPhantomDB returns that of -server, or else starts a cluster: of one node, or in the standard mode of three.
func addressOfPhantomDB(t *testing.T) string {
	if *serverAddress != "" {
		return *serverAddress
	}
	c := variant{place: place{nodes: int(sessions(1, 3))}}.start(t)
	s, err := pgwire.New(c.engines[len(c.engines)-1], pgwire.Options{Logger: slog.New(slog.DiscardHandler)})
	require.NoError(t, err)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	done := make(chan error, 1)
	go func() { done <- s.Serve(listener) }()
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), 10*time.Second)
		defer cancel()
		_ = s.Shutdown(ctx) // a failed test leaves connections open
		require.NoError(t, <-done)
	})
	return fmt.Sprintf("postgres://postgres@%s/postgres?sslmode=disable", listener.Addr())
}

// countOfSessions returns how many sessions a test runs, given their number in the quick mode.
func countOfSessions(quick uint64) uint64 {
	if *sessionCount > 0 {
		return *sessionCount
	}
	return sessions(quick, 15*quick)
}

// repeated returns a list with the repetitions written out.
func repeated(list []string) (all []string) {
	for _, entry := range list {
		times := 1
		if _, err := fmt.Sscan(entry, &times); err == nil {
			_, entry, _ = strings.Cut(entry, " ")
		}
		all = append(all, slices.Repeat([]string{entry}, times)...)
	}
	return all
}

// mixedActions is the length of a session after its setup.
const mixedActions = 60

func (x mix) generate(m *mixer) {
	for _, template := range slices.Concat(mixedSchema, repeated(x.setup)) {
		m.run(template)
	}
	actions := repeated(slices.Concat(x.actions[:2], slices.DeleteFunc(slices.Clone(x.actions[2:]), func(string) bool { return m.IntN(4) == 0 })))
	hasSavepoints := false // they change how a transaction writes, so some have none
	for range mixedActions {
		isInBlock := m.session.client.reference.isInBlock()
		switch {
		case !isInBlock && m.IntN(10) == 0:
			m.run("begin isolation level {level}")
			hasSavepoints = m.IntN(3) > 0
		case isInBlock && m.IntN(4) == 0:
			m.run("{commit|commit|commit|rollback|rollback to s}")
		}
		if hasSavepoints && m.session.client.reference.isInBlock() {
			m.run("savepoint s")
		}
		m.run(m.pick(actions))
	}
	if m.session.client.reference.isInBlock() {
		m.run("commit")
	}
}
