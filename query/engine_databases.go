package query

import (
	"context"
	"sync/atomic"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/archive"
	"github.com/phantomdb/phantomdb/query/internal/state/catalogcache"
	"github.com/phantomdb/phantomdb/query/internal/state/monitor"
	"github.com/phantomdb/phantomdb/query/internal/state/tablelock"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// A database is an engine's state for one database. All sessions in the database share it.
type database struct {
	*catalogcache.Database
	plans planCache

	archive *archive.Server // for backups and restores by sessions in this database

	counters monitor.DatabaseCounters

	users        map[*Session]func()          // guarded by Engine.opening; the functions that end the sessions
	rowEstimates atomic.Pointer[rowEstimates] // the last result of rowEstimatesFact
}

// maxIdleDatabases is how many databases without sessions an engine keeps.
const maxIdleDatabases = 64

// openDatabase returns the engine's state for a database, and creates it if there is none. Before it creates one, it evicts the idle
// databases if there are more than maxIdleDatabases. The caller holds e.opening.
func (e *Engine) openDatabase(name string, root *catalog.Root) *database {
	if root == catalog.First {
		return e.first
	}
	idle := 0
	for _, d := range e.databases {
		if d.Root().ID() == root.ID() {
			return d
		}
		if len(d.users) == 0 {
			idle++
		}
	}
	if idle > maxIdleDatabases {
		e.evictIdleDatabases()
	}
	d := newDatabase(e, name, root)
	e.databases = append(e.databases, d)
	return d
}

// databaseOf returns the engine's state for a database, or a temporary one if the database is not open.
func (e *Engine) databaseOf(root *catalog.Root) *database {
	if root == catalog.First {
		return e.first
	}
	e.opening.Lock()
	defer e.opening.Unlock()
	for _, d := range e.databases {
		if d.Root().ID() == root.ID() {
			return d
		}
	}
	return newDatabase(e, "", root)
}

// openDatabases returns the engine's state for all open databases.
func (e *Engine) openDatabases() []*database {
	e.opening.Lock()
	defer e.opening.Unlock()
	return append([]*database{e.first}, e.databases...)
}

// Schemas returns the current schema of each database, by its name. It opens no database and takes no lease, so it reads the whole catalog of
// a database that has no session on this node.
func (e *Engine) Schemas(ctx context.Context) (schemas map[string]*catalog.Schema, err error) {
	if _, ok := e.runner.Node.Locate(catalog.Home); !ok { // the first login creates the catalog's shard
		return map[string]*catalog.Schema{}, nil
	}
	err = e.runner.Run(ctx, txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) error {
		dir, err := catalog.LoadDirectory(ctx, tx, e.cluster.LastDirectory())
		if err != nil {
			return err
		}
		roots := map[string]*catalog.Root{}
		if dir.Version == 0 {
			roots[e.first.Name] = catalog.First
		}
		for name, d := range dir.Databases {
			roots[name] = d.Root()
		}
		schemas = make(map[string]*catalog.Schema, len(roots))
		for name, root := range roots {
			if schemas[name], err = e.databaseOf(root).SchemaFor(ctx, tx); err != nil {
				return err
			}
		}
		return nil
	})
	return schemas, err
}

// cachesOf returns the caches of the open databases that have an ID.
func (e *Engine) cachesOf(id uint32) (list []*catalogcache.Database) {
	for _, d := range e.openDatabases() {
		if d.Root().ID() == id {
			list = append(list, d.Database)
		}
	}
	return list
}

// gatesOf returns the gates of cachesOf.
func (e *Engine) gatesOf(id uint32) (list []*tablelock.Gates) {
	for _, d := range e.cachesOf(id) {
		list = append(list, &d.Locks.Gates)
	}
	return list
}

// newDatabase returns the engine's in-memory state for a database. It stores nothing.
func newDatabase(e *Engine, name string, root *catalog.Root) *database {
	d := &database{Database: e.cluster.NewDatabase(name, root), users: map[*Session]func(){}}
	d.archive = &archive.Server{Node: e.runner.Node, Client: e.runner.Client, Cover: e.runner.CreateShards, Catalog: d.ArchiveCatalog(e.validateForeignKeys), Done: e.noteBackup}
	return d
}

// evictIdleDatabases discards the state of all databases without sessions, and gives up their schema leases.
func (e *Engine) evictIdleDatabases() {
	kept := e.databases[:0]
	for _, d := range e.databases {
		if len(d.users) > 0 {
			kept = append(kept, d)
			continue
		}
		// If a transaction still uses it after its session has ended, it has no schema leases.
		e.forgotten = max(e.forgotten, d.GiveUpLease(hlc.Timestamp(1<<63-1)))
	}
	clear(e.databases[len(kept):])
	e.databases = kept
}

// handleAnnouncement handles the announcement of a change that another node is about to make, or has made: to the
// catalog, to roles, or to the state of a sequence, a notification queue or an advisory lock. It discards what this
// node has cached of it, or wakes its waiters, and returns the timestamp until which the node's schema leases last.
// For DROP DATABASE it returns InUse if the database has sessions here; with FORCE it ends them.
func (e *Engine) handleAnnouncement(subject string, at hlc.Timestamp) (until hlc.Timestamp) {
	switch subject {
	case catalog.First.Subject():
		return e.first.GiveUpLease(at)
	case catalog.Cluster.Subject():
		return e.cluster.GiveUpLease(at)
	case catalog.RolesSubject:
		e.cluster.InvalidateRoles()
		return 0
	}
	if catalog.IsSequenceKey(subject) {
		e.sequences.DropBlock(subject, at)
		return 0
	}
	if catalog.IsNotificationKey(subject) {
		e.notifications.SignalNew(subject)
		return 0
	}
	if catalog.IsAdvisoryKey(subject) {
		e.advisory.Wake(subject)
		return 0
	}
	if answer, ok := e.cluster.AnswerPoll(subject, at, e.cachesOf, e.advisory.IsWaiting); ok {
		return answer
	}
	e.cluster.NoteAnnouncement(at)
	e.opening.Lock()
	defer e.opening.Unlock()
	until = e.forgotten
	for _, d := range e.databases {
		root := d.Root()
		switch subject {
		case root.Subject():
		case root.Subject() + catalogcache.DropSubject:
			if len(d.users) > 0 {
				return catalogcache.InUse
			}
		case root.Subject() + catalogcache.ForceSubject:
			for _, end := range d.users {
				end()
			}
		default:
			continue
		}
		until = max(until, d.GiveUpLease(at))
	}
	return until
}

// sequenceKeys returns the keys of the sequences in the latest schemas that the node has seen.
func (e *Engine) sequenceKeys() map[string]bool {
	keys := map[string]bool{}
	for _, d := range e.openDatabases() {
		if schema := d.LastSchema(); schema != nil {
			for q := range schema.AllSequences() {
				keys[d.Root().SequenceKey(q)] = true
			}
		}
	}
	return keys
}
