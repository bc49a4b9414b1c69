package ddl

import (
	"cmp"
	"context"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/state/acl"
	"github.com/phantomdb/phantomdb/query/internal/types/extension"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// extensionCommand returns the command of a statement about extensions or languages, and their names. It is empty for other statements.
func extensionCommand(n *pgquery.Node) (command string, names []*pgquery.Node) {
	const ofExtension, ofLanguage = pgquery.ObjectType_OBJECT_EXTENSION, pgquery.ObjectType_OBJECT_LANGUAGE
	switch comment := n.GetCommentStmt(); {
	case n.GetCreateExtensionStmt() != nil:
		return "CREATE EXTENSION", []*pgquery.Node{pgquery.MakeStrNode(n.GetCreateExtensionStmt().Extname)}
	case n.GetAlterExtensionStmt() != nil:
		return "ALTER EXTENSION", []*pgquery.Node{pgquery.MakeStrNode(n.GetAlterExtensionStmt().Extname)}
	case n.GetAlterObjectSchemaStmt().GetObjectType() == ofExtension:
		return "ALTER EXTENSION", []*pgquery.Node{n.GetAlterObjectSchemaStmt().Object}
	case comment.GetObjtype() == ofExtension, comment.GetObjtype() == ofLanguage:
		return "COMMENT", []*pgquery.Node{comment.Object}
	case n.GetAlterOwnerStmt().GetObjectType() == ofLanguage:
		return "ALTER LANGUAGE", []*pgquery.Node{n.GetAlterOwnerStmt().Object}
	case n.GetDropStmt().GetRemoveType() == ofExtension:
		return "DROP EXTENSION", n.GetDropStmt().Objects
	}
	return "", nil
}

func isAboutExtension(n *pgquery.Node) bool {
	command, _ := extensionCommand(n)
	return command != ""
}

// changeExtensionIn runs such a statement, and checks its privileges.
func (ch *Change) changeExtensionIn(ctx context.Context, tx *txn.Tx, schema *catalog.Schema) (err error) {
	ch.notices = nil
	_, names := extensionCommand(ch.node)
	drop := ch.node.GetDropStmt()
	r := newDropSet(ctx, drop.GetBehavior() == pgquery.DropBehavior_DROP_CASCADE)
	for i := 0; err == nil && i < len(names); i++ {
		name := names[i].GetString_().GetSval()
		available, installed := extension.Find(name), schema.Extensions[name]
		isBuiltIn := available != nil && available.IsBuiltIn
		switch a := ch.Identity.LastAuthority(); {
		case available == extension.PLpgSQL: // which has no row
		case ch.node.GetCreateExtensionStmt() != nil:
			err = ch.createExtension(tx, schema, available)
		case installed == nil && (drop.GetMissingOk() || isBuiltIn): // an earlier release may have created it
			ch.noticeSkipped("extension %q does not exist", name)
		case installed == nil:
			err = sqlstate.New(sqlstate.UndefinedObject, "extension %q does not exist", name)
		case a != nil && !a.Owns(installed.Access.OwnerID()):
			err = acl.Denied("must be owner of extension %s", name)
		case drop != nil:
			schema, err = ch.dropExtension(tx, schema, installed, r)
		default:
			err = ch.alterExtension(tx, schema, *installed)
		}
	}
	ch.noticeCascade(r.cascaded)
	return err
}

func (ch *Change) createExtension(tx *txn.Tx, schema *catalog.Schema, available *extension.Extension) error {
	s := ch.node.GetCreateExtensionStmt()
	e := catalog.Extension{Name: s.Extname, Namespace: cmp.Or(optionNamed(s.Options, "schema"), schema.CreationNamespace())}
	var denied error
	if a := ch.Identity.LastAuthority(); a != nil {
		e.Access = catalog.OwnedBy(cmp.Or(a.ID(), catalog.FirstRole))
		denied = a.Require(acl.DatabaseObject(ch.currentDatabase()), catalog.MayCreate)
	}
	switch {
	case available == nil:
		return sqlstate.New(sqlstate.FeatureNotSupported, "extension %q is not available", e.Name).With("", "The view pg_available_extensions lists those that are.")
	case s.IfNotExists && (schema.Extensions[e.Name] != nil || (denied != nil && available.IsBuiltIn)):
		ch.noticeSkipped("extension %q already exists", e.Name)
		return nil
	case schema.Extensions[e.Name] != nil:
		return sqlstate.New(sqlstate.DuplicateObject, "extension %q already exists", e.Name)
	}
	if err := cmp.Or(denied, checkVersion(available, s.Options), checkTargetSchema(schema, e.Namespace)); err != nil {
		return err
	}
	_, err := schema.CreateExtension(tx, e)
	return err
}

func optionNamed(options []*pgquery.Node, name string) string {
	for _, n := range options {
		if d := n.GetDefElem(); d.Defname == name {
			return d.Arg.GetString_().GetSval()
		}
	}
	return ""
}

func checkVersion(e *extension.Extension, options []*pgquery.Node) error {
	if version := optionNamed(options, "new_version"); version != "" && version != e.Version {
		return sqlstate.New(sqlstate.InvalidParameterValue, "extension %q has no version %q", e.Name, version).With("", "Its only version is "+e.Version+".")
	}
	return nil
}

// checkTargetSchema returns an error unless a schema can have the members of an extension.
func checkTargetSchema(schema *catalog.Schema, name string) (err error) {
	switch {
	case name == "":
		err = sqlstate.New(sqlstate.UndefinedSchema, "no schema has been selected to create in")
	case name == catalog.OwnTemporary || catalog.IsTemporary(name):
		err = sqlstate.New(sqlstate.FeatureNotSupported, "cannot move objects into or out of temporary schemas")
	case name != system.Catalog:
		_, err = findSchema(schema, name)
	}
	return err
}

func (ch *Change) alterExtension(tx *txn.Tx, schema *catalog.Schema, e catalog.Extension) (err error) {
	switch n := ch.node; {
	case n.GetAlterExtensionStmt() != nil:
		return checkVersion(extension.Find(e.Name), n.GetAlterExtensionStmt().Options)
	case n.GetCommentStmt() != nil:
		e.Comment = n.GetCommentStmt().Comment
	case n.GetAlterObjectSchemaStmt() != nil && n.GetAlterObjectSchemaStmt().Newschema != e.Namespace:
		e.Namespace = n.GetAlterObjectSchemaStmt().Newschema
		if err := cmp.Or(checkTargetSchema(schema, e.Namespace), ch.requireCreate(schema, e.Namespace)); err != nil {
			return err
		}
		types, _ := membersOf(schema, &e)
		if schema, err = moveTypes(tx, schema, types, e.Namespace); err != nil {
			return err
		}
		_, functions := membersOf(schema, &e) // whose keys have changed
		if schema, err = ch.moveRoutines(tx, schema, functions, e.Namespace); err != nil {
			return err
		}
	}
	_, err = schema.AlterExtension(tx, e)
	return err
}

func membersOf(schema *catalog.Schema, e *catalog.Extension) ([]*catalog.Type, []*catalog.Function) {
	functions := functionsOf(schema, []*catalog.Namespace{{Name: schema.Extensions[e.Name].Namespace}, {Name: system.Catalog}})
	return slices.DeleteFunc(schema.AllTypes(), func(t *catalog.Type) bool { return t.Extension() != e.Name }),
		slices.DeleteFunc(functions, func(f *catalog.Function) bool { return f.Extension != e.Name })
}

func (ch *Change) dropExtension(tx *txn.Tx, schema *catalog.Schema, e *catalog.Extension, r *dropSet) (*catalog.Schema, error) {
	schema, err := dropIndexesOfClasses(tx, schema, e, r)
	if err != nil {
		return nil, err
	}
	types, functions := membersOf(schema, e)
	schema, err = ch.dropTypesAndFunctions(tx, schema, types, functions, r)
	if err != nil {
		return nil, err
	}
	return schema.DropExtension(tx, e)
}

// dropIndexesOfClasses drops the indexes that have operator classes of an extension. Without CASCADE it fails if there is one.
func dropIndexesOfClasses(tx *txn.Tx, schema *catalog.Schema, e *catalog.Extension, r *dropSet) (_ *catalog.Schema, err error) {
	for _, t := range sortedTables(schema) {
		for _, x := range t.Indexes {
			if !x.NeedsExtension(e.Name) {
				continue
			}
			if !r.cascade {
				return nil, sqlstate.New(sqlstate.DependentObjects, "cannot drop extension %s because other objects depend on it", e.Name).
					With("index "+x.Name+" depends on one of its operator classes", "Use DROP ... CASCADE to drop the dependent objects too.")
			}
			r.cascaded = append(r.cascaded, "index "+x.Name)
			if schema, err = schema.DropIndex(tx, schema.Table(t.QualifiedName()), x); err != nil {
				return nil, err
			}
		}
	}
	return schema, nil
}

// refuseMember returns an error if an object that a statement is to drop or to change belongs to an extension.
func refuseMember(verb, description, extensionName string) error {
	if extensionName == "" {
		return nil
	}
	return sqlstate.New(sqlstate.DependentObjects, "cannot %s %s because extension %s requires it", verb, description, extensionName)
}

// extensionsOf returns the extensions in some schemas.
func extensionsOf(schema *catalog.Schema, namespaces ...*catalog.Namespace) []*catalog.Extension {
	return slices.DeleteFunc(schema.AllExtensions(), func(e *catalog.Extension) bool {
		return !slices.ContainsFunc(namespaces, func(n *catalog.Namespace) bool { return n.Name == e.Namespace })
	})
}
