package catalogcache

import (
	"context"
	"maps"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/schema/inheritance"
	"github.com/phantomdb/phantomdb/query/internal/state/sqlerror"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// A restored table gets its foreign keys back. Under its own name, so do the tables that lost theirs when it was dropped. The table at the
// other end is found by its name, and may have changed since the backup, so the rows are validated.

// addedKeys are the foreign keys that a restore adds, by the qualified names of their tables.
type addedKeys map[string][]catalog.ForeignKey

const bareHint = "Restore the table without its foreign keys by --bare."

// foreignKeys returns the keys to add. It fails if a table of schema does not fit one.
func (r *tableRestore) foreignKeys(schema *catalog.Schema) (addedKeys, error) {
	added := addedKeys{}
	for i, old := range r.tree {
		for _, k := range old.ForeignKeys {
			k, err := r.ownKey(schema, old, k)
			if err != nil {
				return nil, err
			}
			if i == 0 {
				k.Parent = 0
			}
			added[r.names[i]] = append(added[r.names[i]], k)
		}
		if !r.keepsNames() {
			continue
		}
		for _, ref := range r.backup.ReferencesTo(old.QualifiedName()) {
			if err := r.addLostKey(schema, added, ref); err != nil {
				return nil, err
			}
		}
	}
	return added, nil
}

// ownKey returns a foreign key of a table in the backup as its restored form has it.
func (r *tableRestore) ownKey(schema *catalog.Schema, old *catalog.Table, k catalog.ForeignKey) (catalog.ForeignKey, error) {
	if i := r.position(k.References); i >= 0 {
		k.References = r.names[i]
		return k, nil
	}
	parent := schema.Table(k.References)
	if parent == nil || parent.View != nil {
		return k, sqlstate.New(sqlstate.UndefinedTable, "foreign key %q of table %q refers to table %s, which does not exist", k.Name, old.Name, catalog.RelationLiteral(k.References)).
			With("", "Restore that table first, or this one without its foreign keys by --bare.")
	}
	moved, ok := catalog.Referrer{ForeignKey: &k, From: old}.ToPartition(r.backup.Table(k.References), parent) // which finds columns by name
	if !ok || parent.Moving != nil || !inheritance.IsComplete(schema, parent, moved.Index) {
		return k, sqlstate.New(sqlstate.InvalidForeignKey, "table %q lacks the unique key to which foreign key %q of table %q refers", parent.Name, k.Name, old.Name).
			With("", bareHint)
	}
	return *moved.ForeignKey, nil
}

// addLostKey adds a key of the backup to a restored table, if the referring table is in schema and has lost it.
func (r *tableRestore) addLostKey(schema *catalog.Schema, added addedKeys, ref catalog.Referrer) error {
	name := ref.From.QualifiedName()
	t := schema.Table(name)
	isDeclared := slices.ContainsFunc(ref.From.ForeignKeys, func(k catalog.ForeignKey) bool { return k.ID == ref.ID && k.References == ref.References })
	if t == nil || t.View != nil || r.position(name) >= 0 || !isDeclared || inheritance.Declarer(r.backup, ref.From, ref.ID) != ref.From {
		return nil
	}
	k := inheritance.ForeignKeyFor(ref.From, t, *ref.ForeignKey)
	k.Unvalidated = ref.Unvalidated
	hasColumns := !slices.Contains(k.Columns, -1)
	isReplaced := slices.ContainsFunc(t.ForeignKeys, func(o catalog.ForeignKey) bool { return o.Name == k.Name && slices.Equal(o.Columns, k.Columns) })
	switch {
	case isReplaced:
		return nil
	case !hasColumns || t.Moving != nil:
		return sqlstate.New(sqlstate.InvalidForeignKey, "table %q has changed, and cannot get its foreign key %q back", t.Name, k.Name).With("", bareHint)
	}
	return added.addBelow(schema, t, k)
}

// addBelow adds a key to an existing table, and copies of it to its partitions.
func (a addedKeys) addBelow(schema *catalog.Schema, t *catalog.Table, k catalog.ForeignKey) error {
	if t.HasConstraint(k.Name) {
		return sqlstate.New(sqlstate.DuplicateObject, "table %q cannot get its foreign key %q back: another constraint has that name", t.Name, k.Name).With("", bareHint)
	}
	name := t.QualifiedName()
	k.ID = t.LastIndex + uint16(len(a[name])) + 1
	a[name] = append(a[name], k)
	if !t.IsPartitioned() {
		return nil
	}
	for _, child := range schema.Children(t) {
		own := inheritance.ForeignKeyFor(t, child, k)
		if child.Inheritance.Linked {
			own.Parent = k.ID + 1
		}
		if err := a.addBelow(schema, child, own); err != nil {
			return err
		}
	}
	return nil
}

// publishForeignKeys adds the foreign keys once all restored tables exist, and validates those that were valid. Database.Change locks out
// the writers of the other tables, and then runs this again.
func (c archiveCatalog) publishForeignKeys(ctx context.Context, tx *txn.Tx, r *tableRestore) error {
	schema := c.schema
	added, err := r.foreignKeys(schema)
	if err != nil {
		return err
	}
	names := slices.Sorted(maps.Keys(added))
	for _, name := range names {
		old := schema.Table(name)
		t := old.Copy()
		for _, k := range added[name] {
			if err := binder.CheckForeignKeyTypes(&k, t, schema.Table(k.References)); err != nil {
				return err
			}
			t.ForeignKeys, t.LastIndex = append(t.ForeignKeys, k), max(t.LastIndex, k.ID)
		}
		if schema, err = schema.Alter(tx, old, t); err != nil {
			return err
		}
	}
	for _, name := range names {
		t := schema.Table(name).Copy()
		t.ForeignKeys = slices.DeleteFunc(added[name], func(k catalog.ForeignKey) bool { return k.Unvalidated })
		if len(t.ForeignKeys) == 0 {
			continue
		}
		err := c.validate(ctx, tx, schema, t)
		if violation, row := sqlerror.RowDetailOf(err); row != nil {
			return sqlstate.New(violation.Code, "rows of table %q violate foreign key %q; nothing was restored", t.Name, violation.Constraint).
				With("Key "+row.Key+" refers to no row.", "Insert the missing rows first, or restore the table without its foreign keys by --bare.")
		}
		if err != nil {
			return err
		}
	}
	return nil
}
