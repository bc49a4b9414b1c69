package catalogcache

import (
	"context"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/archive"
	"github.com/phantomdb/phantomdb/txn"
)

// CopyDatabase creates a database with the objects and rows of another. entry has its name and owner.
func (d *Database) CopyDatabase(ctx context.Context, template string, entry catalog.Database) error {
	s := archive.Server{Node: d.runner.Node, Client: d.runner.Client, Cover: d.runner.CreateShards, Catalog: &copyCatalog{archiveCatalog{d}, entry}}
	return s.CopyDatabase(ctx, template, entry.Name)
}

// A copyCatalog restores a database without the privileges, settings and comment of the original.
type copyCatalog struct {
	archiveCatalog
	entry catalog.Database
}

func (c *copyCatalog) Publish(ctx context.Context, tx *txn.Tx, rows []txn.Row, q *archive.Prepare, p archive.Plan) error {
	if err := c.archiveCatalog.Publish(ctx, tx, rows, q, p); err != nil {
		return err
	}
	dir, err := catalog.LoadDirectory(ctx, tx, nil)
	if err == nil {
		restored := dir.Databases[q.As]
		c.entry.ID = restored.ID
		_, err = dir.Alter(tx, restored, &c.entry)
	}
	return err
}
