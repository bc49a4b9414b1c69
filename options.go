package phantomdb

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net"
	"path/filepath"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// Options configures a Node. A zero field selects its default.
type Options struct {
	// Dir is the folder for all data of the node. It is created if necessary. It belongs to one node permanently, and
	// only one process can use it at a time. Required.
	Dir string
	// FS is the file system for Dir. Tests use it to simulate slow or failing disks. Default: vfs.Default.
	FS vfs.FS
	// Listen is the address for connections of other nodes. Default: a free port of the loopback interface.
	Listen string
	// Advertise is the address that other nodes use to connect to this one. Default: Listen, which must then have a host.
	Advertise string
	// Join has addresses of some nodes of the cluster. All nodes can have the same list, because the node's own
	// address is ignored. A node that has joined does not need the list again.
	Join []string
	// New allows a node with an empty Dir to create a cluster: if Join is empty, or if Join begins with the node's
	// own address and no other node of the list is a member of a cluster within FoundAfter. Otherwise the node joins
	// a cluster, so that a lost or unmounted disk does not result in a second cluster. New has no effect if Dir has
	// data. It is not needed if neither Join nor Certificate is set.
	New bool
	// FoundAfter is how long a node with New waits for an answer of the nodes in Join before it creates a cluster.
	// Default: 5 s.
	FoundAfter time.Duration
	// Locality has the node's failure domains from the widest to the narrowest, such as region and rack. The replicas
	// of a shard are spread over them.
	Locality []string

	// Authority, Certificate and Key are PEM files for mutual TLS between nodes: all three or none. The certificate
	// determines the IDs of the cluster and the node: see transport.NodeURI. Without them, connections between nodes
	// are not encrypted, and any process that can reach Listen can join as a node, unless Alone is set.
	Authority, Certificate, Key string
	// Alone makes the node refuse all other nodes. Join may then have only its own address. A server with passwords
	// (pgwire.Options.Password) needs Alone or a Certificate, because a node that joins gets all rows. With either,
	// Start closes Dir to the accounts outside its group.
	Alone bool

	// Level is the default isolation level. Default: txn.Serializable.
	Level txn.Level
	// ClockBound is the maximum difference between the clocks of any two nodes. It must be equal on all nodes. A node
	// whose clock differs by more serves no requests. If a node does not answer, commits of txn.Strict take this
	// long, and schema changes three times as long. Default: hlc.DefaultBound, 250 ms.
	ClockBound time.Duration
	// Wall returns the time of the wall clock. Tests use it to simulate wrong clocks. It must be safe for concurrent use.
	// Default: time.Now.
	Wall func() time.Time
	// Lease is the duration of leader leases. After a failure of a node its shards have new leaders within two to
	// three times this duration. A short lease causes failovers on machines that stall for a moment. At least 200 ms.
	// Default: 400 ms.
	Lease time.Duration

	// DeadAfter is how long a node can be unreachable before its replicas are replaced on other nodes. Default: 5 min.
	DeadAfter time.Duration

	// Buckets is the default number of hash buckets of a table, each in a shard of its own. Default: tables are not
	// hashed, and share a shard with others until it exceeds ShardBytes or is split by load.
	Buckets int
	// ShardBytes is the size above which a shard is split, before compression. At least 1 MiB. Default: 256 MiB.
	ShardBytes int64
	// LoadWindow is the time over which loads are averaged. Shards are split by a load that has lasted for three windows,
	// and leaders move once per window. At least 1 s. Default: 10 s.
	LoadWindow time.Duration
	// MemoryBytes bounds the memory for caches, columnar mirrors of tables and running statements. At least 256 MiB.
	// Default: half of the memory of the machine or its container.
	MemoryBytes int64
	// TransactionBytes bounds the buffered writes of a transaction, and so the size of a value. At least 1 MiB.
	// Default: 256 MiB, or a quarter of MemoryBytes if that is less.
	TransactionBytes int64
	// MaxSnapshotAge is how long old row versions are kept for open transactions of this node's clients. A
	// transaction that is open for longer may fail with SQLSTATE 72000. At least 1 s. Default: 12 h.
	MaxSnapshotAge time.Duration
	// History is how long replaced and deleted rows are kept, and so how far back a backup can reach. It should be the same on all
	// nodes. Below the default it also shortens the time in which the outcome of an interrupted commit can be found out, so that is
	// for tests of ageing. At least 2 s. Default: 5 min.
	History time.Duration
	// OpenFiles bounds the files of rows that are open at a time. Default: 1,000.
	OpenFiles int
	// Logger receives messages for the operator. Default: none.
	Logger *slog.Logger
	_      struct{}
}

const (
	minLease       = 200 * time.Millisecond
	minMemoryBytes = 256 << 20
	minShardBytes  = 1 << 20
	minHistory     = 2 * time.Second
	defaultHistory = 5 * time.Minute
	// defaultMachineBytes is the assumed memory of a machine if it cannot be determined.
	defaultMachineBytes = 4 << 30
)

// Validate returns an error with all invalid options. It does not access Dir.
func (o Options) Validate() error {
	_, err := o.withDefaults()
	return err
}

