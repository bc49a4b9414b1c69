package catalogcache

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/archive"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// archiveCatalog is the catalog as package archive needs it. Single tables are restored into this database.
type archiveCatalog struct {
	db       *Database
	validate KeyValidator
	// entry replaces the privileges, settings and comment of a restored database. It may be nil.
	entry *catalog.Database
	// schema is that of the running Change. Loading it again after a write would cache what may never commit.
	schema *catalog.Schema
}

// A KeyValidator returns an error if a row of t violates one of its foreign keys.
type KeyValidator func(ctx context.Context, tx *txn.Tx, schema *catalog.Schema, t *catalog.Table) error

// ArchiveCatalog returns the catalog for backups and restores by sessions in this database.
func (d *Database) ArchiveCatalog(validate KeyValidator) archive.Catalog {
	return archiveCatalog{db: d, validate: validate}
}

// sourceDatabase returns the name of the database in a backup from which a table is restored: the one that q names, or
// else this one. It is empty for the first database.
func (c archiveCatalog) sourceDatabase(q *archive.Prepare) string {
	return cmp.Or(q.Database, c.db.Name)
}

// Span returns the keys of the catalog.
func (c archiveCatalog) Span() meta.Span { return meta.Span{Start: catalog.Home, End: catalog.Prefix} }

// Rows returns the key spans that hold the rows of a database.
func (c archiveCatalog) Rows(ctx context.Context, tx *txn.Tx, database string) ([]meta.Span, error) {
	d, err := catalog.LoadDirectory(ctx, tx, nil)
	if err != nil {
		return nil, err
	}
	db := d.Databases[database]
	if db == nil {
		return nil, sqlstate.New(sqlstate.UndefinedDatabase, "database %q does not exist", database)
	}
	return db.Root().Rows(ctx, tx)
}

// Dropped returns the key spans whose rows wait for their removal.
func (c archiveCatalog) Dropped(ctx context.Context, tx *txn.Tx) ([]meta.Span, error) {
	return catalog.DroppedSpans(ctx, tx)
}

// Change runs fn as a schema change, and then makes all nodes reload the roles and the list of databases.
func (c archiveCatalog) Change(ctx context.Context, fn func(tx *txn.Tx, c archive.Catalog) error) error {
	err := c.db.Change(ctx, func(tx *txn.Tx, schema *catalog.Schema) error {
		c.schema = schema
		return fn(tx, c)
	})
	if err != nil {
		return err
	}
	c.db.cluster.AnnounceRoles(ctx) // a restore of the cluster replaces them
	return c.db.cluster.EndDirectoryLeases(ctx)
}

// Sweep deletes the rows of dropped tables.
func (c archiveCatalog) Sweep(ctx context.Context) { c.db.runner.SweepByRows(ctx) }

// Reserve gives the restored table, database or cluster its IDs, and returns where its rows go.
func (c archiveCatalog) Reserve(ctx context.Context, tx *txn.Tx, rows []txn.Row, q *archive.Prepare) (p archive.Plan, err error) {
	var list []catalog.Relocation
	var note restoredNote
	switch b := catalog.Backup(rows); {
	case q.Table != "":
		list, err = c.reserveTables(ctx, tx, b, q, &note)
	case q.Database != "":
		note.Database, list, err = b.ReserveDatabase(ctx, tx, q.Database, q.As)
		if err == nil && !q.Bare {
			err = b.RequireRolesOfDatabase(ctx, tx, q.Database)
		}
	default:
		list, err = b.ReserveAll(ctx, tx)
	}
	if err != nil {
		return p, err
	}
	for _, r := range list {
		p.Parts = append(p.Parts, archive.Part{
			Span: archive.Span{Start: []byte(r.Start), End: []byte(r.End)}, Strip: r.Strip, Prefix: []byte(r.Prefix),
		})
	}
	p.Note, err = json.Marshal(&note)
	return p, err
}

// Publish makes the restored table, database or cluster visible.
func (c archiveCatalog) Publish(ctx context.Context, tx *txn.Tx, rows []txn.Row, q *archive.Prepare, p archive.Plan) error {
	var note restoredNote
	if err := json.Unmarshal(p.Note, &note); err != nil {
		return err
	}
	b := catalog.Backup(rows)
	switch {
	case note.Database != nil:
		if err := b.PublishDatabase(ctx, tx, q.Database, q.As, note.Database); err != nil {
			return err
		}
		if c.entry != nil {
			return c.replaceEntry(ctx, tx, q.As)
		}
		if !q.Bare { // a role may have been dropped since Reserve
			if err := b.RequireRolesOfDatabase(ctx, tx, q.Database); err != nil {
				return err
			}
		}
		return b.RestoreRoleSettings(ctx, tx, q.Database, note.Database.ID)
	case note.Table == nil:
		return b.PublishAll(ctx, tx, archive.ProgressKeys)
	}
	return c.publishTables(ctx, tx, b, q, &note)
}

// Abandon schedules the removal of the data that a canceled restore has written.
func (c archiveCatalog) Abandon(ctx context.Context, tx *txn.Tx, rows []txn.Row, p archive.Plan) error {
	var note restoredNote
	if err := json.Unmarshal(p.Note, &note); err != nil {
		return err
	}
	switch {
	case note.Database != nil:
		return catalog.AbandonDatabase(ctx, tx, note.Database)
	case note.Table != nil:
		err := catalog.AbandonTable(tx, note.Table)
		for _, t := range note.Descendants {
			err = errors.Join(err, catalog.AbandonTable(tx, t))
		}
		return err
	}
	return catalog.Backup(rows).AbandonAll(tx)
}

// A restoredNote is the catalog's record of a restore: the table or the database that is being
// restored, or neither for the whole cluster.
type restoredNote struct {
	Table       *catalog.Table       `json:",omitempty"`
	Descendants []*catalog.Table     `json:",omitempty"` // of Table, in the order of catalog.Backup.TableTree
	Database    *catalog.Renumbering `json:",omitempty"`
}
