package scenario

import (
	"cmp"
	"math/rand/v2"
	"slices"

	"github.com/phantomdb/phantomdb/cluster/meta"
)

const (
	lengthMilliseconds = 6000
	clientsPerWorkload = 3
)

// Draw returns the scenario of a seed. points are the names of all points in the code. Each scenario has only some
// workloads, points and kinds of faults: with all of them, the frequent ones would keep the others from having an effect (swarm
// testing; Groce et al., 2012).
func Draw(seed uint64, points []string) Scenario {
	r := rand.New(rand.NewPCG(seed, 0))
	s := Scenario{
		Seed: seed, YieldEvery: oneOf[uint64](r, 0, 10, 100),
		Nodes: oneOf(r, 3, 3, 3, 4, 5), Format: oneOf[uint64](r, 0, 0, 0, 0, 0, meta.MinFormat, meta.MinFormat, meta.MinFormat), Strict: r.IntN(4) == 0,
		LinkDelay: milliseconds(oneOf(r, 1, 1, 10, 20)) / 10, SyncDelay: milliseconds(oneOf(r, 1, 10, 50)) / 10, AdvisoryLease: milliseconds(oneOf(r, 1000, 1000, 5000)),
		Lease: milliseconds(oneOf(r, 200, 400, 800)), DeadAfter: milliseconds(oneOf(r, 1000, 300_000)), Retention: milliseconds(oneOf(r, 2000, 300_000)),
		SegmentBytes: oneOf[int64](r, 16<<10, 32<<10), LogTailBytes: oneOf[int64](r, 4<<10, 16<<20), RowCacheBytes: oneOf[int64](r, -1, 2<<10, 0),
		Length: milliseconds(lengthMilliseconds), Think: milliseconds(oneOf(r, 50, 100, 200)),
	}
	for _, w := range someOf(r, Workloads, 2) {
		s.addClients(r, w)
	}
	if r.IntN(6) == 0 {
		s.addSlowFollower(r)
		return s
	}
	kinds := someOf(r, planned, len(planned))
	onlyPlanned := r.IntN(8) == 0 // these allow no errors
	if !onlyPlanned {
		kinds = someOf(r, Kinds, 10)
		s.Points = slices.DeleteFunc(slices.Clone(points), func(string) bool { return r.IntN(4) > 0 })
		if r.IntN(2) == 0 {
			// Pauses are more frequent: only after those does a node go on as if no time had passed.
			kind := oneOf(r, slices.Concat(staying, []Kind{Pause, Pause})...)
			f := s.drawFault(r, kind, milliseconds(lengthMilliseconds/2+r.IntN(lengthMilliseconds/2)))
			f.Stays, f.AtCommit = true, r.IntN(4) > 0
			s.Faults = append(s.Faults, f)
		}
	}
	if s.Format != 0 {
		kinds = append(kinds, Upgrade)
	}
	s.drawFaults(r, kinds, oneOf(r, 20, 40, 150, 1000))
	if onlyPlanned && r.IntN(6) == 0 {
		s.addRushHour(r)
	} else if !onlyPlanned {
		s.challengeLocks(r)
	}
	if r.IntN(8) == 0 {
		s.LoadWindow = milliseconds(oneOf(r, 300, 600))
	}
	if !onlyPlanned && r.IntN(8) == 0 {
		s.addLastingFault(r)
	}
	if r.IntN(6) == 0 {
		s.addTinyShards(r)
	}
	return s
}

// addTinyShards makes the cluster split and merge by size. The documents fill a few shards, and their old versions a few more.
func (s *Scenario) addTinyShards(r *rand.Rand) {
	s.ShardBytes, s.LoadWindow = oneOf[int64](r, 96<<10, 192<<10), milliseconds(oneOf(r, 300, 600))
	s.Retention = milliseconds(oneOf(r, 2000, 2000, 300_000))
	s.addClients(r, Documents)
}

// addSlowFollower makes a run in which nothing excuses a wait: shards split and merge, and only one follower is slow. The run is long
// enough for that node to take its part in a merge, and has as many transactions as others.
func (s *Scenario) addSlowFollower(r *rand.Rand) {
	s.Length, s.Think = milliseconds(3*lengthMilliseconds), milliseconds(500)
	s.Lease, s.DeadAfter = milliseconds(800), milliseconds(300_000)
	for i := range s.Clients {
		s.Clients[i].Until = s.Length
	}
	if r.IntN(2) == 0 {
		s.addTinyShards(r)
	} else {
		s.addClients(r, Inserts)
	}
	f := s.drawFault(r, SlowFollower, milliseconds(r.IntN(3000)))
	f.For = s.Length
	s.Faults = append(s.Faults, f)
	s.drawFaults(r, []Kind{Split, Split, Merge}, 1500)
}

