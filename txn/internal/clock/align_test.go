package clock

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/txn/hlc"
)

func TestAlignmentDecides(t *testing.T) {
	const ms, hour, overshoot = time.Millisecond, time.Hour, 20 * time.Second
	now := hlc.At(time.Unix(1e9, 0))
	// peer returns a peer whose cluster time and wall clock are ahead by so much.
	peer := func(r clockReport, ahead, wallAhead time.Duration) peerClock {
		return peerClock{clockReport: r, offset: hlc.Offset{Ahead: ahead}, extra: ahead - wallAhead}
	}
	serves, starts := clockReport{serving: true}, clockReport{floor: now.Add(hour)}
	for name, c := range map[string]struct {
		serving bool
		floor   hlc.Timestamp
		peers   []peerClock
		move    time.Duration
		void    hlc.Timestamp
	}{
		"clocks that differ are left alone":        {serving: true, peers: []peerClock{peer(serves, 100*ms, 100*ms)}},
		"a small step of a peer moves no node":     {serving: true, peers: []peerClock{peer(serves, 0, -100*ms)}},
		"a wrong wall clock does not lead":         {serving: true, peers: []peerClock{peer(serves, hour, -hour), peer(starts, 0, hour)}},
		"a serving node never goes back":           {serving: true, peers: []peerClock{peer(serves, -hour, 0)}},
		"a serving node follows no starting one":   {serving: true, peers: []peerClock{peer(clockReport{}, hour, 0)}},
		"a serving node catches up":                {serving: true, peers: []peerClock{peer(serves, 0, 0), peer(serves, hour, 0)}, move: hour},
		"a starting node goes back":                {peers: []peerClock{peer(serves, -hour, 0), peer(clockReport{}, hour, 0)}, move: -hour},
		"but not below its floor":                  {floor: now, peers: []peerClock{peer(serves, -hour, 0)}},
		"starting nodes take the latest time":      {peers: []peerClock{peer(clockReport{}, hour, 0)}, move: hour},
		"no skip if the cluster is past the floor": {floor: now.Add(hour), peers: []peerClock{peer(serves, hour, hour)}},
		"skip to the floor of a peer":              {serving: true, peers: []peerClock{peer(starts, 0, 0)}, move: hour + overshoot, void: now.Add(hour)},
		"a skip of a peer voids transactions here": {serving: true, peers: []peerClock{peer(clockReport{serving: true, void: now + 1}, hour, 0)}, move: hour, void: now + 1},
	} {
		move, void := alignment{now: now, floor: c.floor, serving: c.serving, peers: c.peers, bound: hlc.DefaultBound, overshoot: overshoot}.decide()
		require.Equal(t, c.move, move, name)
		require.Equal(t, c.void, void, name)
	}
}
