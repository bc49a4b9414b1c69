package catalog

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/storedsql"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// tableIDEnd is the length of the common prefix of all keys of a table in a bucket.
const tableIDEnd = prefixBytes - 2

// ReserveTable gives a table of a backup new IDs and a name in this database. PublishTable creates it when its
// rows are restored. It returns the renamed table, and the relocations from the keys in the backup to its new keys.
func (b Backup) ReserveTable(ctx context.Context, tx *txn.Tx, s *Schema, database, name, as string) (*Table, []Relocation, error) {
	db, err := b.database(database)
	if err != nil {
		return nil, nil, err
	}
	all, err := b.tables(db.Root())
	if err != nil {
		return nil, nil, err
	}
	i := slices.IndexFunc(all, func(t *Table) bool { return t.isNamed(name) })
	if as, err = s.resolveRestoredName(as); err != nil {
		return nil, nil, err
	}
	switch {
	case i < 0:
		return nil, nil, sqlstate.New(sqlstate.UndefinedTable, "the backup has no table %q in database %q", name, db.Name)
	case all[i].IsView():
		return nil, nil, sqlstate.New(sqlstate.WrongObjectType, "%q is a view, which has no rows to restore", name).With("", "Restore the database, or create the view again.")
	case s.IsNameTaken(as):
		_, as = SplitName(as)
		return nil, nil, sqlstate.New(sqlstate.DuplicateTable, "relation %q already exists", as)
	}
	if s, err = s.Reserve(ctx, tx, 1); err != nil {
		return nil, nil, err
	}
	old, t, next := all[i], all[i].Copy(), s.nextVersion()
	if t.Number = 0; next.root.id != 0 {
		next.Numbers++
		t.Number = next.Numbers
	}
	if err := next.assignID(t, old.Group.Method, old.Group.Buckets, old.Shard); err != nil {
		return nil, nil, err
	}
	s.renameRestored(t, as)
	t.leaveParents()
	if err := b.requireOwnerOfTable(ctx, tx, t); err != nil {
		return nil, nil, err
	}
	return t, appendRelocations(nil, old, t), next.saveVersion(tx)
}

// leaveParents makes a table, which must be a copy, one without parents.
func (t *Table) leaveParents() {
	if t.Inheritance == nil {
		return
	}
	h := t.EditInheritance()
	h.Parents, h.Bound = nil, nil
	for i := range t.Columns {
		t.Columns[i].Inherited = false
	}
	for i := range t.Checks {
		t.Checks[i].Inherited = false
	}
}

// TableTree returns a table of the backup and its descendants, none if there is no such table.
func (b Backup) TableTree(database, name string) ([]*Table, error) {
	db, err := b.database(database)
	if err != nil {
		return nil, err
	}
	all, err := b.tables(db.Root())
	s := &Schema{Tables: map[string]*Table{}}
	for _, t := range all {
		s.Tables[t.QualifiedName()] = t
	}
	if i := slices.IndexFunc(all, func(t *Table) bool { return t.isNamed(name) }); i >= 0 {
		return append([]*Table{all[i]}, s.Descendants(all[i])...), nil
	}
	return nil, err
}

// isNamed reports whether a table has a name as users write it: with its namespace, or without it for PublicNamespace.
func (t *Table) isNamed(name string) bool {
	return t.Namespace == "" && t.Name == name || t.SchemaName()+"."+t.Name == name
}

// resolveRestoredName returns the QualifiedName for "table" or "schema.table". It fails if the schema does not exist.
func (s *Schema) resolveRestoredName(text string) (string, error) {
	namespace, name, ok := strings.Cut(text, ".")
	switch {
	case !ok && s.Namespace(PublicNamespace) == nil:
		namespace = PublicNamespace
	case !ok:
		return text, nil
	case s.Namespace(namespace) != nil:
		return QualifiedName(namespace, name), nil
	}
	return "", sqlstate.New(sqlstate.UndefinedSchema, "schema %q does not exist", namespace).With("", "Create it before the table is restored.")
}

