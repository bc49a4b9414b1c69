package ddl

import (
	"cmp"
	"context"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/schema/schemaindex"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/state/syntax"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// The catalog calls an SQL schema a namespace, because catalog.Schema means all tables of a database.

// alteredSchemaName returns the schema that ALTER SCHEMA or COMMENT ON SCHEMA names, and false for other statements.
func alteredSchemaName(n *pgquery.Node) (name string, ok bool) {
	const schema = pgquery.ObjectType_OBJECT_SCHEMA
	switch {
	case n.GetRenameStmt().GetRenameType() == schema:
		return n.GetRenameStmt().Subname, true
	case n.GetAlterOwnerStmt().GetObjectType() == schema:
		return n.GetAlterOwnerStmt().Object.GetString_().GetSval(), true
	case n.GetCommentStmt().GetObjtype() == schema:
		return n.GetCommentStmt().Object.GetString_().GetSval(), true
	}
	return "", false
}

// createSchemaIn runs CREATE SCHEMA. One with elements must run in a transaction block.
func (ch *Change) createSchemaIn(ctx context.Context, tx *txn.Tx, schema *catalog.Schema) error {
	s := ch.node.GetCreateSchemaStmt()
	ch.notices = nil
	name, access := s.Schemaname, ch.newAccess(schema, catalog.SchemaObject, "")
	if s.Authrole != nil {
		owner, err := ch.newOwner(ctx, s.Authrole)
		if err != nil {
			return err
		}
		access = schema.AccessFor(owner, catalog.SchemaObject, "")
		name = cmp.Or(name, ch.Identity.LastAuthority().Roles.NameOf(owner))
	}
	if system.Exists(schema, name) && s.IfNotExists {
		ch.noticeSkipped("schema %q already exists", name)
		return nil
	}
	if err := checkNewSchema(schema, name); err != nil {
		return err
	}
	if _, err := schema.CreateNamespace(tx, catalog.Namespace{Name: name, Access: access}); err != nil || len(s.SchemaElts) == 0 {
		return err
	}
	return ch.createSchemaElements(ctx, name, access.OwnerID(), s.SchemaElts)
}

// checkNewSchema returns an error if no schema can be created with a name.
func checkNewSchema(schema *catalog.Schema, name string) error {
	switch {
	case strings.HasPrefix(name, "pg_"):
		return sqlstate.New(sqlstate.ReservedName, "unacceptable schema name %q", name).With(`The prefix "pg_" is reserved for system schemas.`, "")
	case system.Exists(schema, name):
		return sqlstate.New(sqlstate.DuplicateSchema, "schema %q already exists", name)
	}
	return nil
}

// isSchemaName reports whether a name can qualify that of an existing object. pg_temp can once the session has a temporary schema.
func isSchemaName(schema *catalog.Schema, name string) bool {
	return system.Exists(schema, name) || (name == catalog.OwnTemporary && schema.TemporaryNamespace() != "")
}

// findSchema returns the schema with a name. It fails for system schemas, and for the temporary ones of other sessions.
func findSchema(schema *catalog.Schema, name string) (*catalog.Namespace, error) {
	switch n := schema.Namespace(name); {
	case n != nil && (n.Temporary == 0 || name == schema.TemporaryNamespace()):
		return n, nil
	case system.Exists(schema, name):
		return nil, sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied: %q is a system schema", name)
	}
	return nil, sqlstate.New(sqlstate.UndefinedSchema, "schema %q does not exist", name)
}

// alterSchemaIn runs ALTER SCHEMA and COMMENT ON SCHEMA.
func (ch *Change) alterSchemaIn(ctx context.Context, tx *txn.Tx, schema *catalog.Schema) error {
	name, _ := alteredSchemaName(ch.node)
	old, err := findSchema(schema, name)
	if err != nil {
		return err
	}
	next := *old
	switch n := ch.node; {
	case n.GetCommentStmt() != nil:
		next.Comment = n.GetCommentStmt().Comment
	case n.GetAlterOwnerStmt() != nil:
		owner, err := ch.newOwner(ctx, n.GetAlterOwnerStmt().Newowner)
		if err != nil {
			return err
		}
		next.Access = old.EffectiveAccess().WithOwner(owner)
	default:
		next.Name = n.GetRenameStmt().Newname
		if err := checkNewSchema(schema, next.Name); err != nil {
			return err
		}
		if schema, err = ch.moveSchemaContents(tx, schema, old.Name, next.Name); err != nil {
			return err
		}
	}
	_, err = schema.AlterNamespace(tx, old, next)
	return err
}

// relationsOf returns the tables and the sequences of a schema, in the order in which they were created.
func relationsOf(schema *catalog.Schema, name string) (tables []*catalog.Table, sequences []*catalog.Sequence) {
	term := schemaindex.Namespace.Text(name)
	tables, sequences = slices.Collect(schema.TablesWith(term)), slices.Collect(schema.SequencesWith(term))
	slices.SortFunc(tables, func(a, b *catalog.Table) int {
		return cmp.Compare(system.PlaceOf(a, 0).Table, system.PlaceOf(b, 0).Table)
	})
	slices.SortFunc(sequences, func(a, b *catalog.Sequence) int { return cmp.Compare(system.SequenceOID(a), system.SequenceOID(b)) })
	return tables, sequences
}

// moveSchemaContents moves all objects of a schema to another one.
func (ch *Change) moveSchemaContents(tx *txn.Tx, schema *catalog.Schema, from, target string) (*catalog.Schema, error) {
	tables, sequences := relationsOf(schema, from)
	source := &catalog.Namespace{Name: from}
	schema, err := moveTypes(tx, schema, typesOf(schema, source), target)
	if err == nil {
		schema, err = ch.moveRoutines(tx, schema, functionsOf(schema, []*catalog.Namespace{source}), target)
	}
	if err != nil {
		return nil, err
	}
	for _, e := range extensionsOf(schema, source) {
		moved := *e
		moved.Namespace = target
		if schema, err = schema.AlterExtension(tx, moved); err != nil {
			return nil, err
		}
	}
	for _, q := range sequences {
		if schema, err = renameSequence(tx, schema, q, catalog.QualifiedName(target, q.Name)); err != nil {
			return nil, err
		}
	}
	for _, t := range tables {
		if schema, err = ch.moveTable(tx, schema, schema.Table(t.QualifiedName()), target); err != nil {
			return nil, err
		}
	}
	return schema, nil
}

// moveTypes moves types to another schema.
func moveTypes(tx *txn.Tx, schema *catalog.Schema, list []*catalog.Type, target string) (_ *catalog.Schema, err error) {
	for _, t := range list {
		t = schema.Types[t.QualifiedName()]
		moved := t.Copy()
		moved.Rename(target, t.Name)
		if schema.Types[moved.QualifiedName()] != nil || schema.Table(moved.QualifiedName()) != nil {
			return nil, sqlstate.New(sqlstate.DuplicateObject, "type %q already exists in schema %q", t.Name, target)
		}
		if schema, err = alterType(tx, schema, t, moved); err != nil {
			return nil, err
		}
	}
	return schema, nil
}

// moveTable moves a table to another schema, updates the foreign keys and views that refer to it, and returns the new catalog.
// The sequences of its columns stay where they are.
func (ch *Change) moveTable(tx *txn.Tx, schema *catalog.Schema, old *catalog.Table, target string) (*catalog.Schema, error) {
	if err := ch.Host.RefuseInUse(old); err != nil {
		return nil, err
	}
	t := old.Copy()
	t.Rename(catalog.QualifiedName(target, old.Name))
	next, err := schema.Alter(tx, old, t)
	if err == nil {
		next, err = renameReferences(tx, next, old.QualifiedName(), t.QualifiedName())
	}
	if err == nil {
		next, err = renameInFunctions(tx, next, old, t)
	}
	if err != nil {
		return nil, err
	}
	return renameInViews(tx, schema, next, old, t)
}

// setSchemaIn runs ALTER TABLE and ALTER SEQUENCE ... SET SCHEMA.
func (ch *Change) setSchemaIn(tx *txn.Tx, schema *catalog.Schema) error {
	s := ch.node.GetAlterObjectSchemaStmt()
	ch.notices = nil
	name := syntax.RelationName(schema, s.Relation)
	t, q := schema.Table(name), schema.Sequence(name)
	if t == nil && q == nil {
		_, err := binder.Relation(schema, ch.sql, s.Relation)
		if err != nil && s.MissingOk && sqlstate.Of(err) == sqlstate.UndefinedTable {
			ch.noticeSkipped("relation %q does not exist", s.Relation.Relname)
			return nil
		}
		if err != nil {
			return err
		}
	}
	namespace, _ := catalog.SplitName(name)
	if err := refuseTemporaryMove(namespace, s.Newschema); err != nil {
		return err
	}
	target, err := findSchema(schema, s.Newschema)
	if err != nil {
		return err
	}
	if q != nil {
		return moveSequence(tx, schema, q, target.Name)
	}
	if t.SchemaName() == target.Name {
		return nil
	}
	if err := refuseNameClash(schema, t, target.Name); err != nil {
		return err
	}
	for _, o := range t.Sequences {
		if q := schema.SequenceByID(o.Sequence); q != nil {
			if schema, err = renameSequence(tx, schema, q, catalog.QualifiedName(target.Name, q.Name)); err != nil {
				return err
			}
		}
	}
	_, err = ch.moveTable(tx, schema, schema.Table(name), target.Name)
	return err
}

// refuseNameClash returns an error if a schema has relations with the names of a table, its indexes or its sequences.
func refuseNameClash(schema *catalog.Schema, t *catalog.Table, target string) error {
	names := []string{t.Name}
	if t.HasPrimaryKey() {
		names = append(names, t.KeyName())
	}
	for _, x := range t.Indexes {
		names = append(names, x.Name)
	}
	for _, o := range t.Sequences {
		if q := schema.SequenceByID(o.Sequence); q != nil {
			names = append(names, q.Name)
		}
	}
	for _, name := range names {
		if schema.IsNameTaken(catalog.QualifiedName(target, name)) {
			return sqlstate.New(sqlstate.DuplicateTable, "relation %q already exists in schema %q", name, target)
		}
	}
	return nil
}

// moveSequence executes ALTER SEQUENCE SET SCHEMA.
func moveSequence(tx *txn.Tx, schema *catalog.Schema, q *catalog.Sequence, target string) error {
	name := catalog.QualifiedName(target, q.Name)
	t, _ := schema.OwnerOf(q)
	switch {
	case name == q.QualifiedName():
		return nil
	case t != nil:
		return sqlstate.New(sqlstate.FeatureNotSupported, "cannot move an owned sequence into another schema").
			With("Sequence \""+q.Name+"\" is linked to table \""+t.Name+"\".", "")
	case schema.IsNameTaken(name):
		return sqlstate.New(sqlstate.DuplicateTable, "relation %q already exists in schema %q", q.Name, target)
	}
	_, err := renameSequence(tx, schema, q, name)
	return err
}

// dropSchemas runs DROP SCHEMA.
func (ch *Change) dropSchemas(ctx context.Context, tx *txn.Tx, schema *catalog.Schema, d *pgquery.DropStmt) error {
	var dropped []*catalog.Namespace
	for _, n := range d.Objects {
		name := n.GetString_().GetSval()
		if d.MissingOk && !system.Exists(schema, name) {
			ch.noticeSkipped("schema %q does not exist", name)
			continue
		}
		namespace, err := findSchema(schema, name)
		if sqlstate.Of(err) == sqlstate.InsufficientPrivilege {
			return sqlstate.New(sqlstate.DependentObjects, "cannot drop schema %s because it is required by the database system", name)
		}
		if err != nil {
			return err
		}
		if !slices.Contains(dropped, namespace) {
			dropped = append(dropped, namespace)
		}
	}
	schema, err := ch.dropContents(ctx, tx, schema, dropped, d)
	for i := 0; err == nil && i < len(dropped); i++ {
		schema, err = schema.DropNamespace(tx, dropped[i])
	}
	return err
}

// dropContents drops the tables, sequences, functions and types of schemas. Without CASCADE it refuses if there are any.
func (ch *Change) dropContents(ctx context.Context, tx *txn.Tx, schema *catalog.Schema, dropped []*catalog.Namespace, d *pgquery.DropStmt) (*catalog.Schema, error) {
	r := newDropSet(ctx, true)
	var names, depends []string
	for _, n := range dropped {
		tables, sequences := relationsOf(schema, n.Name)
		add := func(kind, name, qualified string) {
			description := kind + " " + system.QuotedName(schema, n.Name, name)
			r.cascaded, depends = append(r.cascaded, description), append(depends, description+" depends on schema "+n.Name)
			names, r.names[qualified] = append(names, qualified), true
		}
		for _, t := range tables {
			add(t.Kind(), t.Name, t.QualifiedName())
		}
		for _, q := range sequences {
			if t, _ := schema.OwnerOf(q); t == nil || t.SchemaName() != n.Name {
				add("sequence", q.Name, q.QualifiedName())
			}
		}
	}
	extensions := extensionsOf(schema, dropped...)
	for _, e := range extensions {
		r.cascaded = append(r.cascaded, "extension "+e.Name)
		depends = append(depends, "extension "+e.Name+" depends on schema "+e.Namespace)
	}
	functions := slices.DeleteFunc(functionsOf(schema, dropped), func(f *catalog.Function) bool { return f.Extension != "" })
	for _, f := range functions {
		description := describeFunction(f)
		r.cascaded, depends = append(r.cascaded, description), append(depends, description+" depends on schema "+f.SchemaName())
	}
	types := slices.DeleteFunc(typesOf(schema, dropped...), func(t *catalog.Type) bool { return t.Extension() != "" })
	for _, t := range types {
		r.cascaded, depends = append(r.cascaded, "type "+t.Name), append(depends, "type "+t.Name+" depends on schema "+t.SchemaName())
	}
	if len(depends) > 0 && d.Behavior != pgquery.DropBehavior_DROP_CASCADE {
		description := "schema " + dropped[0].Name + " because other objects depend on it"
		if len(dropped) > 1 {
			description = "desired object(s) because other objects depend on them"
		}
		return nil, sqlstate.New(sqlstate.DependentObjects, "cannot drop %s", description).With(strings.Join(depends, "\n"), "Use DROP ... CASCADE to drop the dependent objects too.")
	}
	r.add(types, functions)
	for _, name := range names {
		next, err := ch.dropNamed(tx, schema, name, r)
		if err != nil {
			return nil, err
		}
		if next != nil { // it may have been dropped with its table
			schema = next
		}
	}
	schema, err := ch.dropTypesAndFunctions(tx, schema, types, functions, r)
	for i := 0; err == nil && i < len(extensions); i++ {
		schema, err = ch.dropExtension(tx, schema, extensions[i], r)
	}
	if err != nil {
		return nil, err
	}
	ch.noticeCascade(r.cascaded)
	return schema, nil
}
