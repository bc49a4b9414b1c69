//go:build race || seeded || shortcuts

package differential_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/txn/shortcuts"
)

// No setting of the shortcuts changes an answer, and the sessions take and decline each shortcut.
//
//	.ci/check/shortcuts
func TestAnswersDoNotDependOnShortcuts(t *testing.T) {
	const spareSessions = 15 // a seed may need some of them to reach a rare shortcut
	c, least := coverage{}, sessions(3, 400)
	for i := uint64(0); i < least || (i < least+spareSessions && len(c.unreached()) > 0); i++ {
		seed := seedOf(i)
		rng := rand.New(rand.NewPCG(seed, 1))
		on, off, small := shortcuts.Setting{}, shortcuts.Setting{Off: true}, shortcuts.Setting{Limit: 2 + rng.IntN(2)}
		r := newReference(t, seed, c.with(t, variant{place: []place{alone, away}[seed%2], name: "shortcuts off"}, drawSettings(rng, off)))
		for _, p := range []place{alone, []place{away, spread, atLeaseholder}[seed%3]} {
			names, verified := []string{"shortcuts on", fmt.Sprint("limits of ", small.Limit), "mixed settings"}, rng.IntN(3)
			// One shortcut can hide another, so the last settings differ between them.
			for j, s := range []settings{drawSettings(rng, on), drawSettings(rng, small), drawSettings(rng, on, on, small, small, off)} {
				v := variant{place: p, name: names[j], verifies: j == verified}
				if d := r.compare(t, c.with(t, v, s)); d != nil {
					d.blame(t, v, s)
					return
				}
			}
		}
		t.Logf("after seed %d: %q", seed, c.unreached())
	}
	for id := range shortcuts.All {
		t.Logf("%-15v %8d taken %8d declined", id, c[id].taken, c[id].declined)
	}
	require.Empty(t, c.unreached())
}

func TestErrorOrderDoesNotDependOnShortcuts(t *testing.T) {
	for name, setting := range map[string]shortcuts.Setting{"off": {Off: true}, "limits of 2": {Limit: 2}} {
		t.Run(name, func(t *testing.T) {
			for id := range shortcuts.All {
				id.Set(setting)
				t.Cleanup(func() { id.Set(shortcuts.Setting{}) })
			}
			requireRecordedErrorOrder(t, errorOrder(t, addressOfPhantomDB(t), len(rowShapes)))
		})
	}
}

// EXPLAIN (VERIFY) checks the path that its statement takes without it.
func TestExplainVerifyTakesShortcuts(t *testing.T) {
	for _, options := range []string{"verify", "analyze, verify"} {
		c := coverage{}
		c.with(t, variant{place: alone}, nil).run(t, session{setup: []step{
			{sql: "create table t (a int, b int, primary key (a, b))"},
			{sql: "explain (" + options + ") select b from t where a = 1"},
		}})
		require.NotZero(t, c["RowPlan"].taken, options)
	}
}

type settings map[shortcuts.ID]shortcuts.Setting

// drawSettings gives each shortcut one of some settings.
func drawSettings(rng *rand.Rand, choices ...shortcuts.Setting) settings {
	s := settings{}
	for id := range shortcuts.All {
		s[id] = choices[rng.IntN(len(choices))]
	}
	return s
}

type count struct{ taken, declined int64 }

// A coverage has the counts of each shortcut, from the runs in which it was not off.
type coverage map[shortcuts.ID]count

// with returns a variant that runs with some settings, adds its counts, and checks the switches. One that verifies also audits.
func (c coverage) with(t *testing.T, v variant, s settings) variant {
	v.configure = func() func() {
		shortcuts.Audits.Store(v.verifies)
		before := coverage{}
		for id := range shortcuts.All {
			id.Set(s[id])
			taken, declined := id.Counts()
			before[id] = count{taken, declined}
		}
		return func() {
			shortcuts.Audits.Store(false)
			for id := range shortcuts.All {
				id.Set(shortcuts.Setting{})
				if taken, declined := id.Counts(); !s[id].Off {
					c[id] = count{c[id].taken + taken - before[id].taken, c[id].declined + declined - before[id].declined}
				} else if taken > before[id].taken {
					t.Errorf("%v is taken although it is off", id)
				}
			}
		}
	}
	return v
}

// unreached lists the shortcuts that have not been both taken and declined.
func (c coverage) unreached() (list []string) {
	for id := range shortcuts.All {
		if c[id].taken == 0 {
			list = append(list, fmt.Sprint(id, " is never taken"))
		}
		if c[id].declined == 0 {
			list = append(list, fmt.Sprint(id, " is never declined"))
		}
	}
	return list
}

// blame logs the shortcuts without which a variant has the answer of the reference.
func (d *difference) blame(t *testing.T, v variant, s settings) {
	for id := range shortcuts.All {
		if testing.Short() || s[id].Off {
			continue
		}
		without := maps.Clone(s)
		without[id] = shortcuts.Setting{Off: true}
		if answers := (coverage{}).with(t, v, without).run(t, d.session); answers[len(answers)-1].equals(d.want) {
			t.Logf("the answers agree without %v (limit: %d)", id, s[id].Limit)
		}
	}
}
