package catalogcache

import (
	"cmp"
	"context"
	"errors"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/invariant"
	"github.com/phantomdb/phantomdb/query/internal/state/runner"
	"github.com/phantomdb/phantomdb/query/internal/state/sqlerror"
	"github.com/phantomdb/phantomdb/query/internal/state/tablelock"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// A Database caches the catalog of one database on a node: its schema, with a lease, and its statistics. It is safe for
// concurrent use.
type Database struct {
	runner  *runner.Runner
	cluster *Cluster
	// Name is the name that clients asked for, empty for the first database.
	Name  string
	Locks tablelock.Database
	fence atomic.Pointer[string] // the fenceKey of this node
	root  *catalog.Root          // the location of the catalog
	// empty is the schema for transactions that are older than the database.
	empty *catalog.Schema

	// schema is the latest schema, and past the one before, or an older one that a transaction has read
	// since. schemaMu guards writes of both.
	schema   atomic.Pointer[catalog.Schema]
	past     atomic.Pointer[catalog.Schema]
	schemaMu sync.Mutex
	leases   leases[*catalog.Schema]
	renewal  atomic.Pointer[Renewal] // nil if none runs
	trimmed  atomic.Uint64           // the version at the last TrimChanges
	// latestStatistics holds the latest statistics. statisticsDue is when to look for newer ones, in nanoseconds of the wall clock.
	latestStatistics atomic.Pointer[catalog.AllStatistics]
	statisticsPause  atomic.Int64 // see completeStatistics; in Unix nanoseconds
	statisticsDue    atomic.Int64
	askedStatistics  atomic.Uint64 // see CatchUpStatistics
}

// NewDatabase returns an empty cache for a database. It stores nothing.
func (c *Cluster) NewDatabase(name string, root *catalog.Root) *Database {
	d := &Database{runner: c.runner, cluster: c, Name: name, root: root, empty: &catalog.Schema{Tables: map[string]*catalog.Table{}, Next: 1}}
	d.Locks = tablelock.Database{Runner: c.runner, Root: d.Root, AbortWriters: d.abortWriters}
	return d
}

// Root returns the location of the database's catalog.
func (d *Database) Root() *catalog.Root { return d.root }

// LastSchema returns the latest schema that the node has read, nil if there is none.
func (d *Database) LastSchema() *catalog.Schema { return d.schema.Load() }

// PastSchema returns the other cached schema, which older transactions see. It may be nil.
func (d *Database) PastSchema() *catalog.Schema { return d.past.Load() }

// LastSchemaOrEmpty is LastSchema with an empty schema in the place of nil.
func (d *Database) LastSchemaOrEmpty() *catalog.Schema {
	return cmp.Or(d.schema.Load(), d.empty)
}

// LeasedSchema returns the schema if a lease covers all timestamps that a transaction can see, and otherwise nil. Writers then use
// HoldLeased.
func (d *Database) LeasedSchema(tx *txn.Tx) *catalog.Schema {
	if l := d.leases.covering(tx); l != nil {
		return l.value
	}
	return nil
}

// CurrentSchema returns a schema with all acknowledged changes of existing definitions. It reads the catalog only if the node has no lease.
func (d *Database) CurrentSchema(ctx context.Context) (schema *catalog.Schema, err error) {
	now := hlc.At(d.runner.Client.ClusterTime())
	elsewhere := now // the latest time on the clock of a node that runs DDL
	if !d.runner.IsSingleNode() {
		elsewhere = now.Add(d.runner.Client.MaxUncertainty())
	}
	if l := d.leases.coveringRange(now, elsewhere); l != nil {
		return l.value, nil
	}
	err = d.runner.Run(ctx, txn.TxOptions{Level: txn.Serializable, Set: true, ReadOnly: true}, func(tx *txn.Tx) (err error) {
		if schema, err = d.SchemaFor(ctx, tx); err != nil {
			return err
		}
		return d.RenewLease(ctx, tx, schema)
	})
	return schema, err
}

// HoldLeased makes a transaction that uses LeasedSchema fail if a definition, or the ID of one of the tables, changes before its
// commit. That costs no request while the lease lasts.
func (d *Database) HoldLeased(tx *txn.Tx, tables []*catalog.Table) error {
	return d.root.HoldTablesVouched(tx, tables, &d.leases)
}

// fenceKey returns the key that the writers of a node hold. It never has a value.
func fenceKey(root *catalog.Root, node txn.NodeID) string {
	return root.Key("fence/" + strconv.FormatUint(uint64(node), 10))
}

// HoldFence makes a transaction fail if another one takes a table lock without an answer from this node, and so without having waited for
// it. leased says that the transaction uses LeasedSchema.
func (d *Database) HoldFence(tx *txn.Tx, leased bool) error {
	key := d.fence.Load()
	if key == nil {
		key = new(fenceKey(d.Root(), d.runner.Node.ID()))
		d.fence.Store(key)
	}
	if leased {
		return tx.HoldVouched(*key, &d.leases)
	}
	return tx.Hold(*key)
}

// IsUnchangedSince reports whether one lease covers a transaction and its earlier read timestamp.
func (d *Database) IsUnchangedSince(tx *txn.Tx, earlier hlc.Timestamp) bool {
	l := d.leases.covering(tx)
	return l != nil && l.from <= earlier
}

// GiveUpLease ends the lease of the schema, and prevents new ones as of timestamp at or before. It returns up to which timestamp
// transactions may still read under a lease.
func (d *Database) GiveUpLease(at hlc.Timestamp) (until hlc.Timestamp) {
	return giveUpLease(&d.leases, at)
}

// SchemaFor returns the tables that a transaction sees. For the same version it returns the same *catalog.Schema, as the
// plan cache compares pointers. A writer must hold the versions of its tables. A transaction that is older than the
// database gets an empty schema. A dropped database gives an error.
func (d *Database) SchemaFor(ctx context.Context, tx *txn.Tx) (*catalog.Schema, error) {
	s, err := d.root.LoadSince(ctx, tx, d.SchemaOfVersion, d.schema.Load())
	if errors.Is(err, catalog.ErrDropped) && tx.ReadsFollowers() {
		return d.empty, nil // a read of the past, before the database was created
	}
	if errors.Is(err, catalog.ErrDropped) {
		if exists, err := d.exists(ctx); exists || err != nil {
			return d.empty, err // likewise: the transaction began before
		}
		return nil, sqlstate.New(sqlstate.UndefinedDatabase, "database %q has been dropped", d.Name)
	}
	if err != nil {
		return nil, err
	}
	if invariant.Enabled {
		d.auditLease(tx, s)
	}
	return d.remember(s), nil
}

// auditLease asserts that a lease which covers a transaction has the definitions that the transaction has read from the catalog.
func (d *Database) auditLease(tx *txn.Tx, stored *catalog.Schema) {
	l := d.leases.latest.Load()
	if !invariant.Audits() || !l.covers(tx.At(), tx.At()) || tx.At() < l.read || l.value.Version == stored.Version || tx.Wrote("", "") {
		return
	}
	for name, leased := range l.value.Tables {
		t := stored.Tables[name]
		invariant.Always(catalog.IsTemporary(leased.Namespace) || (t != nil && t.Layout() == leased.Layout() && len(t.Indexes) == len(leased.Indexes)),
			"table %s has changed by %v, under a lease until %v", name, tx.At(), l.until)
	}
}

// remember caches a committed schema, and returns the cached one of its version.
func (d *Database) remember(s *catalog.Schema) *catalog.Schema {
	if k := d.SchemaOfVersion(s.Version); k != nil {
		return k
	}
	d.schemaMu.Lock()
	defer d.schemaMu.Unlock()
	if k := d.SchemaOfVersion(s.Version); k != nil { // after a change, many sessions load the schema at once
		return k
	}
	if latest := d.schema.Load(); latest != nil && s.Version < latest.Version {
		d.past.Store(s)
	} else {
		d.past.Store(latest)
		d.schema.Store(s)
		d.runner.NoteCatalogShard()
	}
	return s
}

// exists reports whether the database exists now, whatever an older transaction sees.
func (d *Database) exists(ctx context.Context) (found bool, err error) {
	err = d.runner.Run(ctx, txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) error {
		_, err := d.root.Load(ctx, tx, d.SchemaOfVersion)
		found = err == nil
		if errors.Is(err, catalog.ErrDropped) {
			return nil
		}
		return err
	})
	return found, err
}

