package meta_test

import (
	"math/rand/v2"
	"sort"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/kv"
	"github.com/phantomdb/phantomdb/harness"
)

// For random commands in random batches, the invariants hold, and ids, epochs, versions and generations never
// decrease. A follower, a State decoded from the stored records and a second machine reach the same state.
func TestRandomCommands(t *testing.T) {
	seed := harness.Seed()
	t.Logf("seed %d (PHANTOM_SEED)", seed)
	raised := 0
	rounds := uint64(8)
	if harness.CurrentMode() == harness.ModeStandard {
		rounds = 20
	}
	for round := range rounds {
		r := rand.New(rand.NewPCG(seed, round))
		m, second := newTestMachine(t), newTestMachine(t)
		m.apply(&meta.Init{Cluster: 7, Format: 1, Request: 1, Profile: profileFormat1})
		second.apply(&meta.Init{Cluster: 7, Format: 1, Request: 1, Profile: profileFormat1})
		worked := 0
		for range 400 {
			batch := make([]meta.Command, r.IntN(4))
			for i := range batch {
				batch[i] = randomCommand(r, m.machine.State())
			}
			before := m.machine.State()
			for _, a := range m.apply(batch...) {
				if a.Err() == nil {
					worked++
				}
			}
			second.apply(batch...)
			requireMonotonic(t, before, m.machine.State())
		}
		require.Greater(t, worked, 100, "too few commands were accepted")
		raised += int(m.machine.State().Format - meta.FirstFormat)
		require.Equal(t, m.storedPairs(), second.storedPairs())
		late, err := new(meta.State).Follow(m.machine.Since(0))
		require.NoError(t, err)
		require.Equal(t, m.machine.State().String(), late.String())
		require.Equal(t, m.machine.State().Index, late.Index)
	}
	require.NotZero(t, raised)
}

var profileFormat1 = meta.Profile{Formats: meta.Range{Min: 1, Max: 1}}

// randomCommand returns a random command whose arguments often match the state.
func randomCommand(r *rand.Rand, s *meta.State) meta.Command {
	node := consensus.NodeID(1 + r.IntN(12))
	shard := meta.ShardID(1 + r.IntN(8))
	var epoch, turns, told uint64
	if n, ok := s.Node(node); ok {
		epoch, turns, told = n.Epoch, n.Turns, n.Told
	}
	var members []meta.Member
	var version uint64
	if sh, ok := s.Shard(shard); ok {
		members, version = append(members, sh.Members...), sh.Version
		if m, ok := s.Move(shard); ok && m.Replica != 0 {
			members = append(members, meta.Member{Member: consensus.Member{Replica: m.Replica, Node: m.To}, Learner: r.IntN(2) == 0})
		}
		r.Shuffle(len(members), func(i, j int) { members[i], members[j] = members[j], members[i] })
		members = members[:max(1, len(members)-r.IntN(2))]
	}
	letter := func() string { return string(rune('a' + r.IntN(16))) }
	span := meta.Span{Start: letter(), End: letter()}
	if r.IntN(4) == 0 {
		span.End = ""
	}
	profile := meta.Profile{Formats: meta.Range{Min: 1, Max: uint64(2 + r.IntN(8)/7)}}
	switch r.IntN(13) {
	case 0:
		named := consensus.NodeID(max(0, r.IntN(26)-13)) // by its certificate, 0 without one
		return &meta.Join{Request: uint64(1 + r.IntN(20)), Node: named, Profile: profile}
	case 1, 2:
		return &meta.Start{Node: node, Epoch: epoch + uint64(r.IntN(3)), Nonce: uint64(r.IntN(2)), Address: letter(), Profile: profile}
	case 3, 4:
		return &meta.Declare{Node: node, Epoch: epoch - uint64(r.IntN(2)), Condition: meta.Condition(r.IntN(4)), Turn: told - uint64(r.IntN(3)/2)}
	case 5:
		return &meta.Drain{Node: node, Off: r.IntN(3) > 0, Turn: turns - uint64(r.IntN(2))}
	case 6:
		return &meta.Remove{Node: node}
	case 7:
		nodes := []consensus.NodeID{node, node%12 + 1, (node+1)%12 + 1}
		return &meta.Create{Request: uint64(1 + r.IntN(30)), Span: span, Want: 3, Nodes: nodes[:1+r.IntN(3)]}
	case 8, 9:
		if sh, ok := s.Shard(shard); ok && r.IntN(2) == 0 {
			span = sh.Span
			if m, ok := s.Move(shard); ok && m.Kind == meta.MoveSplit {
				span.End = m.Key
			} else if ok && m.Kind == meta.MoveMerge {
				right, _ := s.Shard(m.Other)
				span.End = right.Span.End
			}
			return &meta.Report{Shard: shard, Version: version, Generation: sh.Generation + 1, Span: span, Members: sh.Members}
		}
		version = []uint64{version + 1, version - min(version, 1)}[r.IntN(2)]
		return &meta.Report{Shard: shard, Version: version, Generation: uint64(r.IntN(3)), Span: span, Members: members}
	case 10:
		from := consensus.NodeID(r.IntN(13))
		switch kind := meta.MoveKind(1 + r.IntN(5)); kind {
		case meta.MoveSplit:
			return &meta.Begin{Shard: shard, Kind: kind, Key: letter(), Why: "because"}
		case meta.MoveMerge:
			return &meta.Begin{Shard: shard, Kind: kind, Other: meta.ShardID(1 + r.IntN(8)), Why: "because"}
		default:
			return &meta.Begin{Shard: shard, Kind: kind, From: from, To: node, Why: "because"}
		}
	case 11:
		return &meta.Raise{Format: uint64(1 + r.IntN(3))}
	default:
		var id uint64
		if m, ok := s.Move(shard); ok {
			id = m.ID
		}
		return &meta.End{Shard: shard, Move: id}
	}
}

