package query

import (
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/schema/inheritance"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowwriter"
	"github.com/phantomdb/phantomdb/query/value"
)

// declared returns a foreign key as its table has it. That of r may refer to a partition instead: see catalog.Referrer.ToPartition.
func declared(r catalog.Referrer) *catalog.ForeignKey {
	return &r.From.ForeignKeys[slices.IndexFunc(r.From.ForeignKeys, func(k catalog.ForeignKey) bool { return k.ID == r.ID })]
}

// routeReference returns a foreign key as one to the table that stores what a row refers to. If no partition could, that is the partitioned
// table, which has no rows. So it is if the key depends on the time zone: see keepMissingInZone.
func routeReference(s *catalog.Schema, r catalog.Referrer, row []value.Value) catalog.Referrer {
	c := foreignKeyCheck{Referrer: r, referenced: s.Table(r.References)}
	if !c.referenced.IsPartitioned() || c.dependsOnZone() {
		return r
	}
	return c.routed(s, pickColumns(row, r.Columns))
}

// routed is routeReference for values of the referencing columns whose times have been converted.
func (c *foreignKeyCheck) routed(s *catalog.Schema, values []value.Value) catalog.Referrer {
	r, parent := c.Referrer, c.referenced
	if !parent.IsPartitioned() {
		return r
	}
	key := c.referencedValues(values)
	if key == nil {
		return r
	}
	// A unique key has all parts of the partition keys, and these are columns, so nothing is computed.
	if t, err := inheritance.Route(s, parent, rowwriter.PartitionKeys(context.Background(), parent, spreadColumns(parent, r.Referenced, key))); err == nil {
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
