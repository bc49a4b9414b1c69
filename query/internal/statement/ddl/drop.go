package ddl

import (
	"context"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/schema/inheritance"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// A droppable is a kind of object that DROP removes.
type droppable struct {
	name    string // in messages
	article string
	missing sqlstate.Code // the error if there is no such object
	drop    func(st *Change, tx *txn.Tx, schema *catalog.Schema, name string, r *dropSet) (next *catalog.Schema, err error)
	names   func(schema *catalog.Schema) []string
}

// A dropSet holds the objects that a DROP names, and those that it has dropped by CASCADE.
type dropSet struct {
	ctx      context.Context //nolint:containedctx // it lives for one statement
	names    map[string]bool // qualified names of relations
	numbers  map[uint32]bool // of types and functions
	cascade  bool
	cascaded []string // descriptions of other objects that were dropped
}

func newDropSet(ctx context.Context, cascade bool) *dropSet {
	return &dropSet{ctx: ctx, names: map[string]bool{}, numbers: map[uint32]bool{}, cascade: cascade}
}

// add notes that the statement drops some types and functions, so that they do not count as dependents.
func (r *dropSet) add(types []*catalog.Type, functions []*catalog.Function) {
	for _, t := range types {
		r.numbers[t.Number] = true
	}
	for _, f := range functions {
		r.numbers[f.Number] = true
	}
}

var droppables = map[pgquery.ObjectType]*droppable{
	pgquery.ObjectType_OBJECT_TABLE: {
		"table", "a table", sqlstate.UndefinedTable, (*Change).dropTable, func(s *catalog.Schema) []string { return s.Names(false) },
	},
	pgquery.ObjectType_OBJECT_VIEW: {
		"view", "a view", sqlstate.UndefinedTable, (*Change).dropView, func(s *catalog.Schema) []string { return s.Names(false) },
	},
	pgquery.ObjectType_OBJECT_MATVIEW: {
		"materialized view", "a materialized view", sqlstate.UndefinedTable, (*Change).dropMaterializedView, func(s *catalog.Schema) []string { return s.Names(false) },
	},
	pgquery.ObjectType_OBJECT_INDEX: {
		"index", "an index", sqlstate.UndefinedObject, (*Change).dropIndex, func(s *catalog.Schema) []string { return s.Names(true) },
	},
	pgquery.ObjectType_OBJECT_SEQUENCE: {
		"sequence", "a sequence", sqlstate.UndefinedTable, (*Change).dropSequence, sequenceNames,
	},
}

// dropObjects runs DROP.
func (ch *Change) dropObjects(ctx context.Context, tx *txn.Tx, schema *catalog.Schema) error {
	d := ch.node.GetDropStmt()
	ch.notices = nil
	kind := droppables[d.RemoveType]
	switch {
	case d.RemoveType == pgquery.ObjectType_OBJECT_SCHEMA:
		return ch.dropSchemas(ctx, tx, schema, d)
	case d.RemoveType == pgquery.ObjectType_OBJECT_TYPE, d.RemoveType == pgquery.ObjectType_OBJECT_DOMAIN:
		return ch.dropTypes(ctx, tx, schema, d)
	case isRoutine(d.RemoveType):
		return ch.dropFunctions(ctx, tx, schema, d)
	case d.RemoveType == pgquery.ObjectType_OBJECT_TRIGGER:
		return ch.dropTriggers(tx, schema, d)
	case kind == nil:
		return sqlstate.New(sqlstate.FeatureNotSupported, "DROP %s is not supported", objectName(d.RemoveType))
	}
	r := newDropSet(ctx, d.Behavior == pgquery.DropBehavior_DROP_CASCADE)
	var names []string
	for _, n := range d.Objects {
		name, err := ch.droppedName(schema, n.GetList().GetItems(), d.MissingOk)
		if err != nil {
			return err
		}
		if name != "" {
			names, r.names[name] = append(names, name), true
		}
	}
	before := schema
	for _, name := range names {
		if t := schema.Table(name); t != nil && t.IsPartitioned() {
			for _, below := range schema.Descendants(t) {
				r.names[below.QualifiedName()] = true
			}
		}
	}
	for _, name := range names {
		next, err := kind.drop(ch, tx, schema, name, r)
		_, bare := catalog.SplitName(name)
		switch {
		case err != nil:
			return err
		case next != nil:
			schema = next
		case schema.IsNameTaken(name):
			return errOtherKind(schema.Table(name), bare, kind)
		case before.IsNameTaken(name): // it has gone with another
		case d.MissingOk:
			ch.noticeSkipped("%s %q does not exist", kind.name, bare)
		default:
			return sqlstate.New(kind.missing, "%s %q does not exist", kind.name, bare).SuggestName(bare, kind.names(schema))
		}
	}
	ch.noticeCascade(r.cascaded)
	return nil
}

// errOtherKind refuses to drop a relation of a different kind than the statement names. t is nil if it is not a table or view.
func errOtherKind(t *catalog.Table, name string, kind *droppable) error {
	err := sqlstate.New(sqlstate.WrongObjectType, "%q is not %s", name, kind.article)
	if t == nil {
		return err
	}
	return err.With("", "Use DROP "+strings.ToUpper(t.Kind())+" to remove a "+t.Kind()+".")
}

// droppedName returns the qualified name of an object to drop. It is empty if the schema does not exist and need not.
func (ch *Change) droppedName(schema *catalog.Schema, items []*pgquery.Node, missingOK bool) (qualified string, err error) {
	space, name := parse.QualifiedName(items)
	switch {
	case system.Lookup(schema, space, name) != nil:
		return "", sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied: %q is a system catalog", name)
	case space == "" || isSchemaName(schema, space):
		return schema.Lookup(space, name), nil
	case missingOK:
		ch.noticeSkipped("schema %q does not exist", space)
		return "", nil
	}
	return "", sqlstate.New(sqlstate.UndefinedSchema, "schema %q does not exist", space)
}

// The functions below drop an object, with CASCADE also its dependents, and return the schema without it. They
// return nil if there is no object of their kind with that name.

func (ch *Change) dropTable(tx *txn.Tx, schema *catalog.Schema, name string, r *dropSet) (*catalog.Schema, error) {
	t := schema.Table(name)
	if t == nil || t.View != nil {
		return nil, nil
	}
	return ch.dropRelation(tx, schema, t, r)
}

func (ch *Change) dropView(tx *txn.Tx, schema *catalog.Schema, name string, r *dropSet) (*catalog.Schema, error) {
	t := schema.Table(name)
	if t == nil || !t.IsView() {
		return nil, nil
	}
	return ch.dropRelation(tx, schema, t, r)
}

func (ch *Change) dropMaterializedView(tx *txn.Tx, schema *catalog.Schema, name string, r *dropSet) (*catalog.Schema, error) {
	t := schema.Table(name)
	if t == nil || !t.IsMaterialized() {
		return nil, nil
	}
	return ch.dropRelation(tx, schema, t, r)
}

// dropNamed drops a table, a view or a sequence.
func (ch *Change) dropNamed(tx *txn.Tx, schema *catalog.Schema, name string, r *dropSet) (*catalog.Schema, error) {
	if t := schema.Table(name); t != nil {
		return ch.dropRelation(tx, schema, t, r)
	}
	return ch.dropSequence(tx, schema, name, r)
}

// dropRelation drops a table or a view, with the sequences that it owns. With CASCADE it also drops the views, foreign keys
// and stored SQL that depend on them; without, it fails if there are any.
func (ch *Change) dropRelation(tx *txn.Tx, schema *catalog.Schema, t *catalog.Table, r *dropSet) (*catalog.Schema, error) {
	schema, err := ch.dropTableDependents(tx, schema, t, r)
	if err == nil && t.IsParent() {
		schema, err = ch.dropChildren(tx, schema, t, r)
	}
	if err == nil {
		schema, err = ch.dropReferencesToSequences(tx, schema, t, t.Sequences, "table "+t.Name, r)
	}
	if err != nil {
		return nil, err
	}
	return schema.Drop(tx, schema.Table(t.QualifiedName()))
}

func (ch *Change) dropIndex(tx *txn.Tx, schema *catalog.Schema, name string, r *dropSet) (*catalog.Schema, error) {
	t, x := schema.Index(name)
	if keyed := schema.IndexedTable(name); t == nil && keyed != nil {
		t, x = keyed, inheritance.PrimaryKey(keyed)
	}
	switch {
	case t == nil:
		return nil, nil
	case x.Constraint:
		return nil, sqlstate.New(sqlstate.DependentObjects, "cannot drop index %s because constraint %s on table %s requires it", x.Name, x.Name, t.Name).
			With("", "You can drop constraint "+x.Name+" on table "+t.Name+" instead.")
	}
	schema, err := dropIndexDependents(tx, schema, t, x, r)
	if err == nil {
		schema, err = ch.dropReferencesTo(tx, schema, name, nil, "index "+x.Name, r)
	}
	if err != nil {
		return nil, err
	}
	t = schema.Table(t.QualifiedName()).Copy()
	binder.MoveIndexComment(t, x.Name, "")
	return schema.DropIndex(tx, t, x)
}

func (ch *Change) dropSequence(tx *txn.Tx, schema *catalog.Schema, name string, r *dropSet) (*catalog.Schema, error) {
	q := schema.Sequence(name)
	if q == nil {
		return nil, nil
	}
	if t, i := schema.OwnerOf(q); t != nil && t.Columns[i].Identity != "" {
		return nil, sqlstate.New(sqlstate.DependentObjects, "cannot drop sequence %s because column %s of table %s requires it", q.Name, t.Columns[i].Name, t.Name).
			With("", "You can drop column "+t.Columns[i].Name+" of table "+t.Name+" instead.")
	}
	schema, err := ch.dropReferencesTo(tx, schema, name, nil, "sequence "+q.Name, r)
	if err != nil {
		return nil, err
	}
	return schema.DropSequence(tx, q)
}
