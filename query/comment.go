package query

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/plan"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// commentIn runs COMMENT ON in tx: it stores the comment of a relation, column, index or constraint in the catalog.
func (st *statement) commentIn(tx *txn.Tx, schema *catalog.Schema) error {
	s := st.node.GetCommentStmt()
	items := s.Object.GetList().GetItems()
	if len(items) == 0 {
		return errCommentUnsupported(s.Objtype)
	}
	last := items[len(items)-1].GetString_().GetSval()
	parent := &pgquery.RangeVar{Relname: last, Location: -1}
	if s.Objtype == pgquery.ObjectType_OBJECT_COLUMN || s.Objtype == pgquery.ObjectType_OBJECT_TABCONSTRAINT {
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
		q := schema.Sequences[relationName(schema, parent)]
		if q == nil {
			return sqlstate.New(sqlstate.UndefinedTable, "relation %q does not exist", last)
		}
		next := *q
		next.Comment = s.Comment
		_, err := schema.AlterSequence(tx, q, next)
		return err
	case pgquery.ObjectType_OBJECT_INDEX:
		t = schema.IndexedTable(relationName(schema, parent))
		if t == nil {
			return sqlstate.New(sqlstate.UndefinedTable, "relation %q does not exist", last)
		}
	case pgquery.ObjectType_OBJECT_TABLE, pgquery.ObjectType_OBJECT_VIEW, pgquery.ObjectType_OBJECT_MATVIEW, pgquery.ObjectType_OBJECT_COLUMN, pgquery.ObjectType_OBJECT_TABCONSTRAINT:
		var err error
		if t, err = plan.Relation(schema, st.sql, parent); err != nil {
			return err
		}
	default:
		return errCommentUnsupported(s.Objtype)
	}
	next := t.Copy()
	if err := setComment(next, s.Objtype, last, s.Comment); err != nil {
		return err
	}
	_, err := schema.Alter(tx, t, next)
	return err
}

func errCommentUnsupported(kind pgquery.ObjectType) error {
	return sqlstate.New(sqlstate.FeatureNotSupported, "COMMENT ON %s is not supported", objectName(kind)).
		With("", "Tables, views, columns, indexes, constraints and sequences can have comments.")
}

// setComment sets the comment of a table, or of its column, index or constraint. t must be a private copy.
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
	}
	if kind == pgquery.ObjectType_OBJECT_TABCONSTRAINT && !t.HasConstraint(name) {
		return sqlstate.New(sqlstate.UndefinedObject, "constraint %q for table %q does not exist", name, t.Name)
	}
	comments := map[string]string{}
	for name, text := range t.Comments {
		comments[name] = text
	}
	if delete(comments, name); text != "" {
		comments[name] = text
	}
	t.Comments = comments
	return nil
}
