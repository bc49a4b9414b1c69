package catalogcache

import (
	"context"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/archive"
	"github.com/phantomdb/phantomdb/txn"
)

// CopyDatabase creates a database with the objects and rows of another. entry has its name and owner.
func (d *Database) CopyDatabase(ctx context.Context, template string, entry catalog.Database) error {
	s := archive.Server{Node: d.runner.Node, Client: d.runner.Client, Cover: d.runner.CreateShards, Catalog: archiveCatalog{db: d, entry: &entry}}
	return s.CopyDatabase(ctx, template, entry.Name)
}

// replaceEntry gives a restored database c.entry.
func (c archiveCatalog) replaceEntry(ctx context.Context, tx *txn.Tx, name string) error {
	dir, err := catalog.LoadDirectory(ctx, tx, nil)
	if err == nil {
		restored := dir.Databases[name]
		c.entry.ID = restored.ID
		_, err = dir.Alter(tx, restored, c.entry)
	}
	return err
}
