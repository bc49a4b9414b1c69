package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/cluster/internal/loadsplit"
	"github.com/phantomdb/phantomdb/cluster/meta"
)

// SplitRules tell load-based splitting where the layer above permits a shard to start.
type SplitRules interface {
	// Floor replaces each key by the greatest permitted key up to it. Every prefix of a result must be permitted too.
	Floor(ctx context.Context, keys []*string) error
	// Middle returns a permitted key that halves the data of a shard that this node leads, and "" if there is none.
	Middle(ctx context.Context, id meta.ShardID) (string, error)
}

// SplitByLoad makes the cluster split and merge shards by their load, once its format is 3. All nodes must call it with
// the same rules. The load is that of the transactions that are passed to SampleTransaction.
func (n *Node) SplitByLoad(rules SplitRules) { n.splitRules.Store(&rules) }

// reshapeTimeout bounds one split or merge. A merge may have to move replicas first.
const reshapeTimeout = 2 * time.Minute

// A loadSplitter drives a loadsplit.Machine while its node leads the meta group.
type loadSplitter struct {
	n       *Node
	rules   SplitRules
	options loadsplit.Options
	machine *loadsplit.Machine
	round   sampleRound // at the end of the last window

	stored  meta.SplitJournal
	journal *loadsplit.Journal
	logged  uint64 // number of the last decision in stored

	small       loadsplit.SmallShards
	indivisible map[meta.ShardID]int64  // shards that were too large for a merge and had no middle, with their sizes then
	committed   map[meta.ShardID]uint64 // commit indexes at the end of the last window: see omitWritten
	backoffs    map[string]mergeBackoff // by boundary
}

// splitAndMergeByLoad runs a loadSplitter once per load window, as long as this node leads the meta group.
func (n *Node) splitAndMergeByLoad() {
	options := loadsplit.Options{Window: n.o.LoadWindow, Rate: n.o.SplitRate, MergeBytes: n.o.MaxMergeBytes}
	var s *loadSplitter
	for sleep(n.ctx, options.Window); n.ctx.Err() == nil; sleep(n.ctx, options.Window) {
		rules := n.splitRules.Load()
		m, ok := n.metaMachine()
		if rules == nil || !ok || !n.leadsMetaGroup() || m.State().Admits(new(meta.SplitJournal)).Err() != nil {
			s = nil
			continue
		}
		if s == nil {
			s = &loadSplitter{
				n: n, rules: *rules, options: options, machine: loadsplit.New(options),
				indivisible: map[meta.ShardID]int64{}, backoffs: map[string]mergeBackoff{},
			}
		}
		if err := s.runOnce(m.State()); err != nil && n.ctx.Err() == nil {
			n.logger.Info("cluster: automatic split or merge failed; retrying", "err", err)
		}
	}
}

func (n *Node) leadsMetaGroup() bool { return n.host.Leader(metaGroup).Node == n.id.Node }

// runOnce ends a window: it steps the machine, stores its journal, and splits and merges as that says.
func (s *loadSplitter) runOnce(state *meta.State) (err error) {
	if !s.n.monitor.loads.isComplete(state) {
		return nil
	}
	s.stored = state.SplitJournal
	if s.journal, err = loadsplit.ParseJournal(s.stored.Data); err != nil {
		return err
	}
	s.logged = s.journal.LastDecision()
	o, err := s.observe(state)
	if err != nil {
		return err
	}
	s.machine.Step(s.journal, o)
	s.pruneBackoffs(state)
	if err := s.storeJournal(); err != nil {
		return err
	}
	if s.journal.Trial != nil || len(s.journal.Merging) > 0 { // other merges would distort the measurements of a trial
		return s.reshape(state)
	}
	return s.mergeSmall(state, o)
}

// observe returns the shards with their loads. It asks the nodes for samples only if these could change a decision, so an
// idle or even cluster sends no message.
func (s *loadSplitter) observe(state *meta.State) (*loadsplit.Observation, error) {
	o := &loadsplit.Observation{Now: time.Now(), Shards: s.n.monitor.loads.shardLoads(state)}
	nodes := slices.DeleteFunc(state.Nodes(), func(n *meta.Node) bool { return n.Condition != meta.Live || n.Draining })
	capacities := make([]float64, len(nodes))
	for i, node := range nodes {
		capacities[i] = capacityOf(node)
	}
	earlier := s.round
	s.round = sampleRound{}
	if !s.machine.NeedsSamples(s.journal, o.Shards, capacities) {
		return o, nil
	}
	ctx, cancel := context.WithTimeout(s.n.ctx, shardRequestTimeout)
	defer cancel()
	s.round = s.n.requestSamples(ctx, nodes)
	var err error
	if o.Nodes, err = s.round.since(earlier, nodes); err != nil {
		return nil, err
	}
	return o, floorSampledKeys(ctx, s.rules, o.Nodes)
}

