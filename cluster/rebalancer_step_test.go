package cluster

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
)

// parseMembers parses replicas on nodes, like "1@1 2@2".
func parseMembers(t *testing.T, text string) (list []consensus.Member) {
	for _, word := range strings.Fields(text) {
		var m consensus.Member
		_, err := fmt.Sscanf(word, "%d@%d", &m.Replica, &m.Node)
		require.NoError(t, err)
		list = append(list, m)
	}
	return list
}

var stepNames = map[consensus.ChangeKind]string{
	consensus.AddLearner: "learner", consensus.Promote: "promote", consensus.Demote: "demote", consensus.Remove: "remove",
}

func (step moveStep) String() string {
	if step.done {
		return "done"
	}
	if len(step.request.Steps) == 0 {
		return "wait: " + step.why
	}
	var words []string
	for _, c := range step.request.Steps {
		words = append(words, fmt.Sprint(stepNames[c.Kind], " ", c.Member.Replica))
	}
	return strings.Join(words, ", ")
}

// The next step of a move depends on the shard's members only, not on earlier steps.
func TestNextReplicaStep(t *testing.T) {
	swap := meta.Move{Shard: 2, Kind: meta.MoveSwap, From: 3, To: 4, Replica: 9}
	add := meta.Move{Shard: 2, Kind: meta.MoveAdd, To: 4, Replica: 9}
	drop := meta.Move{Shard: 2, Kind: meta.MoveRemove, From: 3}
	for name, c := range map[string]struct {
		move             meta.Move
		voters, learners string
		match, seen      uint64 // of the learner; committedBefore
		dead             []consensus.NodeID
		joint, givenUp   bool
		highest          consensus.ReplicaID
		attainable       int
		lost             string
		want             string
	}{
		"swap begins":                    {move: swap, voters: "1@1 2@2 3@3", want: "learner 9"},
		"learner is behind":              {move: swap, voters: "1@1 2@2 3@3", learners: "9@4", match: 5, seen: 6, want: "wait: the new replica catches up"},
		"first check":                    {move: swap, voters: "1@1 2@2 3@3", learners: "9@4", match: 5, want: "wait: the new replica catches up"},
		"learner has caught up":          {move: swap, voters: "1@1 2@2 3@3", learners: "9@4", match: 6, seen: 6, want: "promote 9, demote 3"},
		"joint change under way":         {move: swap, voters: "1@1 2@2 9@4", learners: "3@3", joint: true, want: "wait: joint configuration"},
		"old replica is demoted":         {move: swap, voters: "1@1 2@2 9@4", learners: "3@3", want: "remove 3"},
		"old replica is removed":         {move: swap, voters: "1@1 2@2 9@4", want: "done"},
		"single leader keeps its vote":   {move: swap, voters: "3@3", learners: "9@4", match: 6, seen: 6, want: "promote 9"},
		"single leader is demoted next":  {move: swap, voters: "3@3 9@4", want: "demote 3"},
		"old replica is dead":            {move: swap, voters: "1@1 2@2 3@3", learners: "9@4", match: 6, seen: 6, dead: []consensus.NodeID{3}, want: "promote 9, demote 3"},
		"another replica is dead":        {move: swap, voters: "1@1 2@2 3@3", learners: "9@4", match: 6, seen: 6, dead: []consensus.NodeID{1}, want: "promote 9, demote 3"},
		"too few live voters":            {move: swap, voters: "1@1 2@2 3@3", learners: "9@4", match: 6, seen: 6, dead: []consensus.NodeID{1, 2}, want: "wait: a quorum of the new voters is live"},
		"new replica is dead":            {move: swap, voters: "1@1 2@2 3@3", learners: "9@4", match: 6, seen: 6, dead: []consensus.NodeID{4}, want: "wait: the new replica catches up"},
		"abandoned at once":              {move: swap, voters: "1@1 2@2 3@3", givenUp: true, want: "done"},
		"abandoned before":               {move: swap, voters: "1@1 2@2 3@3", highest: 9, want: "done"},
		"other replicas came since":      {move: swap, voters: "1@1 2@2 3@3", highest: 8, want: "learner 9"},
		"abandoned with a learner":       {move: swap, voters: "1@1 2@2 3@3", learners: "9@4", match: 6, seen: 6, givenUp: true, want: "remove 9"},
		"learner of an earlier move":     {move: swap, voters: "1@1 2@2 3@3", learners: "8@4", seen: 6, want: "remove 8"},
		"learner of a later move":        {move: swap, voters: "1@1 2@2 3@3", learners: "10@4", seen: 6, want: "wait: the new replica catches up"},
		"abandoned too late":             {move: swap, voters: "1@1 2@2 9@4", learners: "3@3", givenUp: true, want: "remove 3"},
		"addition":                       {move: add, voters: "1@1 2@2", learners: "9@4", match: 6, seen: 6, want: "promote 9"},
		"added":                          {move: add, voters: "1@1 2@2 9@4", want: "done"},
		"second of three":                {move: add, voters: "1@1", learners: "9@4", match: 6, seen: 6, attainable: 3, want: "done"},
		"second of two":                  {move: add, voters: "1@1", learners: "9@4", match: 6, seen: 6, attainable: 2, want: "promote 9"},
		"third of three":                 {move: add, voters: "1@1", learners: "2@2 9@4", match: 6, seen: 6, attainable: 3, want: "promote 2, promote 9"},
		"third, without the second":      {move: add, voters: "1@1", learners: "2@2 9@4", match: 6, seen: 6, attainable: 3, dead: []consensus.NodeID{2}, want: "done"},
		"fourth of five":                 {move: add, voters: "1@1 2@2 3@3", learners: "9@4", match: 6, seen: 6, attainable: 5, want: "done"},
		"learner is replaced":            {move: swap, voters: "1@1", learners: "3@3 9@4", match: 6, seen: 6, attainable: 3, want: "remove 3"},
		"removal":                        {move: drop, voters: "1@1 2@2 3@3 5@5", want: "demote 3"},
		"removal without a quorum":       {move: drop, voters: "1@1 2@2 3@3", dead: []consensus.NodeID{1}, want: "wait: a quorum of the new voters is live"},
		"removal waits for a lost voter": {move: drop, voters: "1@1 2@2 3@3", dead: []consensus.NodeID{1}, lost: "1@1", want: "done"},
		"removed":                        {move: drop, voters: "1@1 2@2 5@5", want: "done"},
	} {
		t.Run(name, func(t *testing.T) {
			at := replicaMoveState{
				status: consensus.Status{
					Voters: parseMembers(t, c.voters), Learners: parseMembers(t, c.learners), Joint: c.joint, Highest: c.highest,
					Match: map[consensus.ReplicaID]uint64{2: c.match, 3: c.match, 9: c.match},
				},
				committedBefore: c.seen, abandoned: c.givenUp, attainable: c.attainable, lost: parseMembers(t, c.lost),
				isLive: func(m consensus.Member) bool { return !slices.Contains(c.dead, m.Node) },
			}
			require.Equal(t, c.want, nextReplicaStep(&c.move, at).String())
		})
	}
}
