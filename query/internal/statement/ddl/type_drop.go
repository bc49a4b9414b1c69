package ddl

import (
	"cmp"
	"context"
	"maps"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/schema/storedsql"
	"github.com/phantomdb/phantomdb/query/internal/state/syntax"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// dropTypes runs DROP TYPE and DROP DOMAIN.
func (ch *Change) dropTypes(ctx context.Context, tx *txn.Tx, schema *catalog.Schema, d *pgquery.DropStmt) error {
	var list []*catalog.Type
	for _, n := range d.Objects {
		names := n.GetTypeName().Names
		t, err := ch.findOwnedType(schema, names, d.RemoveType == pgquery.ObjectType_OBJECT_DOMAIN, true)
		switch code := sqlstate.Of(err); {
		case d.MissingOk && (code == sqlstate.UndefinedObject || code == sqlstate.UndefinedSchema):
			_, name := parse.QualifiedName(names)
			ch.noticeSkipped("type %q does not exist", name)
		case err != nil:
			return err
		case t.Extension() != "":
			return refuseMember("drop", "type "+t.Name, t.Extension())
		case len(n.GetTypeName().ArrayBounds) > 0:
			return sqlstate.New(sqlstate.DependentObjects, "cannot drop type %s[] because type %s requires it", t.Name, t.Name)
		default:
			list = append(list, t)
		}
	}
	r := newDropSet(ctx, d.Behavior == pgquery.DropBehavior_DROP_CASCADE)
	_, err := ch.dropTypesAndFunctions(tx, schema, list, nil, r)
	ch.noticeCascade(r.cascaded)
	return err
}

// dropTypesAndFunctions drops some types and functions, and returns the new schema. It drops the newest of each kind first, and the
// types before the functions, as each can need those that follow. It sorts both lists.
func (ch *Change) dropTypesAndFunctions(tx *txn.Tx, schema *catalog.Schema, types []*catalog.Type, functions []*catalog.Function, r *dropSet) (_ *catalog.Schema, err error) {
	r.add(types, functions)
	slices.SortFunc(types, func(a, b *catalog.Type) int { return cmp.Compare(b.Number, a.Number) })
	slices.SortFunc(functions, func(a, b *catalog.Function) int { return cmp.Compare(b.Number, a.Number) })
	for i := 0; err == nil && i < len(types); i++ {
		schema, err = ch.dropType(tx, schema, types[i], r)
	}
	for i := 0; err == nil && i < len(functions); i++ {
		schema, err = ch.dropFunction(tx, schema, functions[i], r)
	}
	return schema, err
}

// dropType drops a type unless it has gone already, with CASCADE also what depends on it.
func (ch *Change) dropType(tx *txn.Tx, schema *catalog.Schema, t *catalog.Type, r *dropSet) (*catalog.Schema, error) {
	if t = schema.Types[t.QualifiedName()]; t == nil {
		return schema, nil
	}
	r.numbers[t.Number] = true
	schema, err := dropDependents(schema, ch.dependentsOf(tx, schema, t, r), "type "+t.Name, r)
	if err != nil {
		return nil, err
	}
	return schema.DropType(tx, t)
}

// dependentsOf returns what depends on a type: tables first, as they can need the domains and functions too.
func (ch *Change) dependentsOf(tx *txn.Tx, schema *catalog.Schema, typ *catalog.Type, r *dropSet) (list []dependent) {
	var parts []catalog.StoredSQL
	for _, t := range sortedTables(schema) {
		if t.Dependencies.HasType(typ) {
			for _, p := range partsWithType(schema, t, typ) {
				parts = append(parts, catalog.StoredSQL{Part: p, Table: t})
			}
		}
	}
	for _, d := range schema.AllTypes() {
		switch {
		case r.numbers[d.Number]:
		case d.Composite != nil && typ.IsFieldOf(d.ValueType()):
			list = append(list, dependent{"a column of composite type " + d.Name, func(*catalog.Schema) (*catalog.Schema, error) {
				return nil, sqlstate.New(sqlstate.FeatureNotSupported, "dropping a field of composite type %s is not supported", d.Name).With("", "Drop that type first.")
			}})
		case schema.DomainDependencies(d).HasType(typ):
			parts = append(parts, catalog.StoredSQL{Domain: d})
		}
	}
	for _, key := range slices.Sorted(maps.Keys(schema.Functions)) {
		f := schema.Functions[key]
		if f.HasType(typ) || slices.ContainsFunc(f.Args, func(a catalog.Argument) bool { return namesType(schema, a.Default, typ) }) || bodyNamesType(schema, f, typ) {
			parts = append(parts, catalog.StoredSQL{Function: f})
		}
	}
	return append(list, ch.dependentsInSQL(tx, schema, parts, r)...)
}

// partsWithType returns a view as a whole, or the columns of a table that have a type, and the parts whose SQL uses it.
func partsWithType(schema *catalog.Schema, t *catalog.Table, typ *catalog.Type) (list []catalog.Part) {
	if t.View != nil {
		return []catalog.Part{{Kind: catalog.ViewPart}}
	}
	for _, c := range t.Columns {
		if !c.Dropped() && (typ.IsTypeOf(c.Type) || c.Domain == typ.QualifiedName()) {
			list = append(list, catalog.Part{Kind: catalog.GeneratedPart, Name: c.Name})
		}
	}
	return append(list, schema.PartsThatUse(t, func(d *catalog.Dependencies) bool { return d.HasType(typ) })...)
}

// namesType reports whether a default names a type.
func namesType(schema *catalog.Schema, sql string, typ *catalog.Type) bool {
	return storedsql.Mentions(sql, typ.Name) && schema.DependenciesOf(&catalog.Table{Columns: []catalog.Column{{Default: sql}}}).HasType(typ)
}

// bodyNamesType reports whether a function has a standard body that names a type.
func bodyNamesType(schema *catalog.Schema, f *catalog.Function, typ *catalog.Type) bool {
	if f.Options.StandardBody() == nil || !storedsql.Mentions(f.Body, typ.Name) {
		return false
	}
	statements := &catalog.Table{View: &catalog.View{Query: f.Body}}
	return schema.DependenciesOf(statements).HasType(typ)
}

// alterTableWithSQL runs an ALTER TABLE as a part of the statement, and returns the new schema. Outside a transaction block it can return
// errRewrite.
func (ch *Change) alterTableWithSQL(ctx context.Context, tx *txn.Tx, schema *catalog.Schema, sql string) (_ *catalog.Schema, err error) {
	inner := ch.part(sql, nil)
	inner.isCascade = true
	if inner.node, err = syntax.ParseOne(sql); err != nil {
		return nil, err
	}
	if schema, err = schema.Reserve(ctx, tx, 1); err != nil {
		return nil, err
	}
	if _, err := inner.alterTableIn(ctx, tx, schema); err != nil {
		return nil, err
	}
	return ch.reloadSchema(ctx, tx, schema)
}

// reloadSchema returns the schema with the changes that a transaction has made.
func (ch *Change) reloadSchema(ctx context.Context, tx *txn.Tx, schema *catalog.Schema) (*catalog.Schema, error) {
	schema, err := schema.Reload(ctx, tx)
	if err != nil {
		return nil, err
	}
	return ch.Host.UnderSearchPath(schema), nil
}

// typesOf returns the types of some schemas, in the order in which they were created.
func typesOf(schema *catalog.Schema, namespaces ...*catalog.Namespace) []*catalog.Type {
	return slices.DeleteFunc(schema.AllTypes(), func(t *catalog.Type) bool {
		return !slices.ContainsFunc(namespaces, func(n *catalog.Namespace) bool { return n.Name == t.SchemaName() })
	})
}
