package scenario

import (
	"slices"
	"time"
)

// A Scenario determines a run completely, for one commit, version of Go and architecture.
type Scenario struct {
	// Comment says what a saved scenario is for.
	Comment string `json:",omitempty"`
	// Reaches names a rare state. A saved scenario that no longer reaches it has lost its purpose, and fails.
	Reaches string `json:",omitempty"`

	// Seed decides the order of goroutines and all delays.
	Seed uint64
	// YieldEvery says that one in so many locks of a mutex lets another goroutine run; 0 for none.
	YieldEvery uint64

	Nodes  int    // at the start
	Format uint64 // of the cluster at the start; 0 for the latest
	Strict bool   // the default isolation level is strict serializable
	// LinkDelay and SyncDelay are the least latencies of healthy links and disks. High ones make more operations overlap.
	LinkDelay, SyncDelay Duration
	// Lease, AdvisoryLease, DeadAfter and Retention are options of the nodes.
	Lease, AdvisoryLease, DeadAfter, Retention Duration
	// LoadWindow, if not 0, replaces that of the cluster, which then merges small shards soon. Without ShardBytes it also splits shards by
	// load at any rate.
	LoadWindow Duration `json:",omitempty"`
	// ShardBytes, if not 0, is the size limit of shards. The run then ends with a quiet phase, in which shards and leaders must come to rest.
	ShardBytes int64 `json:",omitempty"`
	// SegmentBytes and LogTailBytes are those of the Raft log.
	SegmentBytes, LogTailBytes int64
	// RowCacheBytes is the size of the row cache, negative for none. 0 is the node's default.
	RowCacheBytes int64 `json:",omitempty"`

	// Length is when all clients and faults end, and Think the mean pause of a client between two transactions.
	Length, Think Duration
	Clients       []Client
	// Points names the points of the code that sometimes take their rare path.
	Points []string `json:",omitempty"`
	Faults []Fault  // in the order of At
}

// A Client runs transactions of a workload from one time until another.
type Client struct {
	Workload    Workload
	Seed        uint64 // of its statements
	From, Until Duration
}

// A Workload names what some clients do, and what must hold afterwards.
type Workload string

// The workloads.
const (
	Appends              Workload = "appends"
	AppendsSnapshot      Workload = "appends at repeatable read"
	AppendsReadCommitted Workload = "appends at read committed"
	Transfers            Workload = "transfers"
	RowMutex             Workload = "row lock as mutex"
	AdvisoryMutex        Workload = "advisory lock as mutex"
	Totals               Workload = "trigger keeps totals"
	Unique               Workload = "unique index"
	Sequence             Workload = "sequence"
	Inserts              Workload = "inserts without conflicts"
	Copy                 Workload = "copy"
	DDL                  Workload = "DDL beside writers"
	Migrations           Workload = "migrations at read committed"
	Sagas                Workload = "sagas"
	Backup               Workload = "backup and restore"
	Queries              Workload = "random queries"
	Forwarded            Workload = "forwarded work"
	Bookings             Workload = "bookings"
	Documents            Workload = "large values"
	Partitions           Workload = "partitions"
)

// Workloads lists all workloads.
var Workloads = []Workload{
	Appends, AppendsSnapshot, AppendsReadCommitted, Transfers, RowMutex, AdvisoryMutex, Totals, Unique, Sequence, Inserts, Copy, DDL, Sagas, Backup, Queries,
	Migrations, Forwarded, Bookings, Documents, Partitions,
}

// A Fault begins at a time after the start of the clients, and ends after For.
type Fault struct {
	Kind    Kind
	At, For Duration
	// Node and Other are indexes among the members at that time. Pick makes the remaining choices, such as that of a shard.
	Node, Other, Pick int
	// AtCommit delays it until a client commits, and aims it at the client's node.
	AtCommit bool `json:",omitempty"`
	// Stays makes it last until the other nodes have proved that they work without this one.
	Stays bool `json:",omitempty"`
}

// A Kind is a kind of fault.
type Kind string

// The kinds of faults.
const (
	PowerLoss Kind = "power loss" // at one of the node's next disk operations; unsynced blocks are lost at random
	Blackout  Kind = "power loss of all nodes"
	Kill      Kind = "kill" // the disk keeps all writes, but they are still unsynced
	Restart   Kind = "orderly restart"
	Pause     Kind = "pause"
	SlowCPU   Kind = "slow processor" // single goroutines stall
	ClockStep Kind = "clock step"     // within the bound of the clocks
	ClockJump Kind = "clock jump"     // far beyond the bound, and back

	SharedClockStep Kind = "step of all clocks"        // by up to years, in either direction
	ClockReset      Kind = "restart with other clocks" // a power loss of all nodes, and such a step

	Cut       Kind = "one-way cut"
	Isolation Kind = "node cut off"
	Partition Kind = "partition"
	BadLink   Kind = "loss, duplicates and reordering"
	WrongMTU  Kind = "large messages dropped"
	SlowLink  Kind = "slow links"

	SlowDisk     Kind = "slow disk"
	SlowFollower Kind = "slow follower" // a very slow disk on a node that leads nothing, which other nodes' clients must not notice
	StalledDisk  Kind = "stalled disk"
	FullDisk     Kind = "full disk"
	FailingDisk  Kind = "failing disk"
	LostDisk     Kind = "lost disk"

	Split    Kind = "split"
	Merge    Kind = "merge"
	Transfer Kind = "leadership transfer"
	Join     Kind = "join"
	Removal  Kind = "removal"
	Upgrade  Kind = "format upgrade"
)

var (
	// planned are the events of a healthy cluster, which clients must not notice.
	planned = []Kind{Split, Merge, Transfer, Join, Upgrade, SharedClockStep}
	// stopping are the faults after which a node needs a while to serve again.
	stopping = []Kind{PowerLoss, Blackout, Kill, Restart, ClockJump, ClockReset, FullDisk, FailingDisk, LostDisk, Removal}
	// staying are the faults that only affect one node and its links, so that each shard keeps a quorum.
	staying = []Kind{PowerLoss, Kill, Restart, Pause, Cut, Isolation, StalledDisk, FailingDisk}
	// lasting are the faults that the nodes take seconds to notice.
	lasting = []Kind{WrongMTU, SlowLink, SlowDisk}

	// Kinds lists all kinds of faults.
	Kinds = slices.Concat(planned, stopping, lasting, []Kind{Pause, SlowCPU, ClockStep, Cut, Isolation, Partition, BadLink, StalledDisk, SlowFollower})
)

// A Duration is a time.Duration that JSON shows as text, such as "1.5s".
type Duration time.Duration

// MarshalText implements encoding.TextMarshaler.
func (d Duration) MarshalText() ([]byte, error) { return []byte(time.Duration(d).String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (d *Duration) UnmarshalText(text []byte) error {
	v, err := time.ParseDuration(string(text))
	*d = Duration(v)
	return err
}

func milliseconds(n int) Duration { return Duration(time.Duration(n) * time.Millisecond) }
