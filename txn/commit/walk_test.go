package commit

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/slowtest"
)

// everything is too large to explore completely: two transactions with two recoveries each, in
// three shards of which one may be split, with all kinds of faults.
func everything(p, q Protocol, floating bool) *scene {
	both := []string{"a", "b"}
	return &scene{
		txns:       []Plan{plan(1, p, floating, 10, both, c), plan(2, q, !floating, 12, c, []string{"d"}, b)},
		shards:     [][]string{both, c, {"d"}},
		recoveries: 2, together: 3,
		limits: budget{push: 2, wound: 1, double: 3, lose: 2, crash: 2, giveUp: 2, fence: 2, move: 2, split: 1},
	}
}

// Random walks through a large scene find no error.
func TestWalks(t *testing.T) {
	walks := slowtest.Rounds(30, 100)
	if harness.CurrentMode() == harness.ModeStandard {
		walks = 500
	}
	rng := rand.New(rand.NewPCG(harness.Seed(), 1))
	for _, sc := range []*scene{
		everything(OneRound, OneRound, false), everything(OneRound, TwoPhase, false), everything(TwoPhase, OneRound, false),
	} {
		w := newWorld(sc)
		steps, ends := 0, 0
		for range walks {
			n, over := walk(t, w, rng)
			if steps += n; over {
				ends++
			}
		}
		t.Logf("seed %d: %d walks of %d steps in all, %d of them to a good end", harness.Seed(), walks, steps, ends)
		require.NotZero(t, ends)
	}
}

// walk takes one random walk, and reports whether it ended in a final state.
func walk(t *testing.T, w *world, rng *rand.Rand) (steps int, over bool) {
	s, err := w.initialState()
	require.NoError(t, err)
	path := []state{s}
	defer func() {
		if p := recover(); p != nil {
			t.Fatalf("%v:\n  %s", p, describeWalk(w, path))
		}
	}()
	for !over && len(path) < 300 && slices.Index(s.mail[:], 0) < maxMail-8 {
		var next []state
		w.visitSuccessors(s, false, func(_ string, to state, wrong error) {
			if wrong != nil {
				t.Fatalf("%v:\n  %s", wrong, describeWalk(w, path))
			}
			next = append(next, to)
		})
		s = next[rng.IntN(len(next))]
		path = append(path, s)
		if over, err = w.isFinal(&s); err != nil {
			t.Fatalf("%v:\n  %s", err, describeWalk(w, path))
		}
	}
	return len(path), over
}

// describeWalk describes a path.
func describeWalk(w *world, path []state) string {
	x := &search{world: w, list: path, parents: make([]uint32, len(path))}
	for i := range path[1:] {
		x.parents[i+1] = uint32(i)
	}
	return strings.Join(x.describePath(uint32(len(path)-1)), "\n  ")
}