// addRushHour adds busy clients that tolerate no error, and a storm of splits and merges. An operation takes effect in a moment, which
// a few clients rarely hit.
func (s *Scenario) addRushHour(r *rand.Rand) {
	s.Think = milliseconds(50)
	s.addClients(r, Inserts)
	s.addClients(r, Copy)
	s.drawFaults(r, []Kind{Split, Merge}, 60)
}

// addLastingFault makes a node half work from the start, and lengthens the run so that the others notice it among the other faults.
func (s *Scenario) addLastingFault(r *rand.Rand) {
	const extra = 3000
	s.Length += milliseconds(extra)
	for i := range s.Clients {
		s.Clients[i].Until = s.Length
	}
	for i := range s.Faults {
		s.Faults[i].At += milliseconds(extra)
	}
	f := s.drawFault(r, oneOf(r, lasting...), 0)
	f.For = s.Length
	s.Faults = slices.Insert(s.Faults, 0, f)
}

// challengeLocks lets holders of locks pause for longer than any lease. Most other faults are too short to make a lock change hands.
func (s *Scenario) challengeLocks(r *rand.Rand) {
	if !slices.ContainsFunc(s.Clients, func(c Client) bool { return c.Workload == RowMutex || c.Workload == AdvisoryMutex }) {
		return
	}
	s.addClients(r, AdvisoryMutex) // more waiters: clients of the paused node cannot take the lock
	s.AdvisoryLease = milliseconds(1000)
	for at := milliseconds(r.IntN(300)); at < s.Length; at += milliseconds(2200) {
		f := s.drawFault(r, Pause, at)
		f.For, f.AtCommit = milliseconds(1900), true
		f.Stays = at+f.For > s.Length && !slices.ContainsFunc(s.Faults, func(f Fault) bool { return f.Stays })
		s.Faults = append(s.Faults, f)
	}
	s.sortFaults()
}

func (s *Scenario) addClients(r *rand.Rand, w Workload) {
	for range clientsPerWorkload {
		s.Clients = append(s.Clients, Client{Workload: w, Seed: r.Uint64N(1e6), Until: s.Length})
	}
}

// drawFaults adds faults of some kinds, at most gap milliseconds apart. Most of them are shorter than that.
func (s *Scenario) drawFaults(r *rand.Rand, kinds []Kind, gap int) {
	longest := oneOf(r, 300, 1000, 2000, 7000)
	var nextStop Duration // clients must get something done in between
	for at := milliseconds(r.IntN(gap)); at < s.Length; at += milliseconds(r.IntN(gap)) {
		f := s.drawFault(r, oneOf(r, kinds...), at)
		if f.For = milliseconds(r.IntN(gap)); r.IntN(2000) < gap { // about six per run outlast leases and timeouts
			f.For, f.AtCommit = milliseconds(r.IntN(longest)), r.IntN(2) == 0
		}
		if slices.Contains(stopping, f.Kind) {
			if at < nextStop {
				continue
			}
			nextStop = at + milliseconds(r.IntN(1000))
		}
		s.Faults = append(s.Faults, f)
	}
	s.sortFaults()
}

func (s *Scenario) sortFaults() {
	slices.SortStableFunc(s.Faults, func(a, b Fault) int { return cmp.Compare(a.At, b.At) })
}

func (s *Scenario) drawFault(r *rand.Rand, kind Kind, at Duration) Fault {
	node := r.IntN(s.Nodes)
	return Fault{Kind: kind, At: at, Node: node, Other: (node + 1 + r.IntN(s.Nodes-1)) % s.Nodes, Pick: r.IntN(1000), AtCommit: r.IntN(4) == 0}
}

func oneOf[T any](r *rand.Rand, list ...T) T { return list[r.IntN(len(list))] }

// someOf returns from one to most elements of a list.
func someOf[T any](r *rand.Rand, list []T, most int) (chosen []T) {
	for _, i := range r.Perm(len(list))[:1+r.IntN(most)] {
		chosen = append(chosen, list[i])
	}
	return chosen
}
