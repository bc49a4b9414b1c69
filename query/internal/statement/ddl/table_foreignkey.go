package ddl

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/schema/schemaindex"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/state/acl"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// dropForeignKeys drops foreign keys whose referenced key is dropped with CASCADE.
func dropForeignKeys(tx *txn.Tx, schema *catalog.Schema, list []catalog.Referrer) (*catalog.Schema, error) {
	for _, r := range list {
		t := schema.Table(r.From.QualifiedName())
		c := t.Copy()
		c.ForeignKeys = slices.DeleteFunc(c.ForeignKeys, func(k catalog.ForeignKey) bool { return k.ID == r.ID })
		var err error
		if schema, err = schema.Alter(tx, t, c); err != nil {
			return nil, err
		}
	}
	return schema, nil
}

// describeForeignKeys returns "constraint c on table t" for each foreign key, for the notice of CASCADE.
func describeForeignKeys(schema *catalog.Schema, list []catalog.Referrer) []string {
	lines := make([]string, len(list))
	for i, r := range list {
		lines[i] = "constraint " + r.Name + " on table " + system.QuotedName(schema, r.From.SchemaName(), r.From.Name)
	}
	return lines
}

// noticeCascade adds a notice about objects that CASCADE has dropped.
func (ch *Change) noticeCascade(objects []string) {
	const text = "drop cascades to "
	switch len(objects) {
	case 0:
	case 1:
		ch.notices = append(ch.notices, sqlstate.New(sqlstate.Success, "%s", text+objects[0]))
	default:
		ch.notices = append(ch.notices, sqlstate.New(sqlstate.Success, text+"%d other objects", len(objects)).With(text+strings.Join(objects, "\n"+text), ""))
	}
}

// refusePendingChecks refuses to alter a table whose rows have caused deferred checks. Checks that only read it find it again later, unless
// it changes one of its foreign keys.
func (ch *Change) refusePendingChecks(tx *txn.Tx, old, next *catalog.Table) error {
	if n := len(old.ForeignKeys); n > 0 && (n > len(next.ForeignKeys) || !reflect.DeepEqual(old.ForeignKeys, next.ForeignKeys[:n])) {
		return ch.Host.RefusePendingChecks(tx, "ALTER TABLE", old)
	}
	return ch.Host.RefuseOwnPendingChecks(tx, "ALTER TABLE", old)
}

// dropTableDependents drops the foreign keys that refer to a table and the views that read it, before the table is
// dropped. Without CASCADE it fails if there are any that the statement does not drop itself.
func (ch *Change) dropTableDependents(tx *txn.Tx, schema *catalog.Schema, t *catalog.Table, r *dropSet) (*catalog.Schema, error) {
	if err := ch.Host.RefuseOwnPendingChecks(tx, "DROP TABLE", t); err != nil {
		return nil, err
	}
	list := slices.DeleteFunc(schema.ReferencesTo(t.QualifiedName()), func(k catalog.Referrer) bool { return r.names[k.From.QualifiedName()] })
	if len(list) > 0 && !r.cascade {
		return nil, binder.ErrDependents(list, "table "+t.Name, "table "+t.Name)
	}
	r.cascaded = append(r.cascaded, describeForeignKeys(schema, list)...)
	schema, err := dropForeignKeys(tx, schema, list)
	if err != nil {
		return nil, err
	}
	if schema, err = ch.dropReferencesTo(tx, schema, t.QualifiedName(), nil, t.Kind()+" "+t.Name, r); err != nil {
		return nil, err
	}
	return ch.dropFunctionsOfRowType(tx, schema, t, r)
}

// dropIndexDependents drops the foreign keys that need an index, before the index is dropped. Without CASCADE it fails
// if there are any.
func dropIndexDependents(tx *txn.Tx, schema *catalog.Schema, t *catalog.Table, x catalog.Index, r *dropSet) (*catalog.Schema, error) {
	list := binder.IndexReferrers(schema, t, x)
	if len(list) > 0 && !r.cascade {
		return nil, binder.ErrDependents(list, "index "+x.Name, "index "+x.Name)
	}
	r.cascaded = append(r.cascaded, describeForeignKeys(schema, list)...)
	return dropForeignKeys(tx, schema, list)
}

