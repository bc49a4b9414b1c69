package catalogcache

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/archive"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/schema/inheritance"
	"github.com/phantomdb/phantomdb/query/internal/schema/storedsql"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// A parent is restored with its descendants. Under another name, theirs begin with that. A table leaves the parents that are not restored.
// What the tables need is checked before any row is written, and again when they are created.

func nameInBackup(t *catalog.Table) string { return t.SchemaName() + "." + t.Name }

// reserveTables reserves the table of a restore and its descendants, and adds them to note.
func (c archiveCatalog) reserveTables(ctx context.Context, tx *txn.Tx, b catalog.Backup, q *archive.Prepare, note *restoredNote) (list []catalog.Relocation, err error) {
	reserve := func(name, as string) (*catalog.Table, error) {
		t, more, err := b.ReserveTable(ctx, tx, c.schema, c.sourceDatabase(q), name, as)
		if err == nil {
			c.schema, err = c.schema.Reload(ctx, tx)
		}
		list = append(list, more...)
		return t, err
	}
	if note.Table, err = reserve(q.Table, q.As); err != nil {
		return nil, err
	}
	tree, err := b.TableTree(c.sourceDatabase(q), q.Table)
	for i := 1; err == nil && i < len(tree); i++ {
		as := nameInBackup(tree[i])
		if note.Table.QualifiedName() != tree[0].QualifiedName() {
			as = note.Table.SchemaName() + "." + note.freeName(strings.TrimPrefix(tree[i].Name, tree[0].Name+"_"))
		}
		note.Descendants = append(note.Descendants, nil)
		note.Descendants[i-1], err = reserve(nameInBackup(tree[i]), as)
	}
	if err != nil {
		return nil, err
	}
	_, err = c.beginTableRestore(ctx, tx, b, q, note)
	return list, err
}

// freeName returns a name for the next descendant: that of the table with a suffix, and with a number if that is too long or repeated.
func (n *restoredNote) freeName(suffix string) string {
	const maxBytes = 63
	name := n.Table.Name + "_" + suffix
	if len(name) <= maxBytes && !slices.ContainsFunc(n.Descendants, func(t *catalog.Table) bool { return t.Name == name }) {
		return name
	}
	number := "_" + strconv.Itoa(len(n.Descendants)+1)
	return strings.ToValidUTF8(name[:min(len(name), maxBytes-len(number))], "") + number
}

// A tableRestore pairs the tables of a backup with those that are restored from them.
type tableRestore struct {
	backup *catalog.Schema
	// restored[i] is a reserved table with the triggers and policies of tree[i]. names has their qualified names.
	tree, restored []*catalog.Table
	names          []string
}

// beginTableRestore defines the reserved tables. It fails if the database cannot take them as they were.
func (c archiveCatalog) beginTableRestore(ctx context.Context, tx *txn.Tx, b catalog.Backup, q *archive.Prepare, note *restoredNote) (r *tableRestore, err error) {
	r = new(tableRestore)
	if r.tree, err = b.TableTree(c.sourceDatabase(q), q.Table); err != nil {
		return nil, err
	}
	if r.backup, err = b.Definitions(c.sourceDatabase(q)); err != nil {
		return nil, err
	}
	for _, t := range append([]*catalog.Table{note.Table}, note.Descendants...) {
		r.restored, r.names = append(r.restored, t.Copy()), append(r.names, t.QualifiedName())
	}
	for i, t := range r.restored {
		if !q.Bare {
			err = r.addRules(c.schema, i)
		} else if t.Security != nil {
			t.EditSecurity().Policies = nil // row security stays enabled, and so hides all rows
		}
		if err == nil {
			err = b.RequireRestorable(ctx, tx, c.schema, r.backup, t, r.names, q.Bare)
		}
		if err != nil {
			return nil, err
		}
	}
	if !q.Bare {
		_, err = r.foreignKeys(c.schema)
	}
	return r, err
}

