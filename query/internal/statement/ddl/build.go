package ddl

import (
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/txn"
)

// CREATE INDEX and ADD PRIMARY KEY change the catalog before they read the rows. The session undoes that if it fails. If its node
// dies, the leaseholder of the catalog does: otherwise all writes would maintain an index that no query reads, and a table would
// stay read-only.

// beginBuild records that this node builds an index or a primary key, and returns the build's ID.
func (ch *Change) beginBuild(tx *txn.Tx, schema *catalog.Schema) (uint64, error) {
	return schema.BeginBuild(tx, uint64(ch.Runner.Node.ID()), ch.Runner.Node.Epoch())
}

// beginIndexBuild records that this node builds index x, and stores the build's ID in t, which must be a private copy.
// It returns x with that ID.
func (ch *Change) beginIndexBuild(tx *txn.Tx, schema *catalog.Schema, t *catalog.Table, x catalog.Index) (catalog.Index, error) {
	var err error
	x.Build, err = ch.beginBuild(tx, schema)
	for i := range t.Indexes {
		if t.Indexes[i].ID == x.ID {
			t.Indexes[i].Build = x.Build
		}
	}
	return x, err
}
