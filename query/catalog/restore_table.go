package catalog

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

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
	return t, appendRelocations(nil, old, t), next.saveVersion(tx)
}

// Definitions returns the schema of a database in the backup.
func (b Backup) Definitions(database string) (*Schema, error) {
	db, err := b.database(database)
	if err != nil {
		return nil, err
	}
	return b.schema(db.Root())
}

// RequireRestorable returns an error unless s has or can get what t needs: a reserved table with the roles of backup, the definitions of
// its database. together are the qualified names of the tables that the restore creates. With bare, the cluster may lack roles.
func (b Backup) RequireRestorable(ctx context.Context, tx *txn.Tx, s, backup *Schema, t *Table, together []string, bare bool) error {
	missing, err := s.missingFor(backup, t, together)
	if err != nil {
		return err
	}
	if err := cmp.Or(b.requireOwnerOfTable(ctx, tx, t), b.requireOwners(ctx, tx, missing.definers())); err != nil || bare {
		return err
	}
	named := roleSet{}
	named.add(t.Access, t.Security)
	for _, f := range missing.Functions {
		named.add(f.Access, nil)
	}
	for _, of := range missing.Types {
		if s.Types[of.QualifiedName()] == nil {
			named.add(of.Access, nil)
		}
	}
	sequences, err := b.sequences(backup.root)
	for _, q := range sequences {
		isMissing := slices.ContainsFunc(missing.sequences, func(o *Sequence) bool { return o.ID == q.ID })
		if isMissing || slices.ContainsFunc(t.Sequences, func(o OwnedSequence) bool { return o.Sequence == q.ID }) {
			named.add(q.Access, nil)
		}
	}
	return cmp.Or(err, b.requireRoles(ctx, tx, named))
}

// leaveParents makes a table, which must be a copy, one without parents.
func (t *Table) leaveParents() {
	if t.Inheritance == nil {
		return
	}
	t.Unlink()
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
// drops the table's foreign keys and triggers, which the caller of PublishTable adds again.
func (s *Schema) renameRestored(t *Table, qualified string) {
	namespace, as := SplitName(qualified)
	comments := maps.Clone(t.Comments)
	free := func(name string) string {
		was := name
		if rest, ok := strings.CutPrefix(name, t.Name+"_"); ok {
			name = as + "_" + rest
		}
		for i, first := 1, name; s.IsNameTaken(QualifiedName(namespace, name)); i++ {
			name = first + strconv.Itoa(i)
		}
		for _, prefix := range []string{"", IndexCommentPrefix} {
			if text, ok := t.Comments[prefix+was]; ok {
				comments[prefix+name] = text
			}
		}
		return name
	}
	for i := range t.Indexes {
		t.Indexes[i].Name = free(t.Indexes[i].Name)
	}
	if t.Primary != "" {
		t.Primary = free(t.Primary)
	}
	t.Namespace, t.Name, t.Comments = storedNamespace(namespace), as, comments
	t.ForeignKeys, t.Triggers = nil, nil
	t.ForeignKeysOff, t.DisabledKeys = false, nil
}

// PublishTable creates t, the reserved form of a table old of the backup, which has passed RequireRestorable. It also restores its
// statistics, its sequences and its dependencies.
func (b Backup) PublishTable(ctx context.Context, tx *txn.Tx, s *Schema, database string, old, t *Table, together []string) error {
	if s.IsNameTaken(t.QualifiedName()) {
		return sqlstate.New(sqlstate.DuplicateTable, "relation %q already exists", t.Name)
	}
	db, err := b.database(database)
	if err != nil {
		return err
	}
	from, to, err := b.rolesAndThoseOf(ctx, tx)
	if err != nil {
		return err
	}
	t.mapRoles(from, to)
	if b, err = b.withRolesOf(ctx, tx); err != nil {
		return err
	}
	backup, err := b.schema(db.Root())
	if err != nil {
		return err
	}
	missing, err := s.missingFor(backup, t, together)
	if err != nil {
		return err
	}
	if of := b.get(db.Root().statisticsKey(old)); of != nil {
		if err := errors.Join(tx.Put(s.rootOrFirst().statisticsKey(t), of), s.rootOrFirst().logStatistics(ctx, tx, t.ID)); err != nil {
			return err
		}
	}
	if s, err = s.Reserve(ctx, tx, len(t.Sequences)+len(missing.sequences)+len(missing.Types)+len(missing.Functions)); err != nil {
		return err
	}
	for _, q := range missing.sequences {
		if _, s, err = b.restoreSequence(tx, s, db.Root(), q, *q); err != nil {
			return err
		}
	}
	if s, err = b.restoreSequences(tx, s, db.Root(), t); err != nil {
		return err
	}
	if s, t, err = s.restoreDependencies(tx, t, missing); err != nil {
		return err
	}
	if s, err = s.restoreClassExtensions(ctx, tx, backup, t); err != nil {
		return err
	}
	return s.nextVersion().putTable(tx, t)
}

// restoreSequence creates the sequence next, which continues q of the backup. The caller reserves its ID.
func (b Backup) restoreSequence(tx *txn.Tx, s *Schema, from *Root, q *Sequence, next Sequence) (created *Sequence, _ *Schema, err error) {
	next.Number = 0
	if created, s, err = s.CreateSequence(tx, next); err != nil {
		return nil, nil, err
	}
	if state := b.get(from.SequenceKey(q)); state != nil {
		err = tx.Put(s.root.SequenceKey(created), state)
	}
	return created, s, err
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
		next.Namespace = t.Namespace
		for n := 1; s.IsNameTaken(next.QualifiedName()); n++ {
			next.Name = q.Name + strconv.Itoa(n)
		}
		created, schema, err := b.restoreSequence(tx, s, from, q, next)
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