// renameReferences makes foreign keys and children refer to the new name of a table. Both names are qualified.
func renameReferences(tx *txn.Tx, schema *catalog.Schema, from, to string) (*catalog.Schema, error) {
	for t := range schema.TablesWith(schemaindex.Parent.Text(from)) {
		c := t.Copy()
		parents := c.EditInheritance().Parents
		parents[slices.Index(parents, from)] = to
		var err error
		if schema, err = schema.Alter(tx, t, c); err != nil {
			return nil, err
		}
	}
	for t := range schema.TablesWith(schemaindex.References.Text(from)) {
		c := t.Copy()
		for i := range c.ForeignKeys {
			if k := &c.ForeignKeys[i]; k.References == from {
				k.References = to
			}
		}
		var err error
		if schema, err = schema.Alter(tx, t, c); err != nil {
			return nil, err
		}
	}
	return schema, nil
}

// truncatedTables returns the tables of a TRUNCATE, and checks the privilege on them. With CASCADE it adds the tables
// that refer to them; without, such a table is an error.
func (ch *Change) truncatedTables(tx *txn.Tx, schema *catalog.Schema, s *pgquery.TruncateStmt) (list []*catalog.Table, err error) {
	var inherited []*catalog.Table // these need no privilege
	for _, n := range s.Relations {
		t, err := binder.Table(schema, ch.sql, n.GetRangeVar())
		if err != nil {
			return nil, err
		}
		if !slices.Contains(list, t) {
			list = append(list, t)
		}
		if n.GetRangeVar().Inh {
			inherited = append(inherited, schema.Descendants(t)...)
		} else if t.IsPartitioned() {
			return nil, sqlstate.New(sqlstate.WrongObjectType, "cannot truncate only a partitioned table")
		}
	}
	for _, t := range inherited {
		if !slices.Contains(list, t) {
			list = append(list, t)
		}
	}
	for i := 0; i < len(list); i++ {
		if err := ch.Host.RefuseOwnPendingChecks(tx, "TRUNCATE", list[i]); err != nil {
			return nil, err
		}
		for _, r := range schema.ReferencesTo(list[i].QualifiedName()) {
			switch {
			case slices.Contains(list, r.From):
			case s.Behavior != pgquery.DropBehavior_DROP_CASCADE:
				return nil, sqlstate.New(sqlstate.FeatureNotSupported, "cannot truncate a table referenced in a foreign key constraint").
					With(fmt.Sprintf("Table %q references %q.", r.From.Name, list[i].Name), fmt.Sprintf("Truncate table %q at the same time, or use TRUNCATE ... CASCADE.", r.From.Name))
			default:
				list = append(list, r.From)
				ch.notices = append(ch.notices, sqlstate.New(sqlstate.Success, "truncate cascades to table %q", r.From.Name))
			}
		}
	}
	for _, t := range list {
		if a := ch.Identity.LastAuthority(); a != nil && !slices.Contains(inherited, t) {
			if err := a.Require(acl.TableObject(t), catalog.MayTruncate); err != nil {
				return nil, err
			}
		}
	}
	return list, nil
}

// permitForeignKeysOff checks an ENABLE or DISABLE TRIGGER ALL that concerns foreign keys.
func (ch *Change) permitForeignKeysOff(ctx context.Context, old, t *catalog.Table) error {
	if old.ForeignKeysOff == t.ForeignKeysOff && slices.Equal(old.DisabledKeys, t.DisabledKeys) {
		return nil
	}
	a, err := ch.Host.Authority(ctx)
	if err == nil && !a.Super {
		err = acl.Denied("permission denied: only a superuser can disable or enable the foreign keys of table %q", t.Name)
	}
	return err
}
