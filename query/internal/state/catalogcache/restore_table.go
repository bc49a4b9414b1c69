package catalogcache

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/archive"
	"github.com/phantomdb/phantomdb/query/internal/schema/catalogedit"
	"github.com/phantomdb/phantomdb/query/internal/schema/inheritance"
	"github.com/phantomdb/phantomdb/txn"
)

// A parent is restored with its descendants. Under another name, theirs begin with that. A table leaves the parents that are not restored.

func nameInBackup(t *catalog.Table) string { return t.SchemaName() + "." + t.Name }

// reserveTables reserves the table of a restore and its descendants, and adds them to note.
func (c archiveCatalog) reserveTables(ctx context.Context, tx *txn.Tx, b catalog.Backup, q *archive.Prepare, note *restoredNote) (list []catalog.Relocation, err error) {
	reserve := func(name, as string) (*catalog.Table, error) {
		_, schema, err := c.db.lockSchema(ctx, tx, &catalogedit.Log{Direct: true})
		if err != nil {
			return nil, err
		}
		t, more, err := b.ReserveTable(ctx, tx, schema, c.sourceDatabase(q), name, as)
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

// publishTables creates the tables that reserveTables has reserved, and links them as they were.
func (c archiveCatalog) publishTables(ctx context.Context, tx *txn.Tx, b catalog.Backup, q *archive.Prepare, note *restoredNote) error {
	tree, err := b.TableTree(c.sourceDatabase(q), q.Table)
	if err != nil {
		return err
	}
	restored := append([]*catalog.Table{note.Table}, note.Descendants...)
	for i, t := range restored {
		for j := 0; i > 0 && j < len(tree); j++ {
			if slices.Contains(tree[i].Inheritance.Parents, tree[j].QualifiedName()) {
				relink(t, restored[j], tree[i], tree[j])
			}
		}
		_, schema, err := c.db.lockSchema(ctx, tx, &catalogedit.Log{Direct: true})
		if err == nil {
			err = b.PublishTable(ctx, tx, schema, c.sourceDatabase(q), nameInBackup(tree[i]), t)
		}
		if err != nil {
			return err
		}
	}
	return nil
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