// SchemaOfVersion returns a version of the schema if it is in schema or past, and nil otherwise.
func (d *Database) SchemaOfVersion(version uint64) *catalog.Schema {
	for _, s := range []*catalog.Schema{d.schema.Load(), d.past.Load()} {
		if s != nil && s.Version == version {
			return s
		}
	}
	return nil
}

// RenewLease begins a lease of the schema that a transaction sees, unless it is older than the database or a change is
// under way. It also reads the gates of table locks, which the transaction needs before it uses a table.
//
// It can move the read timestamp of a strict transaction, which must then read the schema again.
func (d *Database) RenewLease(ctx context.Context, tx *txn.Tx, s *catalog.Schema) error {
	if s == d.empty {
		return nil
	}
	d.cluster.noteNeed(&d.leases.usage, tx)
	return renewLease(ctx, &d.leases, d.cluster, tx, d.root, s, &d.Locks.Gates)
}

// Refresh reloads the schema and ends the node's lease of it, so that a session sees its own change of
// temporary tables. Others see no difference, and need not wait for the change.
func (d *Database) Refresh(ctx context.Context) error {
	return d.runner.Run(ctx, txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) error {
		_, err := d.SchemaFor(ctx, tx)
		giveUpLease(&d.leases, tx.At())
		return err
	})
}

// ForgetStaleSchema ends the lease of the schema if a commit has failed because of a change of the catalog. The next
// statements then read the catalog, and do not fail for the same reason.
func (d *Database) ForgetStaleSchema(err error) {
	var aborted *txn.AbortedError
	if errors.As(err, &aborted) && strings.HasPrefix(aborted.Key, catalog.Home) {
		d.leases.latest.Store(nil)
	}
}

// AsSQL converts an error to a sqlstate.Error. It uses the database's schema to name the table and the key of a
// conflict.
func (d *Database) AsSQL(err error) error { return sqlerror.FromIn(err, d.schema.Load()) }
