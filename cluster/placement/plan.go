package placement

// A Result is a plan: at most one move per shard, the most urgent first. Further moves may be
// necessary once these are done.
type Result struct {
	Moves []Move
	// Short are the shards that lack a replica for which there is no node, or none below its limit.
	Short []ShardID
	// Before and After are the Evenness without and with the moves.
	Before, After Evenness
}

// Plan returns the moves that a cluster needs. It returns an error if the state or the options are
// invalid.
func Plan(s State, o Options) (Result, error) {
	if err := o.validate(); err != nil {
		return Result{}, err
	}
	l, err := newLayout(s, o)
	if err != nil {
		return Result{}, err
	}
	l.linkPeers(defaultReplicas)
	l.findTables(s.NewTables)
	p := planner{layout: l}
	p.Before = l.evenness()
	p.repair()
	p.improveDiversity()
	p.spreadTables(s)
	p.balance(p.dimensionsToBalance(s))
	if !o.OnlyReplicas {
		p.followWorkload()
		p.regroup()
	}
	l.computeShares() // repair may have changed the number of replicas
	p.After = l.evenness()
	return p.Result, nil
}

// A planner applies moves to a layout and records them.
type planner struct {
	*layout
	Result
	// isSpreading says that the replicas of a table have yet to reach their nodes. Until then the nodes' loads justify no other copy.
	isSpreading bool
}

// isFull reports whether the plan has reached Options.MaxMoves.
func (p *planner) isFull() bool { return len(p.Moves) >= p.options.MaxMoves }

// addMove applies a move to the layout and adds it to the plan. shard, from and to are indexes in the layout; a
// negative from or to means no node.
func (p *planner) addMove(kind Kind, shard, from, to int, why string) {
	m := Move{Kind: kind, Shard: p.shards[shard].ID, Why: why}
	if from >= 0 {
		m.From = p.nodes[from].ID
	}
	if to >= 0 {
		m.To = p.nodes[to].ID
	}
	p.apply(kind, shard, from, to)
	p.Moves = append(p.Moves, m)
}
