package accounting

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"
)

// An Account says where the operations of a load have spent their time.
type Account struct {
	Elapsed    time.Duration `json:"elapsed_ns"`
	Operations int64         `json:"operations"`
	// Parts add up to the time of all operations.
	Parts []Part `json:"parts"`
	// Nodes are those whose resources are known.
	Nodes []Node `json:"nodes,omitempty"`
	// Generator is the process with the clients, if it is not a node.
	Generator *Node `json:"generator,omitempty"`
	// Functions have the most CPU time in the nodes' profiles.
	Functions    []Function `json:"functions,omitempty"`
	IsPostgreSQL bool       `json:"postgresql,omitempty"`
}

// A State is the name of an account.State.
type State string

// StateOf returns the name of an account.State. benchgate reads accounts, and imports no package of the database.
func StateOf(s fmt.Stringer) State { return State(s.String()) }

// The states. Client is the time outside the server: the client's own work, and the network to it.
const (
	Running     State = "running"
	CPUWait     State = "cpu_wait"
	Locks       State = "locks"
	Admission   State = "admission"
	StorageRead State = "storage_read"
	LogSync     State = "log_sync"
	OtherNodes  State = "other_nodes"
	Clock       State = "clock"
	Client      State = "client"
)

// States lists the states in the order in which pages show them.
var States = []State{Running, CPUWait, Locks, Admission, StorageRead, LogSync, OtherNodes, Clock, Client}

// Title returns the state in words.
func (s State) Title() string {
	return cmp.Or(map[State]string{
		CPUWait: "waiting for a CPU", StorageRead: "storage reads", LogSync: "log sync", OtherNodes: "other nodes", Clock: "clocks", Client: "client",
	}[s], string(s))
}

// A Part is the time of a statement in a state.
type Part struct {
	Statement string `json:"statement,omitempty"` // "" if the operations are no SQL, or it is unknown
	State     State  `json:"state"`
	// Node has caused the wait. It is 0 for PostgreSQL, and for the clients.
	Node uint64 `json:"node,omitempty"`
	// Gateway is the node of the statement's client, if that is known and the wait is for OtherNodes. A slow link has two ends.
	Gateway uint64        `json:"gateway,omitempty"`
	Time    time.Duration `json:"time_ns"`
}

// A Node has the resources of a server's process, as means over the load. What is unknown is zero.
type Node struct {
	ID      uint64 `json:"id,omitempty"`
	Address string `json:"address,omitempty"`
	Machine string `json:"machine,omitempty"` // the same for processes that share their CPUs
	// CPUs are those that it may use, and UsedCPUs those that it has kept busy.
	CPUs     float64 `json:"cpus"`
	UsedCPUs float64 `json:"used_cpus"`
	// MachineCPUs are those on which it can run, and MachineUsedCPUs those that any process has kept busy.
	MachineCPUs     float64 `json:"machine_cpus,omitempty"`
	MachineUsedCPUs float64 `json:"machine_used_cpus,omitempty"`
	// GCCycles counts the garbage collections during the load.
	GCCycles       int64   `json:"gc_cycles,omitempty"`
	GCCPUs         float64 `json:"gc_cpus,omitempty"`
	HeapBytes      int64   `json:"heap_bytes,omitempty"`
	HeapLimitBytes int64   `json:"heap_limit_bytes,omitempty"`
	// Problems are those of the status page.
	Problems string `json:"problems,omitempty"`
}

// Add adds time to a part. It ignores a time that is not positive.
func (a *Account) Add(p Part) {
	if p.Time <= 0 {
		return
	}
	if i := slices.IndexFunc(a.Parts, func(x Part) bool {
		return x.State == p.State && x.Node == p.Node && x.Gateway == p.Gateway && x.Statement == p.Statement
	}); i >= 0 {
		a.Parts[i].Time += p.Time
	} else {
		a.Parts = append(a.Parts, p)
	}
}

// Total returns the time of all operations.
func (a *Account) Total() time.Duration { return total(a.Parts) }

func total(parts []Part) (sum time.Duration) {
	for _, p := range parts {
		sum += p.Time
	}
	return sum
}

// A Share is the time of the parts that have the same key.
type Share[K cmp.Ordered] struct {
	Key   K
	Time  time.Duration
	Share float64 // of all parts that were grouped
}

// groupBy returns the shares of the keys in some parts, the largest first.
func groupBy[K cmp.Ordered](parts []Part, key func(Part) K) (shares []Share[K]) {
	sums, all := map[K]time.Duration{}, float64(total(parts))
	for _, p := range parts {
		sums[key(p)] += p.Time
	}
	for _, k := range slices.Sorted(maps.Keys(sums)) {
		shares = append(shares, Share[K]{k, sums[k], float64(sums[k]) / all})
	}
	slices.SortStableFunc(shares, func(a, b Share[K]) int { return cmp.Compare(b.Time, a.Time) })
	return shares
}

// ByState returns the share of each state, the largest first.
func (a *Account) ByState() []Share[State] {
	return groupBy(a.Parts, func(p Part) State { return p.State })
}

// ShareOf returns the share of some states.
func (a *Account) ShareOf(states ...State) (share float64) {
	for _, s := range a.ByState() {
		if slices.Contains(states, s.Key) {
			share += s.Share
		}
	}
	return share
}

// node returns the resources of a node, which are zero if they are unknown.
func (a *Account) node(id uint64) Node {
	if i := slices.IndexFunc(a.Nodes, func(n Node) bool { return n.ID == id }); i >= 0 {
		return a.Nodes[i]
	}
	return Node{ID: id}
}

// name returns how a sentence calls a node.
func (n Node) name() string {
	if n.ID == 0 {
		return "the server"
	}
	return fmt.Sprintf("node %d", n.ID)
}
