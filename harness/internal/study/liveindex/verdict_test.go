package liveindex

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// A stream is the traffic of a statement: its calls per batch, and their mean milliseconds.
type stream struct {
	sql                 string
	calls, milliseconds float64
}

const (
	search = "select * from orders where customer = $1"
	lookup = "select * from orders where id = $1"
	insert = "insert into orders values ($1, $2)"
	other  = "select * from users where id = $1"
)

var ordersScope = &scope{own: []string{"orders"}}

// simulate returns a window in which the time of each statement's batch varies by noise, as a logarithm. Some batches have a stall.
func simulate(r *rand.Rand, length int, noise float64, streams ...stream) *window {
	const stallShare, stallMilliseconds = 0.03, 200
	w, from := newWindow(), snapshot{}
	for _, s := range streams {
		from[s.sql] = counters{}
	}
	for range length {
		to := snapshot{}
		for _, s := range streams {
			calls := math.Floor(s.calls*(0.5+r.Float64()) + r.Float64())
			milliseconds := calls * s.milliseconds * math.Exp(noise*r.NormFloat64())
			if calls > 0 && r.Float64() < stallShare {
				milliseconds += stallMilliseconds
			}
			to[s.sql] = counters{calls: from[s.sql].calls + calls, milliseconds: from[s.sql].milliseconds + milliseconds}
		}
		w.add(ordersScope, from, to)
		from = to
	}
	return w
}

// Each case has its verdict in nine of ten trials or more, with as many windows as a Manager would take.
func TestVerdicts(t *testing.T) {
	for name, c := range map[string]struct {
		before, after []stream
		use           use
		helps         bool
	}{
		"gain":                        {[]stream{{search, 20, 9}, {insert, 50, 0.1}}, []stream{{search, 20, 0.1}, {insert, 50, 0.12}}, used, true},
		"halved":                      {[]stream{{search, 20, 2}}, []stream{{search, 20, 1}}, used, true},
		"rare statement":              {[]stream{{search, 2, 50}, {lookup, 9000, 0.1}}, []stream{{search, 2, 1}, {lookup, 9000, 0.1}}, used, true},
		"noisy writes":                {[]stream{{search, 20, 9}, {insert, 1000, 0.4}}, []stream{{search, 20, 0.1}, {insert, 1000, 0.4}}, used, true},
		"more calls":                  {[]stream{{search, 20, 9}, {lookup, 50, 0.1}}, []stream{{search, 2000, 1}, {lookup, 50, 0.1}}, used, true},
		"slower machine":              {[]stream{{search, 20, 9}, {other, 50, 1}}, []stream{{search, 20, 1}, {other, 50, 2}}, used, true},
		"no effect":                   {[]stream{{search, 20, 9}, {insert, 50, 0.1}}, []stream{{search, 20, 9}, {insert, 50, 0.1}}, used, false},
		"unused":                      {[]stream{{search, 20, 9}}, []stream{{search, 20, 3}}, unused, false},
		"unproven use":                {[]stream{{search, 20, 9}}, []stream{{search, 20, 6}}, maybeUsed, false},
		"cheaper mix":                 {[]stream{{search, 200, 9}, {lookup, 20, 0.1}}, []stream{{search, 5, 9}, {lookup, 900, 0.1}}, used, false},
		"faster machine":              {[]stream{{search, 20, 9}, {other, 50, 3}}, []stream{{search, 20, 3}, {other, 50, 1}}, used, false},
		"writes pay more":             {[]stream{{search, 5, 2}, {insert, 900, 0.1}}, []stream{{search, 5, 0.1}, {insert, 900, 0.2}}, used, false},
		"commits pay more":            {[]stream{{search, 5, 2}, {insert, 900, 0.01}, {"commit", 900, 1}}, []stream{{search, 5, 0.1}, {insert, 900, 0.01}, {"commit", 900, 2}}, used, false},
		"another plan regresses":      {[]stream{{search, 20, 9}, {lookup, 20, 1}}, []stream{{search, 20, 1}, {lookup, 20, 90}}, used, false},
		"a statement times out":       {[]stream{{search, 20, 1}, {lookup, 20, 9}}, []stream{{search, 20, 0.1}}, used, false},
		"a cheap statement times out": {[]stream{{search, 20, 9}, {lookup, 20, 1}}, []stream{{search, 20, 0.1}}, used, false},
		"traffic ends":                {[]stream{{search, 20, 9}}, []stream{{search, 0.1, 0.1}}, used, false},
	} {
		const trials, maxWrong, noise = 200, 20, 0.25
		r, wrong := rand.New(rand.NewPCG(1, 2)), 0
		for range trials {
			before, v := simulate(r, batches, noise, c.before...), undecided
			for windows := 1; v == undecided && windows <= maxWindows; windows++ {
				v, _, _ = compare(before, simulate(r, windows*batches, noise, c.after...), c.use)
			}
			if (v == helps) != c.helps {
				wrong++
			}
		}
		t.Logf("%s: %d of %d wrong", name, wrong, trials)
		assert.LessOrEqual(t, wrong, maxWrong, name)
	}
}

// A node that does not answer takes its history out of the counters, and brings it back.
func TestFallenCountersAreNoCalls(t *testing.T) {
	w, from := newWindow(), snapshot{search: {calls: 1000, milliseconds: 9000}}
	for _, c := range []counters{{calls: 1010, milliseconds: 9001}, {calls: 20, milliseconds: 2}, {calls: 1030, milliseconds: 9003}, {calls: 1040, milliseconds: 9004}} {
		to := snapshot{search: c}
		w.add(ordersScope, from, to)
		from = to
	}
	require.Len(t, w.Statements, 1)
	for _, s := range w.Statements {
		require.Equal(t, []float64{10, 0, 0, 10}, s.Calls)
		require.Equal(t, []float64{1, 0, 0, 1}, s.Milliseconds)
	}
}

func TestVersionsThatCorruptIndexesAreRefused(t *testing.T) {
	for number, isRefused := range map[string]bool{"140000": true, "140003": true, "140004": false, "150002": false, "180000": false} {
		require.Equal(t, isRefused, checkVersion(number) != nil, number)
	}
}