// position returns the position in tree of the table with a qualified name, -1 if it is not restored.
func (r *tableRestore) position(name string) int {
	return slices.IndexFunc(r.tree, func(t *catalog.Table) bool { return t.QualifiedName() == name })
}

// keepsNames reports whether the tables are restored under their own names.
func (r *tableRestore) keepsNames() bool { return r.names[0] == r.tree[0].QualifiedName() }

// addRules gives a restored table its triggers, and policies that name the restored tables. It fails if the table would be missing from
// a parent that exists.
func (r *tableRestore) addRules(schema *catalog.Schema, i int) (err error) {
	old, t := r.backup.Table(r.tree[i].QualifiedName()), r.restored[i]
	for _, parent := range r.backup.Parents(old) {
		if name := parent.QualifiedName(); r.keepsNames() && r.position(name) < 0 && schema.Table(name) != nil {
			return sqlstate.New(sqlstate.FeatureNotSupported, "table %q cannot be restored as a part of table %q", old.Name, parent.Name).
				With("", "Restore it under another name with --as, and then attach it or copy its rows.")
		}
	}
	t.Triggers = slices.Clone(old.Triggers)
	for j := range t.Triggers {
		t.Triggers[j].Inherited = t.Triggers[j].Inherited && i > 0
	}
	if r.keepsNames() || t.Security == nil {
		return nil
	}
	renamed := func(o *catalog.Table) *catalog.Table {
		if o == nil || r.position(o.QualifiedName()) < 0 {
			return o
		}
		return r.restored[r.position(o.QualifiedName())]
	}
	policies := t.EditSecurity().Policies
	for j := range policies {
		for _, sql := range []*string{&policies[j].Using, &policies[j].Check} {
			if slices.ContainsFunc(r.tree, func(o *catalog.Table) bool { return storedsql.Mentions(*sql, o.Name) }) {
				stored := catalog.StoredSQL{Part: catalog.Part{Kind: catalog.PolicyPart, Name: policies[j].Name}, Text: *sql, Table: old}
				if *sql, err = binder.RenameIn(r.backup, stored, renamed); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// publishTables creates the tables that reserveTables has reserved, and links them as they were.
func (c archiveCatalog) publishTables(ctx context.Context, tx *txn.Tx, b catalog.Backup, q *archive.Prepare, note *restoredNote) error {
	r, err := c.beginTableRestore(ctx, tx, b, q, note)
	if err != nil {
		return err
	}
	for i, t := range r.restored {
		for j := 0; i > 0 && j < len(r.tree); j++ {
			if slices.Contains(r.tree[i].Inheritance.Parents, r.tree[j].QualifiedName()) {
				relink(t, r.restored[j], r.tree[i], r.tree[j])
			}
		}
		err := b.PublishTable(ctx, tx, c.schema, c.sourceDatabase(q), r.tree[i], t, r.names)
		if err == nil {
			c.schema, err = c.schema.Reload(ctx, tx)
		}
		if err != nil {
			return err
		}
	}
	if q.Bare {
		return nil
	}
	return c.publishForeignKeys(ctx, tx, r)
}

// relink makes t a child of parent, as old was of oldParent. An inherited default follows the parent's to its new sequence.
func relink(t, parent, old, oldParent *catalog.Table) {
	h := t.EditInheritance()
	h.Parents, h.Bound = append(h.Parents, parent.QualifiedName()), old.Inheritance.Bound
	h.Linked, h.KeyParent = old.Inheritance.Linked, old.Inheritance.KeyParent
	for i := range t.Indexes {
		t.Indexes[i].Parent = old.IndexByID(t.Indexes[i].ID).Parent
	}
	for i, c := range old.Columns {
		if original := inheritance.Column(oldParent, c.Name); original != nil {
			t.Columns[i].Inherited = c.Inherited
			if c.Default == original.Default {
				t.Columns[i].Default = inheritance.Column(parent, c.Name).Default
			}
		}
	}
	for i, c := range old.Checks {
		if inheritance.Check(oldParent, c.Name) != nil {
			t.Checks[i].Inherited = c.Inherited
		}
	}
}