// requireMonotonic checks that nothing decreases from one state to the next.
func requireMonotonic(t *testing.T, before, after *meta.State) {
	t.Helper()
	require.GreaterOrEqual(t, after.Format, before.Format)
	if after.Format > before.Format {
		for _, n := range after.Nodes() {
			for _, sh := range after.Shards() {
				if _, on := sh.On(n.ID); on {
					require.True(t, n.Formats.Contains(after.Format), "node %d holds shard %d and does not know format %d", n.ID, sh.ID, after.Format)
				}
			}
		}
	}
	removed := before.RemovedCount()
	for _, n := range before.Nodes() {
		if now, ok := after.Node(n.ID); ok {
			require.GreaterOrEqual(t, now.Epoch, n.Epoch)
			require.Equal(t, n.Request, now.Request, "node %d is another one", n.ID)
			if n.Condition == meta.Dead && now.Epoch == n.Epoch {
				require.Equal(t, meta.Dead, now.Condition)
			}
		} else {
			require.True(t, after.Removed(n.ID))
			removed++
		}
	}
	if before.Format > 1 {
		require.Equal(t, removed, after.RemovedCount())
	} else { // a join can skip ids, which then count as removed
		require.LessOrEqual(t, removed, after.RemovedCount())
	}
	for _, sh := range before.Shards() {
		now, ok := after.Shard(sh.ID)
		if !ok {
			require.NotZero(t, sh.Into, "shard %d is gone", sh.ID)
			continue
		}
		require.GreaterOrEqual(t, now.Version, sh.Version)
		require.GreaterOrEqual(t, now.Generation, sh.Generation)
		require.GreaterOrEqual(t, now.Replicas, sh.Replicas)
		if now.Version == sh.Version {
			require.Equal(t, sh.Members, now.Members)
		}
	}
	for _, n := range after.Nodes() {
		if _, ok := before.Node(n.ID); !ok {
			require.False(t, before.Removed(n.ID), "id %d was used before", n.ID)
		}
	}
}

// A follower that is further behind than the change log reaches gets the whole state.
func TestFollowerBehindChangeLog(t *testing.T) {
	m := newTestMachine(t)
	m.apply(&meta.Init{Cluster: 7, Format: 1, Request: 1, Profile: profileFormat1})
	away := m.machine.State()
	for epoch := range uint64(30000) {
		m.index++
		start := meta.Encode(nil, &meta.Start{Node: 1, Epoch: epoch + 1, Address: "a:1", Profile: profileFormat1})
		require.NoError(t, m.machine.Apply(&consensus.Batch{Index: m.index, Term: 1, Commands: [][]byte{start}}, make([]consensus.Result, 1)))
	}
	d := m.machine.Since(away.Index)
	require.True(t, d.Whole)
	now, err := away.Follow(d)
	require.NoError(t, err)
	require.Equal(t, m.machine.State().String(), now.String())
	d = m.machine.Since(m.index - 1)
	require.False(t, d.Whole)
	_, err = away.Follow(d)
	require.ErrorContains(t, err, "expected 1")
}

