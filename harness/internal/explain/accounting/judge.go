package accounting

import (
	"cmp"
	"slices"
	"time"
)

// A Kind is a kind of bottleneck: a state, or for the states of the CPU the reason.
type Kind string

// The kinds.
const (
	KindCPU           Kind = "cpu"            // the database's own work
	KindOtherPrograms Kind = "other-programs" // they take the CPUs
	KindStarved       Kind = "starved"        // a node is paused, throttled or has a low priority
	KindGarbage       Kind = "garbage"        // a node is short of memory
	KindLocks         Kind = "locks"
	KindAdmission     Kind = "admission"
	KindStorage       Kind = "memory"
	KindSyncs         Kind = "syncs"
	KindNetwork       Kind = "network"
	KindClock         Kind = "clock"
	KindClients       Kind = "clients"
	KindNone          Kind = "none" // no part stands out
)

var kindOfState = map[State]Kind{
	Running: KindCPU, Locks: KindLocks, Admission: KindAdmission, StorageRead: KindStorage, LogSync: KindSyncs, OtherNodes: KindNetwork,
	Clock: KindClock, Client: KindClients,
}

// A Bottleneck is the largest part of an account.
type Bottleneck struct {
	Kind Kind
	// Share is its share of all time. For KindNone it is that of the largest kind.
	Share float64
	// Nodes have caused nearly all of it. It is empty for PostgreSQL and for KindClients.
	Nodes []uint64
	// Statement has more of it than any other, namely StatementShare of the time whose statement is known. It is "" if it is unknown.
	Statement      string
	StatementShare float64
	// Gain is the factor by which a closed loop gets faster if the part is halved. Limit names the resource that bounds it, if one does.
	Gain  float64
	Limit string

	account *Account
	parts   []Part      // of the kind
	holders *Bottleneck // of the operations that hold the locks; may be nil
}

// A part stands out if it has half of the time, or much more than the next one.
const majority, leadFactor = 0.5, 1.5

// Judge returns the bottleneck of an account, nil if that is empty.
func (a *Account) Judge() *Bottleneck {
	return a.judge(a.classifier())
}

func (a *Account) judge(kindOf func(Part) Kind) *Bottleneck {
	kinds := groupBy(a.Parts, kindOf)
	if len(kinds) == 0 {
		return nil
	}
	first := kinds[0]
	b := &Bottleneck{Kind: first.Key, Share: first.Share, account: a}
	if first.Share < majority && first.Share < leadFactor*kinds[1].Share {
		b.Kind = KindNone
		return b
	}
	b.parts = slices.DeleteFunc(slices.Clone(a.Parts), func(p Part) bool { return kindOf(p) != b.Kind })
	b.Nodes = mainNodes(b.parts, causeOf)
	named := slices.DeleteFunc(slices.Clone(b.parts), func(p Part) bool { return p.Statement == "" })
	if len(named) > 0 && (b.Kind != KindClients || total(named) > total(b.parts)/2) { // clients have a statement only for a pause of their script
		most := groupBy(named, func(p Part) string { return p.Statement })[0]
		b.Statement, b.StatementShare = most.Key, most.Share
	}
	b.Gain = 1 / (1 - b.Share/2)
	after := a
	if b.isOwnWork() {
		after = a.withHalfTheWork()
	}
	if room, limit, ok := after.headroom(b.Kind == KindOtherPrograms); ok && room < b.Gain {
		b.Gain, b.Limit = room, limit
	}
	if b.Kind == KindLocks {
		b.holders = a.slowHolders(kindOf)
	}
	return b
}

// minHolderWait is the wait of an operation from which a resource is slow, and not just what every commit waits for.
const minHolderWait = 10 * time.Millisecond

// slowHolders returns the slow resource that has most of the time outside of locks, or nil. The queue for a lock multiplies that time.
func (a *Account) slowHolders(kindOf func(Part) Kind) *Bottleneck {
	rest := *a
	rest.Parts = slices.DeleteFunc(slices.Clone(a.Parts), func(p Part) bool { return kindOf(p) == KindLocks || kindOf(p) == KindAdmission })
	b := rest.judge(kindOf)
	if b == nil || !slices.Contains([]Kind{KindSyncs, KindNetwork, KindStarved, KindStorage}, b.Kind) || total(b.parts) < minHolderWait*time.Duration(a.Operations) {
		return nil
	}
	return b
}

func (b *Bottleneck) isOwnWork() bool { return b.Kind == KindCPU || b.Kind == KindGarbage }

// classifier returns the function that gives the kind of a part.
func (a *Account) classifier() func(Part) Kind {
	waits := map[uint64]time.Duration{}
	for _, p := range a.Parts {
		if p.State == CPUWait {
			waits[p.Node] += p.Time
		}
	}
	ofCPU := func(n Node, kind Kind) Kind {
		if kind == KindCPU && a.isShortOfMemory(n) {
			return KindGarbage
		}
		return kind
	}
	causes, works := map[uint64]Kind{}, map[uint64]Kind{}
	for _, n := range a.Nodes {
		causes[n.ID], works[n.ID] = ofCPU(n, a.causeOfCPUWait(n, waits)), ofCPU(n, KindCPU)
	}
	if _, hasServer := causes[0]; !hasServer && a.Generator != nil && a.isTakenByOthers(*a.Generator) {
		causes[0] = KindOtherPrograms
	}
	areSyncsCPUWaits := a.areSyncsLikeCPUWaits()
	return func(p Part) Kind {
		switch p.State {
		case LogSync:
			if areSyncsCPUWaits && causes[p.Node] == KindOtherPrograms {
				return KindOtherPrograms
			}
		case CPUWait:
			return cmp.Or(causes[p.Node], KindCPU)
		case Running:
			return cmp.Or(works[p.Node], KindCPU)
		}
		return kindOfState[p.State]
	}
}

func causeOf(p Part) uint64 { return p.Node }

// areSyncsLikeCPUWaits reports whether waits for a CPU can explain the time of the syncs. A sync wakes several threads, most of them the
// kernel's, and no node sees their waits. On full CPUs these take up to a time slice or two, and a few times the node's other waits.
func (a *Account) areSyncsLikeCPUWaits() bool {
	const timeSlices, wakeUps = 8 * time.Millisecond, 4
	syncs := a.ShareOf(LogSync)
	return syncs*float64(a.Total()) <= float64(timeSlices)*float64(a.Operations) && syncs <= wakeUps*a.ShareOf(CPUWait)
}

// mainNodes returns the nodes of some parts, by their IDs. It leaves out those with less than a fourth of the first one's time.
func mainNodes(parts []Part, nodeOf func(Part) uint64) (nodes []uint64) {
	parts = slices.DeleteFunc(slices.Clone(parts), func(p Part) bool { return nodeOf(p) == 0 })
	shares := groupBy(parts, nodeOf)
	for _, s := range shares {
		if s.Time >= shares[0].Time/4 {
			nodes = append(nodes, s.Key)
		}
	}
	slices.Sort(nodes)
	return nodes
}
