// Package importer mentions the types of the lower layers that most packages do. TestImportersCompileLittle measures its archive.
package importer

import (
	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// Mention has them as parameters.
func Mention(*txn.Tx, *cluster.Node, *mvcc.Store) {}
