package ddl

import (
	"context"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/schema/inheritance"
	"github.com/phantomdb/phantomdb/query/internal/state/syntax"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// commentIn runs COMMENT ON in tx: it stores the comment of a function, a relation or a part of one in the catalog.
func (ch *Change) commentIn(tx *txn.Tx, schema *catalog.Schema) error {
	s := ch.node.GetCommentStmt()
	if isRoutine(s.Objtype) {
		return ch.commentOnFunction(tx, schema, s)
	}
	items := s.Object.GetList().GetItems()
	if len(items) == 0 {
		return errCommentUnsupported(s.Objtype)
	}
	last := items[len(items)-1].GetString_().GetSval()
	parent := &pgquery.RangeVar{Relname: last, Location: -1}
	if isPartOfTable(s.Objtype) {
		if items = items[:len(items)-1]; len(items) == 0 {
			return sqlstate.New(sqlstate.SyntaxError, "column name must be qualified")
		}
		parent.Relname = items[len(items)-1].GetString_().GetSval()
	}
	if len(items) > 1 {
		parent.Schemaname = items[len(items)-2].GetString_().GetSval()
	}
	var t *catalog.Table
	switch s.Objtype {
	case pgquery.ObjectType_OBJECT_SEQUENCE:
		q := schema.Sequence(syntax.RelationName(schema, parent))
		if q == nil {
			return sqlstate.New(sqlstate.UndefinedTable, "relation %q does not exist", last)
		}
		next := *q
		next.Comment = s.Comment
		_, err := schema.AlterSequence(tx, q, next)
		return err
	case pgquery.ObjectType_OBJECT_INDEX:
		t = schema.IndexedTable(syntax.RelationName(schema, parent))
		if t == nil {
			return sqlstate.New(sqlstate.UndefinedTable, "relation %q does not exist", last)
		}
	case pgquery.ObjectType_OBJECT_TABLE, pgquery.ObjectType_OBJECT_VIEW, pgquery.ObjectType_OBJECT_MATVIEW, pgquery.ObjectType_OBJECT_COLUMN, pgquery.ObjectType_OBJECT_TABCONSTRAINT,
		pgquery.ObjectType_OBJECT_TRIGGER, pgquery.ObjectType_OBJECT_POLICY:
		var err error
		if t, err = binder.Relation(schema, ch.sql, parent); err != nil {
			return err
		}
	default:
		return errCommentUnsupported(s.Objtype)
	}
	next := t.Copy()
	if err := setComment(next, s.Objtype, last, s.Comment); err != nil {
		return err
	}
	_, err := schema.AlterSparingWriters(tx, next)
	return err
}

// isPartOfTable reports whether the name of an object in COMMENT ON begins with that of its table.
func isPartOfTable(kind pgquery.ObjectType) bool {
	return kind == pgquery.ObjectType_OBJECT_COLUMN || kind == pgquery.ObjectType_OBJECT_TABCONSTRAINT || kind == pgquery.ObjectType_OBJECT_TRIGGER ||
		kind == pgquery.ObjectType_OBJECT_POLICY
}

// commentOnFunction runs COMMENT ON FUNCTION in tx.
func (ch *Change) commentOnFunction(tx *txn.Tx, schema *catalog.Schema, s *pgquery.CommentStmt) error {
	f, err := ch.findOwnedFunction(schema, s.Objtype, signatureOf(s.Object))
	if err != nil {
		return err
	}
	next := *f
	next.Comment = s.Comment
	_, err = schema.PutFunction(tx, next)
	return err
}

// commentOnDatabase runs COMMENT ON DATABASE. As in PostgreSQL, an unknown database only causes a warning, so that a dump can
// be restored under another name.
func (ch *Change) commentOnDatabase(ctx context.Context, s *pgquery.CommentStmt) error {
	name := s.Object.GetString_().GetSval()
	err := ch.alterDatabase(ctx, name, func(db *catalog.Database) error {
		db.Comment = s.Comment
		return nil
	})
	if sqlstate.Of(err) != sqlstate.UndefinedDatabase {
		return err
	}
	ch.notices = append(ch.notices, sqlstate.New(sqlstate.Warning, "database %q does not exist", name))
	return nil
}

func errCommentUnsupported(kind pgquery.ObjectType) error {
	return sqlstate.New(sqlstate.FeatureNotSupported, "COMMENT ON %s is not supported", objectName(kind)).
		With("", "Databases, roles, schemas, tables, views, columns, indexes, constraints, triggers, policies, sequences, types and functions can have comments.")
}

// setComment sets the comment of a table, or of its column, index, constraint or trigger. t must be a private copy.
func setComment(t *catalog.Table, kind pgquery.ObjectType, name, text string) error {
	switch kind {
	case pgquery.ObjectType_OBJECT_TABLE, pgquery.ObjectType_OBJECT_VIEW, pgquery.ObjectType_OBJECT_MATVIEW:
		t.Comment = text
		return nil
	case pgquery.ObjectType_OBJECT_COLUMN:
		i := t.Column(name)
		if i < 0 || t.Columns[i].Hidden {
			return sqlstate.New(sqlstate.UndefinedColumn, "column %q of relation %q does not exist", name, t.Name)
		}
		t.Columns[i].Comment = text
		return nil
	case pgquery.ObjectType_OBJECT_POLICY:
		if t.Policy(name) < 0 {
			return errNoPolicy(t, name)
		}
		t.EditSecurity().Policies[t.Policy(name)].Comment = text
		return nil
	case pgquery.ObjectType_OBJECT_TRIGGER:
		i := t.Trigger(name)
		if i < 0 {
			return sqlstate.New(sqlstate.UndefinedObject, "trigger %q for table %q does not exist", name, t.Name)
		}
		t.Triggers[i].Comment = text
		return nil
	}
	if kind == pgquery.ObjectType_OBJECT_TABCONSTRAINT && !t.HasConstraint(name) {
		return sqlstate.New(sqlstate.UndefinedObject, "constraint %q for table %q does not exist", name, t.Name)
	}
	comments := map[string]string{}
	for name, text := range t.Comments {
		comments[name] = text
	}
	t.Comments = comments
	indexKey := catalog.IndexCommentPrefix + name
	_, isApart := comments[indexKey]
	hasIndex := slices.ContainsFunc(inheritance.Indexes(t), func(x catalog.Index) bool { return x.Name == name })
	switch {
	case kind == pgquery.ObjectType_OBJECT_INDEX && (isApart || t.HasConstraint(name)):
		comments[indexKey] = text
		return nil
	case kind != pgquery.ObjectType_OBJECT_INDEX && hasIndex && !isApart:
		comments[indexKey] = comments[name]
	}
	delete(comments, name)
	if text != "" {
		comments[name] = text
	}
	return nil
}
