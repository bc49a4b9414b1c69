package main

import (
	"context"

	"github.com/phantomdb/phantomdb"
	"github.com/phantomdb/phantomdb/query/backup"
)

func init() {
	takeBackup = func(ctx context.Context, n *phantomdb.Node, dir string) error {
		_, err := backup.Create(ctx, n.Engine(), dir, backup.CreateOptions{})
		return err
	}
}