// withDefaults returns o with its defaults set and Dir made absolute. The error lists all invalid options.
func (o Options) withDefaults() (Options, error) {
	setDefault(&o.Listen, "127.0.0.1:0")
	setDefault(&o.FoundAfter, 5*time.Second)
	setDefault(&o.ClockBound, hlc.DefaultBound)
	setDefault(&o.Lease, 400*time.Millisecond)
	setDefault(&o.DeadAfter, 5*time.Minute)
	setDefault(&o.ShardBytes, 256<<20)
	setDefault(&o.LoadWindow, 10*time.Second)
	setDefault(&o.MemoryBytes, max(minMemoryBytes, availableMemoryBytes()/2))
	setDefault(&o.TransactionBytes, min(256<<20, o.MemoryBytes/4))
	setDefault(&o.MaxSnapshotAge, 12*time.Hour)
	setDefault(&o.History, defaultHistory)
	if o.FS == nil {
		o.FS = vfs.Default
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	var errs []error
	expect := func(ok bool, name string, got any, want string) {
		if !ok {
			errs = append(errs, &OptionError{name, fmt.Sprintf("%v", got), want})
		}
	}
	expect(o.Dir != "", "Dir", `""`, "a directory for the node's data")
	expect(isAddress(o.Listen), "Listen", o.Listen, "an address such as 10.0.0.1:7400")
	host, _, _ := net.SplitHostPort(o.Listen)
	ip := net.ParseIP(host)
	expect(o.Advertise != "" || host != "" && (ip == nil || !ip.IsUnspecified()), "Advertise", `""`,
		"the address at which other nodes reach a node that listens at "+o.Listen)
	expect(o.Advertise == "" || isAddress(o.Advertise), "Advertise", o.Advertise, "an address such as db1.example.com:7400")
	for _, addr := range o.Join {
		expect(isAddress(addr), "Join", addr, "addresses such as db1.example.com:7400")
	}
	expect(!o.Alone || len(o.otherNodes()) == 0, "Join", o.Join, "no other node, or certificates (--certs): with passwords and without certificates a node runs alone")
	expect(o.FoundAfter > 0, "FoundAfter", o.FoundAfter, "above 0")
	expect(!slices.Contains(o.Locality, ""), "Locality", o.Locality, "names that are not empty")
	files := []string{o.Authority, o.Certificate, o.Key}
	expect(!slices.Contains(files, "") || o.Authority+o.Certificate+o.Key == "", "Authority, Certificate, Key", files, "three files or none")
	expect(o.Level <= txn.ReadCommitted, "Level", o.Level, "serializable, snapshot, strict or read committed")
	expect(o.ClockBound >= time.Millisecond && o.ClockBound <= time.Hour, "ClockBound", o.ClockBound, "1ms to 1h")
	expect(o.Lease >= minLease && o.Lease <= time.Minute, "Lease", o.Lease, fmt.Sprintf("%v to 1m", minLease))
	expect(o.DeadAfter >= time.Second, "DeadAfter", o.DeadAfter, "1s or more")
	expect(o.Buckets >= 0 && o.Buckets <= parse.MaxBuckets, "Buckets", o.Buckets, fmt.Sprintf("1 to %d, or 0", parse.MaxBuckets))
	expect(o.ShardBytes >= minShardBytes, "ShardBytes", o.ShardBytes, fmt.Sprintf("%d or more", minShardBytes))
	expect(o.LoadWindow >= time.Second && o.LoadWindow <= 24*time.Hour, "LoadWindow", o.LoadWindow, "1s to 24h")
	expect(o.MemoryBytes >= minMemoryBytes, "MemoryBytes", o.MemoryBytes, fmt.Sprintf("%d or more", minMemoryBytes))
	expect(o.TransactionBytes >= 1<<20 && o.TransactionBytes <= math.MaxInt32, "TransactionBytes", o.TransactionBytes, fmt.Sprintf("%d to %d", 1<<20, math.MaxInt32))
	expect(o.MaxSnapshotAge >= time.Second, "MaxSnapshotAge", o.MaxSnapshotAge, "1s or more")
	expect(o.History >= minHistory, "History", o.History, "2s or more")
	expect(o.OpenFiles >= 0, "OpenFiles", o.OpenFiles, "0 or more")
	if o.Dir != "" {
		dir, err := filepath.Abs(o.Dir)
		expect(err == nil, "Dir", o.Dir, "a path that can be made absolute")
		o.Dir = dir
	}
	return o, errors.Join(errs...)
}

// ownAddress returns the address by which Join names this node.
func (o *Options) ownAddress() string { return cmp.Or(o.Advertise, o.Listen) }

// otherNodes returns Join without the node's own address.
func (o *Options) otherNodes() []string {
	return slices.DeleteFunc(slices.Clone(o.Join), func(addr string) bool { return addr == o.ownAddress() })
}

// An OptionError reports an invalid option.
type OptionError struct {
	Option, Value, Expected string
}

func (e *OptionError) Error() string {
	return fmt.Sprintf("phantomdb: option %s is %s, expected %s", e.Option, e.Value, e.Expected)
}

func setDefault[T comparable](field *T, value T) {
	var zero T
	if *field == zero {
		*field = value
	}
}

// isAddress reports whether a text has the form host:port.
func isAddress(text string) bool {
	_, port, err := net.SplitHostPort(text)
	if err != nil {
		return false
	}
	_, err = net.LookupPort("tcp", port)
	return err == nil
}
