package meta_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/kv"
)

// stateAfter returns the state of a cluster of two nodes after some commands, which must succeed.
func stateAfter(t *testing.T, more ...meta.Command) *meta.State {
	profile := meta.Profile{Formats: meta.Range{Min: 1, Max: 1}}
	commands := []meta.Command{&meta.Init{Cluster: 7, Format: 1, Request: 1, Profile: profile}}
	for id := consensus.NodeID(1); id <= 2; id++ {
		commands = append(commands,
			&meta.Join{Request: uint64(id), Profile: profile}, &meta.Start{Node: id, Epoch: 1, Address: fmt.Sprint("node", id), Profile: profile})
	}
	m, err := meta.New(kv.Options{})
	require.NoError(t, err)
	_, err = m.Open()
	require.NoError(t, err)
	defer func() { require.NoError(t, m.Close()) }()
	for i, c := range append(commands, more...) {
		before := m.State().Changed
		b := &consensus.Batch{Index: uint64(i + 1), Term: 1, Commands: [][]byte{meta.Encode(nil, c)}}
		require.NoError(t, m.Apply(b, make([]consensus.Result, 1)))
		if i >= len(commands) {
			require.Greater(t, m.State().Changed, before, "%+v has no effect", c)
		}
	}
	return m.State()
}

func TestPlacedAlikeIgnoresOtherSpans(t *testing.T) {
	const own, other = meta.MetaShard + 1, meta.MetaShard + 2
	table := meta.Span{Start: "a", End: "c"}
	spans := map[meta.ShardID]meta.Span{own: {Start: "a", End: "b"}, other: {Start: "c", End: "d"}}
	create := func(request uint64, span meta.Span) meta.Command {
		return &meta.Create{Request: request, Span: span, Want: 1, Nodes: []consensus.NodeID{1}}
	}
	report := func(id meta.ShardID, version uint64) meta.Command {
		return &meta.Report{Shard: id, Version: version, Span: spans[id], Members: []meta.Member{{Replica: 1, Node: 1}}}
	}
	move := func(id meta.ShardID) meta.Command {
		return &meta.Begin{Shard: id, Kind: meta.MoveSwap, From: 1, To: 2}
	}
	setup := []meta.Command{create(1, spans[own]), create(2, spans[other]), report(own, 1), report(other, 1)}
	for name, c := range map[string]struct {
		change  meta.Command
		isAlike bool
	}{
		"own shard moves":             {move(own), false},
		"own shard has new members":   {report(own, 2), false},
		"table gets a shard":          {create(3, meta.Span{Start: "b", End: "c"}), false},
		"other shard moves":           {move(other), true},
		"other shard has new members": {report(other, 2), true},
		"node joins":                  {&meta.Join{Request: 3, Profile: meta.Profile{Formats: meta.Range{Min: 1, Max: 1}}}, true},
	} {
		t.Run(name, func(t *testing.T) {
			before, after := stateAfter(t, setup...), stateAfter(t, append(slices.Clip(setup), c.change)...)
			require.Equal(t, c.isAlike, before.IsPlacedAlike(after, table))
			require.Equal(t, c.isAlike, after.IsPlacedAlike(before, table))
			require.True(t, after.IsPlacedAlike(after, table))
		})
	}
}
