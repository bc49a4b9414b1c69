package differential_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/harness/target/postgres"
	"github.com/phantomdb/phantomdb/query/parse"
)

// sessions returns how many sessions a test runs.
func sessions(quick, standard uint64) uint64 {
	if harness.CurrentMode() == harness.ModeStandard {
		return standard
	}
	return quick
}

// seedOf returns the seed of a test's session i. The first is PHANTOM_SEED, and consecutive values of that share no session.
func seedOf(i uint64) uint64 { return harness.Seed() + i*1_000_003 }

// A client at the leaseholder and one away from it take different shortcuts. They get the same answers, which are those of the
// reference evaluator. This needs no switches.
func TestAnswersDoNotDependOnPlace(t *testing.T) {
	for i := range sessions(uint64(slowtest.Rounds(3, 6)), 200) {
		seed := seedOf(i)
		r := newReference(t, seed, variant{place: []place{away, spread}[seed%2], name: "shortcuts on"})
		if r.compare(t, variant{place: []place{alone, alone, atLeaseholder}[seed%3], name: "shortcuts on", verifies: seed%4 == 0}) != nil {
			return
		}
	}
}

// The answers on which the variants agree are PostgreSQL's.
func TestSessionsAgreeWithPostgreSQL(t *testing.T) {
	slowtest.Mark(t)
	ask := postgres.Need(t, "jit=off").Ask(t)
	for i := range sessions(1, 50) {
		s := newSession(seedOf(i))
		s.steps = slices.DeleteFunc(s.steps, func(st step) bool {
			return st.way == atOnce || st.way == byOther || strings.HasPrefix(st.sql, "set join_strategy")
		})
		compareWithPostgreSQL(t, ask, seedOf(i), s)
	}
}

func compareWithPostgreSQL(t *testing.T, ask func([]string) []postgres.Answer, seed uint64, s session) {
	t.Helper()
	script := []string{"drop schema public cascade", "create schema public"}
	for _, st := range slices.Concat(s.setup, s.steps) {
		sql, _, err := parse.CutShardClause(st.sql)
		require.NoError(t, err)
		script = append(script, sql)
	}
	want := ask(script)[len(script)-len(s.steps):]
	for j, got := range (variant{place: alone}).run(t, s) {
		expected := answer{rows: sortUnlessOrdered(s.steps[j].sql, want[j].Rows)}
		if got.code() != want[j].Error || !slices.Equal(got.rows, expected.rows) {
			t.Fatalf("PHANTOM_SEED=%d: %v\nis       %s\nexpected %s %s", seed, s.steps[j], got.beside(expected), expected.beside(got), want[j].Error)
		}
	}
}

// A reference is a variant with its answers to the session of a seed.
type reference struct {
	variant
	seed    uint64
	session session
	answers []answer
}

func newReference(t *testing.T, seed uint64, v variant) *reference {
	s := newSession(seed)
	answers := v.run(t, s)
	for i, a := range answers {
		if a.code() != "23505" {
			require.NoError(t, a.err, "PHANTOM_SEED=%d, %v: %v", seed, v, s.steps[i])
		}
	}
	return &reference{v, seed, s, answers}
}

// compare fails the test if a variant has another answer. It then returns the difference, which it shrinks unless the test is short.
func (r *reference) compare(t *testing.T, v variant) *difference {
	d := firstDifference(r.session, v.run(t, r.session), r.answers)
	if d == nil {
		return nil
	}
	script := d.steps[len(d.steps)-1:]
	if !testing.Short() {
		d = d.shrink(t, v, r.variant)
		script = slices.Concat(d.setup, d.steps)
	}
	var b strings.Builder
	for _, st := range script {
		fmt.Fprintln(&b, st)
	}
	t.Errorf("PHANTOM_SEED=%d generates\n%s%v: %s\n%v: %s", r.seed, &b, v, d.got.beside(d.want), r.variant, d.want.beside(d.got))
	return d
}

// A difference is a session whose last step has two answers.
type difference struct {
	session
	got, want answer
}

func firstDifference(s session, got, want []answer) *difference {
	for i := range want {
		if !got[i].equals(want[i]) {
			return &difference{session{s.setup, s.steps[:i+1]}, got[i], want[i]}
		}
	}
	return nil
}

// shrink removes the steps that the difference does not need, as far as some tries can.
func (d *difference) shrink(t *testing.T, v, reference variant) *difference {
	removeSteps(d.steps, 60, func(less []step) []step {
		s := session{d.setup, less}
		next := firstDifference(s, v.run(t, s), reference.run(t, s))
		if next == nil || next.steps[len(next.steps)-1] != d.steps[len(d.steps)-1] {
			return nil
		}
		d = next
		return d.steps
	})
	return d
}

// removeSteps tries a session without ever shorter runs of its steps, but never without the last. reproduce returns the steps up to
// the difference, or nil if that is gone.
func removeSteps(steps []step, tries int, reproduce func([]step) []step) {
	for n := len(steps) / 2; n > 0; n = min(n, len(steps)) / 2 {
		for i := 0; i+n < len(steps) && tries > 0; tries-- {
			if less := reproduce(slices.Concat(steps[:i], steps[i+n:])); less != nil {
				steps = less
			} else {
				i += n
			}
		}
	}
}

// beside describes an answer, with its rows from the first that differs from another answer.
func (a answer) beside(other answer) string {
	if a.err != nil {
		return a.err.Error()
	}
	same := 0
	for same < min(len(a.rows), len(other.rows)) && a.rows[same] == other.rows[same] {
		same++
	}
	return fmt.Sprintf("%d changed, %d rows, after the first %d: %q", a.changed, len(a.rows), same, a.rows[same:min(same+5, len(a.rows))])
}
