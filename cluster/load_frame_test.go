package cluster

import (
	"maps"
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness"
)

// A gauge is within 5 % of the original value, for all realistic loads.
func TestGauge(t *testing.T) {
	require.Zero(t, gaugeOf(0))
	require.Zero(t, gaugeOf(0).value())
	require.Zero(t, gaugeOf(math.NaN()))
	require.Equal(t, 1.0, gaugeOf(1).value())
	for v := 1.0; v < 1e15; v *= 1.7 {
		require.InEpsilon(t, v, gaugeOf(v).value(), 0.05)
	}
	require.LessOrEqual(t, gaugeOf(math.Inf(1)), gauge(1000))
}

// Whatever frames and replies are lost, the receiver has the sender's loads after each confirmed
// frame. A receiver that lost its table gets all loads.
func TestLoadFrames(t *testing.T) {
	seed := harness.Seed()
	t.Logf("seed %d (PHANTOM_SEED)", seed)
	r := rand.New(rand.NewPCG(seed, 1))
	m := &loadMeter{}
	table := &loadTable{}
	now := map[meta.ShardID]shardLoad{}
	loads := func() map[meta.ShardID]shardLoad { return now }
	sent, bytes := 0, 0
	for round := range 2000 {
		for range r.IntN(3) {
			id := meta.ShardID(1 + r.IntN(50))
			if r.IntN(4) == 0 {
				delete(now, id)
			} else {
				now[id] = shardLoad{leads: r.IntN(2) == 0, ops: gauge(r.IntN(200)), cpu: gauge(r.IntN(200)), bytes: gauge(r.IntN(200)), client: consensus.NodeID(r.IntN(3))}
			}
		}
		m.changed = true
		f := m.nextFrameOf(9, loads)
		if f == nil {
			continue
		}
		require.Nil(t, m.nextFrameOf(9, loads), "a frame is in flight")
		if r.IntN(10) == 0 {
			m.frameAnswered(9, f, frameUnknown) // the frame was lost
			continue
		}
		b := f.append(nil)
		got, err := decodeLoadFrame(b)
		require.NoError(t, err)
		sent, bytes = sent+1, bytes+len(b)
		if r.IntN(50) == 0 {
			table.reset()
		}
		verdict := table.apply(5, 1, got)
		if r.IntN(10) == 0 {
			verdict = frameUnknown // the reply was lost
		}
		m.frameAnswered(9, f, verdict)
		if verdict != frameApplied {
			continue
		}
		require.Len(t, table.nodes[5].shards, len(now), "round %d", round)
		for id, l := range now {
			require.True(t, l.almostEquals(table.nodes[5].shards[id]), "shard %d in round %d", id, round)
		}
	}
	require.Less(t, bytes/sent, 150, "a frame only has the changes")
	require.Equal(t, byte(frameGap), table.apply(5, 2, &loadFrame{from: 3, number: 4}), "a frame of another epoch")

	m.changed = true
	require.NotNil(t, m.nextFrameOf(8, loads), "another leader has no loads yet")
	require.Zero(t, m.confirmed)
	// Small changes are not sent.
	m.frameAnswered(8, &loadFrame{number: 1, result: maps.Clone(now)}, frameApplied)
	for id, l := range now {
		if l.cpu > 0 { // 0 and 1 are distinct
			l.cpu++
		}
		now[id] = l
	}
	m.changed = true
	require.Nil(t, m.nextFrameOf(8, loads))
}

func TestMalformedLoadFrames(t *testing.T) {
	f := &loadFrame{from: 1, number: 2, changed: map[meta.ShardID]shardLoad{7: {leads: true, ops: 3}}, removed: []meta.ShardID{4}}
	whole := heartbeat{epoch: 3, lag: time.Second, loads: f}.encode()
	beat, err := decodeHeartbeat(whole)
	require.NoError(t, err)
	require.Equal(t, f, beat.loads)
	for i := 4; i < len(whole); i++ {
		if beat, err := decodeHeartbeat(whole[:i]); err == nil {
			require.Nil(t, beat.loads, "cut at %d", i)
		}
	}
	pausing := heartbeat{epoch: 3, pause: time.Second, latePeers: []consensus.NodeID{7, 300}}
	decoded, err := decodeHeartbeat(pausing.encode())
	require.NoError(t, err)
	require.Equal(t, pausing, decoded)
	_, err = decodeHeartbeat(append(whole, 0))
	require.Error(t, err)
	f.number = 1
	_, err = decodeLoadFrame(f.append(nil))
	require.Error(t, err, "the frame does not advance")
}