// At the oldest index of the change log, a follower misses no change. One index earlier it gets the whole
// state.
func TestFollowerAtEndOfChangeLog(t *testing.T) {
	m := newTestMachine(t)
	m.apply(&meta.Init{Cluster: 7, Format: 1, Request: 1, Profile: profileFormat1})
	wide := profileFormat1
	for range meta.MaxLocality {
		wide.Locality = append(wide.Locality, strings.Repeat("x", meta.MaxLocalityBytes))
	}
	states := []*meta.State{m.machine.State()}
	for i := range uint64(2000) { // distinct records, more than the change log holds
		m.index++
		join := meta.Encode(nil, &meta.Join{Request: 2 + i, Profile: wide})
		require.NoError(t, m.machine.Apply(&consensus.Batch{Index: m.index, Term: 1, Commands: [][]byte{join}}, make([]consensus.Result, 1)))
		states = append(states, m.machine.State())
	}
	oldest := sort.Search(len(states), func(i int) bool {
		d := m.machine.Since(states[i].Index)
		return !d.Whole
	})
	require.Greater(t, oldest, 1)
	for _, s := range states[oldest-2 : oldest+2] {
		next, err := s.Follow(m.machine.Since(s.Index))
		require.NoError(t, err)
		require.Equal(t, len(m.machine.State().Nodes()), len(next.Nodes()), "from index %d", s.Index)
	}
}

// A snapshot with a record of a later version is refused and leaves the machine unchanged.
func TestLaterRecordVersion(t *testing.T) {
	plain, err := kv.New(kv.Options{})
	require.NoError(t, err)
	_, err = plain.Open()
	require.NoError(t, err)
	record := kv.EncodePut(nil, append([]byte("n"), 0, 0, 0, 0, 0, 0, 0, 1), []byte{9, 1})
	require.NoError(t, plain.Apply(&consensus.Batch{Index: 5, Term: 1, Commands: [][]byte{record}}, make([]consensus.Result, 1)))
	m := newTestMachine(t)
	m.apply(&meta.Init{Cluster: 7, Format: 1, Request: 1, Profile: profileFormat1})
	before := m.storedPairs()
	err = installSnapshot(t, plain, m.machine)
	require.ErrorContains(t, err, "version [9], expected 1")
	require.Equal(t, before, m.storedPairs())
}

// Malformed commands are refused, and decoded ones encode to the same command.
func FuzzDecode(f *testing.F) {
	for _, c := range []meta.Command{
		&meta.Init{Cluster: 7, Format: 1, Request: 1, Profile: profileFormat1},
		&meta.Join{Request: 9, Profile: meta.Profile{Locality: []string{"a", "b"}}},
		&meta.Create{Request: 9, Want: 3, Span: meta.Span{Start: "a"}, Nodes: []consensus.NodeID{1, 2}, Require: []string{"a"}},
		&meta.Report{Shard: 2, Members: []meta.Member{{Learner: true}}},
		&meta.Begin{Shard: 2, Kind: meta.MoveSwap, From: 1, To: 2, Why: "x"},
	} {
		f.Add(meta.Encode(nil, c))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		c, err := meta.Decode(b)
		if err != nil {
			return
		}
		again, err := meta.Decode(meta.Encode(nil, c))
		require.NoError(t, err)
		require.Equal(t, c, again)
		m := newTestMachine(t)
		m.apply(&meta.Init{Cluster: 7, Format: 1, Request: 1, Profile: profileFormat1})
		m.apply(c)
	})
}

// Malformed deltas are refused, and the others lead to a state or an error.
func FuzzDelta(f *testing.F) {
	m := newTestMachine(f)
	m.apply(&meta.Init{Cluster: 7, Format: 1, Request: 1, Profile: profileFormat1})
	whole := m.machine.Since(0)
	f.Add(whole.Append(nil))
	m.apply(&meta.Remove{Node: 1}, &meta.Join{Request: 4, Profile: profileFormat1})
	part := m.machine.Since(1)
	f.Add(part.Append(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		d, err := meta.ParseDelta(b)
		if err != nil {
			return
		}
		again, err := meta.ParseDelta(d.Append(nil))
		require.NoError(t, err)
		require.Equal(t, d, again)
		if s, err := new(meta.State).Follow(d); err == nil {
			_ = s.Check()
		}
	})
}
