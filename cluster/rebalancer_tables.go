package cluster

import (
	"maps"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/cluster/placement"
)

// tableRules are the SplitRules of a layer whose keys form tables. The cluster then spreads each table evenly.
type tableRules interface {
	// TablesOf returns placement.Shard.Tables for the shard with a span.
	TablesOf(span meta.Span) [2]uint64
	// ShardBytes returns the size limit of shards, 0 while it is unknown.
	ShardBytes() int64
}

const (
	// splitPause is how long a table must be without a split before its shards move. A move would delay the next split of a series.
	splitPause = 150 * time.Millisecond
	// maxSplitDelay replaces it while a shard is well above the size limit, which may also be one that cannot be split.
	maxSplitDelay = 5 * time.Second
	// maxOutgrownTime bounds all these delays together: the splits may lag for as long as a bulk load lasts.
	maxOutgrownTime = time.Minute
	// maxNewTime bounds how long a table stays new after its last split or copied replica, if its leaders do not come to rest.
	maxNewTime = 10 * time.Second
)

// A tableWatch finds the tables that are new: their number of shards has changed, and they have not come to rest since. The other tables
// are spread only once per load window, because a node may have given up its leaders for a reason, as before a restart.
type tableWatch struct {
	tables    map[uint64]watchedTable // nil before the first plan
	isPausing bool                    // a table waits for the end of its splitPause
}

type watchedTable struct {
	shards            int
	splitAt, newUntil time.Time
	outgrownAt        time.Time // the last moment without a shard well above the size limit
}

// addTables adds the tables with several shards to the input of a plan, which must have all shards of the state.
func (w *tableWatch) addTables(n *Node, state *meta.State, p *placement.State) {
	installed := n.splitRules.Load()
	if installed == nil {
		return
	}
	rules, ok := (*installed).(tableRules)
	if !ok {
		return
	}
	shards, splitting, outgrown := map[uint64]int{}, map[uint64]bool{}, map[uint64]bool{}
	limit := float64(rules.ShardBytes())
	for i := range p.Shards {
		sh, _ := state.Shard(meta.ShardID(p.Shards[i].ID))
		if sh.ID == meta.MetaShard {
			continue
		}
		p.Shards[i].Tables = rules.TablesOf(sh.Span)
		// The splits lag behind the writes. A shard that moved now would be copied again, part by part.
		isOutgrown := limit > 0 && n.monitor.loads.bytesOf(sh.ID, p.Shards[i].Replicas) > limit*5/4 // reports can be 15 % too high
		for _, id := range p.Shards[i].Tables {
			shards[id]++
			outgrown[id] = outgrown[id] || isOutgrown
			splitting[id] = splitting[id] || !mayMove(state, sh)
		}
	}
	maps.DeleteFunc(shards, func(id uint64, count int) bool { return id == 0 || count < 2 })
	for i := range p.Shards {
		for j, id := range p.Shards[i].Tables {
			if shards[id] == 0 {
				p.Shards[i].Tables[j] = 0
			}
		}
	}
	now, before := time.Now(), w.tables
	w.tables, w.isPausing = make(map[uint64]watchedTable, len(shards)), false
	for id, count := range shards {
		t := before[id]
		if t.shards != count && before != nil {
			t.splitAt, t.newUntil = now, now.Add(maxNewTime)
		}
		if !outgrown[id] || t.shards == 0 {
			t.outgrownAt = now
		}
		t.shards = count
		w.tables[id] = t
		isPausing := now.Sub(t.splitAt) < splitPause
		w.isPausing = w.isPausing || isPausing
		if isPausing || splitting[id] || (outgrown[id] && now.Sub(t.splitAt) < maxSplitDelay && now.Sub(t.outgrownAt) < maxOutgrownTime) {
			p.SplittingTables = append(p.SplittingTables, id)
		}
		if now.Before(t.newUntil) {
			p.NewTables = append(p.NewTables, id)
		}
	}
}

// recordPlan keeps the tables new whose replicas are being spread. If the plan has found nothing to do, no table is new any more.
func (w *tableWatch) recordPlan(p *placement.State, moves []placement.Move) {
	spreading := map[placement.ShardID]bool{}
	for _, m := range slices.Concat(p.Pending, moves) {
		spreading[m.Shard] = m.Why == placement.SpreadReplicas
	}
	isAtRest := len(spreading)+len(p.SplittingTables) == 0
	for i := range p.Shards {
		sh := &p.Shards[i]
		isAtRest = isAtRest && (sh.Leader != 0 || sh.Anchored)
		for _, id := range sh.Tables {
			if id != 0 && spreading[sh.ID] {
				w.setNewUntil(id, time.Now().Add(maxNewTime))
			}
		}
	}
	if isAtRest {
		for _, id := range p.NewTables {
			w.setNewUntil(id, time.Time{})
		}
	}
}

func (w *tableWatch) setNewUntil(id uint64, until time.Time) {
	t := w.tables[id]
	t.newUntil = until
	w.tables[id] = t
}

// mayMove reports whether a shard has had a leader, and is not being split or merged.
func mayMove(state *meta.State, sh *meta.Shard) bool {
	return sh.Version != 0 && !changesSpan(state, sh)
}
