package query

import (
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/inheritance"
	"github.com/phantomdb/phantomdb/query/internal/rowwriter"
	"github.com/phantomdb/phantomdb/query/value"
)

// declared returns a foreign key as its table has it. That of r may refer to a partition instead: see catalog.Referrer.ToPartition.
func declared(r catalog.Referrer) *catalog.ForeignKey {
	return &r.From.ForeignKeys[slices.IndexFunc(r.From.ForeignKeys, func(k catalog.ForeignKey) bool { return k.ID == r.ID })]
}

// routeReference returns a foreign key as one to the table that stores what a row refers to. If no partition could, that is the partitioned
// table, which has no rows.
func routeReference(s *catalog.Schema, r catalog.Referrer, row []value.Value) catalog.Referrer {
	parent := s.Table(r.References)
	if !parent.IsPartitioned() {
		return r
	}
	key := spreadColumns(parent, r.Referenced, pickColumns(row, r.Columns))
	for _, i := range r.Referenced {
		var ok bool
		if key[i], ok = convertExactly(key[i], parent.Columns[i].Type.Kind); !ok {
			return r
		}
	}
	// A unique key has all parts of the partition keys, and these are columns, so nothing is computed.
	if t, err := inheritance.Route(s, parent, rowwriter.PartitionKeys(context.Background(), parent, key)); err == nil {
		r, _ = r.ToPartition(parent, t)
	}
	return r
}

// enforcedReferences returns the foreign keys to a table, without the copies that partitions have of their parent's. One statement on the
// parent finds their rows, and can move them.
func enforcedReferences(s *catalog.Schema, t *catalog.Table) []catalog.Referrer {
	list := func() []catalog.Referrer {
		return slices.DeleteFunc(s.ReferencesTo(t.QualifiedName()), func(r catalog.Referrer) bool {
			parent, _ := inheritance.Original(s, r.From, r.ID)
			return parent != nil
		})
	}
	if t.LockKey() == "" {
		return list()
	}
	return s.Derive(t.LockKey(), func() any { return list() }).([]catalog.Referrer) //nolint:forcetypeassert // see the function
}
