package binder

import (
	"maps"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// BindRename binds the RENAME of a table, a view, a column, a constraint or an index. It returns the old and the new table
// definition. Both are nil if nothing changes.
func BindRename(schema *catalog.Schema, sql string, s *pgquery.RenameStmt) (old, t *catalog.Table, err error) {
	b := newDDLBinder(schema, sql)
	if t, x := schema.Index(relationName(schema, s.Relation)); t != nil || s.RenameType == pgquery.ObjectType_OBJECT_INDEX {
		return b.renameIndex(s, t, x)
	}
	relation := func(t pgquery.ObjectType) bool {
		return t == pgquery.ObjectType_OBJECT_TABLE || t == pgquery.ObjectType_OBJECT_VIEW || t == pgquery.ObjectType_OBJECT_MATVIEW
	}
	isColumn := s.RenameType == pgquery.ObjectType_OBJECT_COLUMN && relation(s.RelationType)
	isTrigger := s.RenameType == pgquery.ObjectType_OBJECT_TRIGGER
	if !isColumn && !isTrigger && !relation(s.RenameType) && s.RenameType != pgquery.ObjectType_OBJECT_TABCONSTRAINT {
		return nil, nil, b.unsupported(s.Relation, "RENAME of this kind of object")
	}
	kind := s.RenameType
	if isColumn {
		kind = s.RelationType
	}
	if old, err = b.relation(s.Relation); err == nil {
		err = refuseOtherKind(old, kind)
	}
	if err != nil {
		if s.MissingOk && sqlstate.Of(err) == sqlstate.UndefinedTable {
			return nil, nil, nil
		}
		return nil, nil, err
	}
	if err = refuseWhileMoving(old); err != nil {
		return nil, nil, err
	}
	t = old.Copy()
	if s.RenameType == pgquery.ObjectType_OBJECT_TABCONSTRAINT {
		return old, t, b.renameConstraint(t, s.Subname, s.Newname)
	}
	if isTrigger {
		return old, t, renameTrigger(t, s)
	}
	if !isColumn {
		newName := catalog.QualifiedName(t.Namespace, s.Newname)
		if schema.IsNameTaken(newName) {
			return nil, nil, sqlstate.New(sqlstate.DuplicateTable, "relation %q already exists", s.Newname)
		}
		t.Rename(newName)
		return old, t, nil
	}
	if err := b.renameTableColumn(t, s.Subname, s.Newname); err != nil {
		return nil, nil, err
	}
	return old, t, nil
}

// renameTableColumn renames a column of a table or a view, also in the stored SQL that refers to it.
func (b *ddlBinder) renameTableColumn(t *catalog.Table, oldName, newName string) error {
	i, err := tableColumn(t, oldName, 0)
	if err != nil {
		return err
	}
	if yieldKeyName(t, newName); t.Column(newName) >= 0 {
		return sqlstate.New(sqlstate.DuplicateColumn, "column %q of relation %q already exists", newName, t.Name)
	}
	t.Columns[i].Name = newName
	if t.View != nil {
		if err := b.renameViewResults(t); err != nil {
			return err
		}
	}
	if err := renameInGenerated(t, oldName, newName); err != nil {
		return err
	}
	if err := renameInIndexes(t, oldName, newName); err != nil {
		return err
	}
	if err := renameInTriggers(t, oldName, newName); err != nil {
		return err
	}
	return renameInChecks(t, oldName, newName)
}

// refuseOtherKind returns an error if ALTER VIEW or ALTER MATERIALIZED VIEW names a relation of another kind. ALTER
// TABLE accepts all kinds.
func refuseOtherKind(t *catalog.Table, named pgquery.ObjectType) error {
	if named == pgquery.ObjectType_OBJECT_VIEW && !t.IsView() {
		return sqlstate.New(sqlstate.WrongObjectType, "%q is not a view", t.Name)
	}
	if named == pgquery.ObjectType_OBJECT_MATVIEW && !t.IsMaterialized() {
		return sqlstate.New(sqlstate.WrongObjectType, "%q is not a materialized view", t.Name)
	}
	return nil
}

// renameIndex binds a RENAME of the index x of t, and returns the old and the new table definition. t is nil if there
// is no secondary index of that name; it then renames the primary key with that name.
func (b *ddlBinder) renameIndex(s *pgquery.RenameStmt, t *catalog.Table, x catalog.Index) (old, next *catalog.Table, err error) {
	name := s.Relation.Relname
	if t == nil {
		t = b.schema.IndexedTable(relationName(b.schema, s.Relation))
	}
	switch {
	case t == nil && s.MissingOk:
		return nil, nil, nil
	case t == nil:
		return nil, nil, sqlstate.New(sqlstate.UndefinedTable, "relation %q does not exist", name)
	}
	if err := refuseWhileMoving(t); err != nil {
		return nil, nil, err
	}
	next = t.Copy()
	if x.ID == 0 {
		return t, next, b.renameConstraint(next, name, s.Newname)
	}
	return t, next, b.renameIndexIn(next, name, s.Newname)
}

// renameIndexIn renames an index of t. It fails if the new name is taken.
func (b *ddlBinder) renameIndexIn(t *catalog.Table, name, newName string) error {
	if b.schema.IsNameTaken(catalog.QualifiedName(t.Namespace, newName)) {
		return sqlstate.New(sqlstate.DuplicateTable, "relation %q already exists", newName)
	}
	MoveIndexComment(t, name, newName)
	for i := range t.Indexes {
		if t.Indexes[i].Name == name {
			t.Indexes[i].Name = newName
		}
	}
	return nil
}

// MoveIndexComment gives the comment of an index to its new name, or removes it if that is "". Comments are stored by name, so the next
// index with the old name would inherit it. t must be a copy that still has the index.
func MoveIndexComment(t *catalog.Table, name, newName string) {
	prefixes := []string{catalog.IndexCommentPrefix}
	if !t.HasConstraint(name) || slices.ContainsFunc(t.Indexes, func(x catalog.Index) bool { return x.Name == name && x.Constraint }) {
		prefixes = append(prefixes, "") // otherwise that comment is of a check or a foreign key
	}
	t.Comments = maps.Clone(t.Comments)
	for _, prefix := range prefixes {
		if text, found := t.Comments[prefix+name]; found && newName != "" {
			t.Comments[prefix+newName] = text
		}
		delete(t.Comments, prefix+name)
	}
}

// renameConstraint renames a constraint of any kind, with its index if it has one.
func (b *ddlBinder) renameConstraint(t *catalog.Table, name, newName string) error {
	switch kind, i := findConstraint(t, name); {
	case !t.HasConstraint(name):
		return sqlstate.New(sqlstate.UndefinedObject, "constraint %q for table %q does not exist", name, t.Name)
	case kind != noConstraint && t.HasConstraint(newName):
		return sqlstate.New(sqlstate.DuplicateObject, "constraint %q for relation %q already exists", newName, t.Name)
	case kind == checkConstraint:
		t.Checks = slices.Clone(t.Checks)
		t.Checks[i].Name = newName
	case kind == foreignKeyConstraint:
		t.ForeignKeys = slices.Clone(t.ForeignKeys)
		t.ForeignKeys[i].Name = newName
	case name != t.KeyName():
		return b.renameIndexIn(t, name, newName)
	case b.schema.IsNameTaken(catalog.QualifiedName(t.Namespace, newName)):
		return sqlstate.New(sqlstate.DuplicateTable, "relation %q already exists", newName)
	default:
		t.Primary = newName
	}
	return nil
}
