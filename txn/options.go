package txn

import (
	"fmt"
	"log/slog"
	"time"

	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/internal/server"
	"github.com/phantomdb/phantomdb/txn/lock"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// Options configures a Participant. A zero field selects its default.
type Options struct {
	// Clock is the node's clock, which the participant makes follow cluster time: see Client.ClusterTime. Default: one
	// with the process's wall clock and hlc.DefaultBound.
	Clock *hlc.Clock
	// Policy resolves lock conflicts. It must be the same on all nodes. Default: lock.WoundWait.
	Policy lock.Policy
	// ClosedLag is how far the closed timestamps of shards trail the clock. A long lag lets
	// transactions take longer before they must be retried at a later timestamp; a short one lets
	// followers serve newer data. It must be the same on all nodes. Default: 1 s.
	ClosedLag time.Duration
	// Retention is how long replaced versions, and with them the outcomes of transactions, are
	// kept. Default: 5 min.
	Retention time.Duration
	// History extends Retention for reads of the past, such as a backup from before a mistake. It should be the same on all nodes: the
	// leaseholder of each shard applies its own. Default: Retention.
	History time.Duration
	// MaxSnapshotAge is the age up to which open transactions of this node's clients keep their
	// snapshots from garbage collection. An older transaction may fail with ErrSnapshotTooOld. Default:
	// 12 h.
	MaxSnapshotAge time.Duration
	// MaxLocks bounds the locks in all shards that the node leads. Beyond it, a transaction with more than 256 locks there is aborted
	// with TooManyLocks when it asks for more, unless the others have less than a quarter of the limit. Default: no limit.
	MaxLocks int
	// Store configures the storage engine of the node's shards. FS and Dir must be unset.
	Store mvcc.Options
	// Programs are the functions, by name, that transactions can run beside the data with
	// Tx.Compute. They must be the same on all nodes. Default: none.
	Programs map[string]Program
	// Logger receives events that need an operator's attention. Default: none.
	Logger *slog.Logger
	_      struct{}
}

// withDefaults returns o with its defaults set, and an error for the first invalid option.
func (o Options) withDefaults() (Options, error) {
	if o.Clock == nil {
		c, err := hlc.NewClock(nil, 0)
		if err != nil {
			return o, err
		}
		o.Clock = c
	}
	if o.ClosedLag == 0 {
		o.ClosedLag = time.Second
	}
	if o.Retention == 0 {
		o.Retention = 5 * time.Minute
	}
	if o.MaxSnapshotAge == 0 {
		o.MaxSnapshotAge = 12 * time.Hour
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	switch {
	case o.Policy > lock.Detect:
		return o, fmt.Errorf("txn: options: Policy is %v, expected one of package lock", o.Policy)
	case o.ClosedLag < time.Millisecond:
		return o, fmt.Errorf("txn: options: ClosedLag is %v, expected 1ms or more", o.ClosedLag)
	case o.Retention < o.ClosedLag:
		return o, fmt.Errorf("txn: options: Retention is %v, expected no less than ClosedLag, %v", o.Retention, o.ClosedLag)
	case o.MaxLocks < 0:
		return o, fmt.Errorf("txn: options: MaxLocks is %d, expected 0 or more", o.MaxLocks)
	case o.MaxSnapshotAge < 0:
		return o, fmt.Errorf("txn: options: MaxSnapshotAge is %v, expected above 0", o.MaxSnapshotAge)
	case o.Store.FS != nil || o.Store.Dir != "":
		return o, fmt.Errorf("txn: options: Store is in %q, expected none: the node sets it", o.Store.Dir)
	}
	return o, nil
}

func (o *Options) serverConfig() server.Config {
	return server.Config{
		Clock: o.Clock, Policy: o.Policy, ClosedLag: o.ClosedLag, Retention: o.Retention, History: o.History, MaxSnapshotAge: o.MaxSnapshotAge,
		MaxLocks: o.MaxLocks, Store: o.Store, Programs: o.Programs, Logger: o.Logger,
	}
}