// storeJournal stores the journal if it has changed, and logs its new decisions.
func (s *loadSplitter) storeJournal() error {
	next := meta.SplitJournal{Version: s.stored.Version + 1, Data: s.journal.Encode()}
	if next.Data == s.stored.Data {
		return nil
	}
	ctx, cancel := context.WithTimeout(s.n.ctx, shardRequestTimeout)
	defer cancel()
	if _, err := s.n.Propose(ctx, &next); err != nil {
		return err
	}
	for _, d := range s.journal.Decisions {
		if d.Number > s.logged {
			s.n.logger.Info("cluster: load-based splitting: "+d.Text, "decision", string(d.Kind))
		}
	}
	s.stored, s.logged = next, s.journal.LastDecision()
	return nil
}

// reshape makes the splits and merges that the journal asks for.
func (s *loadSplitter) reshape(state *meta.State) error {
	s.n.reshaping.Store(true)
	defer s.n.reshaping.Store(false)
	if t := s.journal.Trial; t != nil {
		// From the right, since a split copies the data above its key.
		for _, key := range slices.Backward(t.Keys) {
			if sh, ok := state.Locate(key); ok && sh.Span.Start != key && s.n.leadsMetaGroup() {
				sometimes("a shard is split by load")
				if err := s.split(key); err != nil {
					return err
				}
			}
		}
	}
	// From the left, since a merge copies the right shard.
	for len(s.journal.Merging) > 0 && !s.isBackingOff(s.journal.Merging[0]) && s.n.leadsMetaGroup() {
		if err := s.mergeAt(s.journal.Merging[0]); err != nil {
			return err
		}
	}
	return nil
}

func (s *loadSplitter) split(key string) error {
	ctx, cancel := context.WithTimeout(s.n.ctx, reshapeTimeout)
	defer cancel()
	_, err := s.n.split(ctx, key, "load")
	return err
}

// mergeAt removes the first boundary of the journal's Merging. If the shard to its right is too large for one merge, it
// halves that shard instead, and adds the new boundary to Merging.
func (s *loadSplitter) mergeAt(key string) error {
	ctx, cancel := context.WithTimeout(s.n.ctx, reshapeTimeout)
	defer cancel()
	var large *TooLargeError
	if err := s.tryMerge(ctx, key, "load"); !errors.As(err, &large) {
		if err != nil {
			return err
		}
		s.journal.Merging = s.journal.Merging[1:]
		return s.storeJournal()
	}
	reply, err := s.n.requestLeader(ctx, shardRequest{Shard: large.Shard, FindMiddle: true})
	if err != nil {
		return fmt.Errorf("cluster: divide shard %d for a merge: %w", large.Shard, err)
	}
	if len(reply.Middle) == 0 {
		s.journal.AbandonMerge(time.Now(), key, large)
		return s.storeJournal()
	}
	s.journal.Subdivide(string(reply.Middle))
	if err := s.storeJournal(); err != nil {
		return err
	}
	return s.split(string(reply.Middle))
}

// findMiddle returns the key that halves a shard that this node leads, and nil if there is none.
func (n *Node) findMiddle(ctx context.Context, id meta.ShardID) ([]byte, error) {
	rules := n.splitRules.Load()
	// A store may only know the size of what it has flushed.
	if rules == nil || n.flushReplica(ctx, id).Status == nil {
		return nil, fmt.Errorf("node %d cannot measure shard %d now", n.id.Node, id)
	}
	key, err := (*rules).Middle(ctx, id)
	return []byte(key), err
}

// splitDecisions returns the latest decisions of load-based splitting for operators, the newest first.
func splitDecisions(state *meta.State) (list []string) {
	j, err := loadsplit.ParseJournal(state.SplitJournal.Data)
	if err != nil {
		return []string{err.Error()}
	}
	for _, d := range slices.Backward(j.Decisions) {
		list = append(list, d.At.Format("2006-01-02 15:04:05 UTC: ")+d.Text)
	}
	return list
}