// renameRestored gives a restored table another QualifiedName, and its indexes and primary key unused names. It also
// drops the table's foreign keys and triggers.
func (s *Schema) renameRestored(t *Table, qualified string) {
	namespace, as := SplitName(qualified)
	free := func(name string) string {
		if rest, ok := strings.CutPrefix(name, t.Name+"_"); ok {
			name = as + "_" + rest
		}
		for i, first := 1, name; s.IsNameTaken(QualifiedName(namespace, name)); i++ {
			name = first + strconv.Itoa(i)
		}
		return name
	}
	for i := range t.Indexes {
		t.Indexes[i].Name = free(t.Indexes[i].Name)
	}
	if t.Primary != "" {
		t.Primary = free(t.Primary)
	}
	t.Namespace, t.Name = storedNamespace(namespace), as
	t.ForeignKeys, t.Triggers = nil, nil // the tables and functions that they refer to may be others here, or missing
}

// PublishTable creates a reserved table, with its privileges, statistics and sequences from the backup. It also restores
// the table's dependencies.
func (b Backup) PublishTable(ctx context.Context, tx *txn.Tx, s *Schema, database, name string, t *Table) error {
	if s.IsNameTaken(t.QualifiedName()) {
		return sqlstate.New(sqlstate.DuplicateTable, "relation %q already exists", t.Name)
	}
	if err := b.requireOwnerOfTable(ctx, tx, t); err != nil { // it may have been dropped since ReserveTable
		return err
	}
	b, err := b.withRolesOf(ctx, tx)
	if err != nil {
		return err
	}
	db, err := b.database(database)
	if err != nil {
		return err
	}
	all, err := b.tables(db.Root())
	if err != nil {
		return err
	}
	if i := slices.IndexFunc(all, func(t *Table) bool { return t.isNamed(name) }); i >= 0 {
		t.Access, t.Security = all[i].Access, all[i].Security
		namesTable := func(p Policy) bool { return storedsql.Mentions(p.Using+" "+p.Check, all[i].Name) }
		if t.QualifiedName() != all[i].QualifiedName() && slices.ContainsFunc(t.Policies(), namesTable) {
			t.Security.Policies = nil // which hides all rows: the others alone could show more than before
		}
		if of := b.get(db.Root().statisticsKey(all[i])); of != nil {
			if err := errors.Join(tx.Put(s.rootOrFirst().statisticsKey(t), of), s.rootOrFirst().logStatistics(ctx, tx, t.ID)); err != nil {
				return err
			}
		}
	}
	if s, err = s.Reserve(ctx, tx, len(t.Sequences)); err != nil {
		return err
	}
	if s, err = b.restoreSequences(tx, s, db.Root(), t); err != nil {
		return err
	}
	if t.Dependencies != nil {
		if s, err = s.Reserve(ctx, tx, len(t.Dependencies.Types)+len(t.Dependencies.Functions)); err != nil {
			return err
		}
		if s, t, err = s.restoreDependencies(tx, t); err != nil {
			return err
		}
	}
	if s, err = b.restoreOtherExtensions(ctx, tx, s, db.Root(), t); err != nil {
		return err
	}
	numbers, err := b.functionNumbers(db.Root(), s)
	if err != nil {
		return err
	}
	t = t.copyWithSQL()
	repin(t, numbers)
	return s.nextVersion().putTable(tx, t)
}

// restoreSequences creates new sequences for the columns of a restored table, which continue those in the
// backup. The caller reserves their IDs.
func (b Backup) restoreSequences(tx *txn.Tx, s *Schema, from *Root, t *Table) (*Schema, error) {
	all, err := b.sequences(from)
	if err != nil {
		return nil, err
	}
	owned := t.Sequences
	t.Sequences = nil
	for _, o := range owned {
		c, at := &t.Columns[o.Column], slices.IndexFunc(all, func(q *Sequence) bool { return q.ID == o.Sequence })
		if at < 0 {
			continue
		}
		q := all[at]
		next := *q
		next.Number, next.Namespace = 0, t.Namespace
		for n := 1; s.IsNameTaken(next.QualifiedName()); n++ {
			next.Name = q.Name + strconv.Itoa(n)
		}
		created, schema, err := s.CreateSequence(tx, next)
		if err != nil {
			return nil, err
		}
		if state := b.get(from.SequenceKey(q)); state != nil {
			err = tx.Put(schema.root.SequenceKey(created), state)
		}
		if err != nil {
			return nil, err
		}
		s = schema
		t.Own(o.Column, created.ID)
		c.Default = strings.ReplaceAll(c.Default, NextvalDefault(q.QualifiedName()), NextvalDefault(next.QualifiedName()))
	}
	return s, nil
}

// AbandonTable schedules the removal of the rows of a reserved table.
func AbandonTable(tx *txn.Tx, t *Table) error { return recordRemnant(tx, t, 0) }
