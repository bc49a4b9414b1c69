package ddl

import (
	"cmp"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/routine"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/schema/storedsql"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/state/acl"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// routineForms has the kinds of objects that the catalog stores as functions.
var routineForms = map[pgquery.ObjectType]routine.Form{
	pgquery.ObjectType_OBJECT_FUNCTION: "", pgquery.ObjectType_OBJECT_PROCEDURE: "", pgquery.ObjectType_OBJECT_ROUTINE: "",
	pgquery.ObjectType_OBJECT_OPERATOR: routine.Operator, pgquery.ObjectType_OBJECT_AGGREGATE: routine.Aggregate, pgquery.ObjectType_OBJECT_CAST: routine.Cast,
}

func isRoutine(t pgquery.ObjectType) bool {
	_, ok := routineForms[t]
	return ok
}

// routineCommand returns the command of a statement that creates an operator, an aggregate or a cast, or that renames or moves a routine.
// It is empty for other statements.
func routineCommand(n *pgquery.Node) string {
	switch {
	case n.GetCreateCastStmt() != nil:
		return "CREATE CAST"
	case n.GetDefineStmt() != nil && isRoutine(n.GetDefineStmt().Kind):
		return "CREATE " + objectName(n.GetDefineStmt().Kind)
	case n.GetRenameStmt() != nil && isRoutine(n.GetRenameStmt().RenameType):
		return "ALTER " + objectName(n.GetRenameStmt().RenameType)
	case n.GetAlterObjectSchemaStmt() != nil && isRoutine(n.GetAlterObjectSchemaStmt().ObjectType):
		return "ALTER " + objectName(n.GetAlterObjectSchemaStmt().ObjectType)
	}
	return ""
}

// signatureOf returns the name and the parameters under which the catalog has the routine that a statement names.
func signatureOf(n *pgquery.Node) *pgquery.ObjectWithArgs {
	s := n.GetObjectWithArgs()
	switch {
	case s == nil:
		return &pgquery.ObjectWithArgs{Objname: []*pgquery.Node{pgquery.MakeStrNode(routine.CastName)}, Objargs: n.GetList().GetItems()}
	case len(s.Objargs) == 2 && s.Objargs[0].GetTypeName() == nil: // NONE
		return &pgquery.ObjectWithArgs{Objname: s.Objname, Objargs: s.Objargs[1:]}
	}
	return s
}

// changeRoutineIn runs a statement of routineCommand, and checks its privileges.
func (ch *Change) changeRoutineIn(tx *txn.Tx, schema *catalog.Schema) error {
	ch.notices = nil
	rename, move := ch.node.GetRenameStmt(), ch.node.GetAlterObjectSchemaStmt()
	if rename == nil && move == nil {
		return ch.createRoutine(tx, schema)
	}
	f, err := ch.findOwnedFunction(schema, cmp.Or(rename.GetRenameType(), move.GetObjectType()), signatureOf(cmp.Or(rename.GetObject(), move.GetObject())))
	if err != nil || move.GetNewschema() == f.SchemaName() {
		return err
	}
	namespace := cmp.Or(move.GetNewschema(), f.SchemaName())
	_, err = findSchema(schema, namespace)
	if move != nil {
		err = cmp.Or(checkTargetSchema(schema, f.SchemaName()), checkTargetSchema(schema, namespace), err)
	}
	if err := cmp.Or(refuseMember("alter", describeFunction(f), f.Extension), err, ch.requireCreate(schema, namespace)); err != nil {
		return err
	}
	next, err := renameRoutine(tx, schema, f, namespace, cmp.Or(rename.GetNewname(), f.Name))
	if err != nil {
		return err
	}
	return verifyCallers(schema, next, f)
}

func (ch *Change) requireCreate(schema *catalog.Schema, namespace string) error {
	if a := ch.Identity.LastAuthority(); a != nil && !a.Super {
		return a.RequireCreate(schema, namespace)
	}
	return nil
}

func (ch *Change) createRoutine(tx *txn.Tx, schema *catalog.Schema) error {
	f, err := binder.BindCreateRoutine(schema, ch.sql, ch.node)
	if err != nil {
		return err
	}
	f.Access = ch.newAccess(schema, catalog.FunctionObject, f.SchemaName())
	if !f.Form.IsCallable() { // only its function has privileges
		f.Access = catalog.OwnedBy(f.Access.OwnerID())
	}
	if f.Form == routine.Cast {
		err = ch.requireCastOwner(schema, f)
	} else {
		err = ch.requireCreate(schema, f.SchemaName())
	}
	if err == nil {
		err = ch.requireExecuteOfSupport(schema, f)
	}
	switch old := schema.Functions[f.Key()]; {
	case err != nil, old == nil:
	case f.Form == routine.Cast:
		err = sqlstate.New(sqlstate.DuplicateObject, "%s already exists", describeFunction(f))
	case !ch.node.GetDefineStmt().Replace:
		err = sqlstate.New(sqlstate.DuplicateFunction, "%s already exists", describeFunction(old))
	case old.Form != f.Form:
		err = sqlstate.New(sqlstate.WrongObjectType, "cannot change routine kind")
	case forbiddenChange(old, f) != "":
		err = sqlstate.New(sqlstate.InvalidFunction, "cannot %s", forbiddenChange(old, f))
	default:
		f.Access, f.Comment = old.Access, old.Comment
		err = ch.requireFunctionOwner(old)
	}
	if err == nil {
		_, err = ch.putOverload(tx, schema, f)
	}
	return err
}

// requireExecuteOfSupport returns an error unless the session's role may call the functions of a new operator or aggregate.
func (ch *Change) requireExecuteOfSupport(schema *catalog.Schema, f *catalog.Function) error {
	a := ch.Identity.LastAuthority()
	if a == nil || a.Super || f.Form == routine.Cast {
		return nil
	}
	for _, callee := range schema.Functions {
		calls := func(c routine.Clause) bool {
			return storedsql.Mentions(c.Text, callee.Name) && slices.Contains(storedsql.PinsOfCalls(c.Text, callee.SchemaName(), callee.Name), callee.Number)
		}
		if !slices.ContainsFunc(f.Support, calls) {
			continue
		}
		if err := a.Require(acl.FunctionObject(callee), catalog.MayExecute); err != nil {
			return err
		}
	}
	return nil
}

// requireCastOwner returns an error unless the session's role owns one of the types of a cast.
func (ch *Change) requireCastOwner(schema *catalog.Schema, f *catalog.Function) error {
	a := ch.Identity.LastAuthority()
	owns := func(p catalog.Argument) bool {
		t, table := cmp.Or(schema.DomainOf(p.Type), schema.EnumOf(p.Type)), system.TableOfRowType(schema, p.Type)
		return (t != nil && a.Owns(t.Access.OwnerID())) || (table != nil && a.Owns(table.Access.OwnerID()))
	}
	if a == nil || a.Super || slices.ContainsFunc(f.Args, owns) {
		return nil
	}
	return acl.Denied("must be owner of type %s or type %s", f.Args[0].SQL, f.Args[1].SQL)
}

func renameRoutine(tx *txn.Tx, schema *catalog.Schema, f *catalog.Function, namespace, name string) (*catalog.Schema, error) {
	renamed := &catalog.Function{Namespace: namespace, Name: name, Args: f.Args, Form: f.Form}
	if schema.Functions[renamed.Key()] != nil {
		return nil, sqlstate.New(sqlstate.DuplicateFunction, "%s already exists in schema %q", describeFunction(renamed), namespace)
	}
	schema, err := pinCallsOf(tx, schema, f)
	if err == nil { // it must take over no call of its new name
		schema, err = pinCallsOf(tx, schema, renamed)
	}
	if err != nil {
		return nil, err
	}
	return schema.RenameFunction(tx, schema.Functions[f.Key()], namespace, name)
}

// moveRoutines moves routines to another schema. Casts are in none.
func (ch *Change) moveRoutines(tx *txn.Tx, schema *catalog.Schema, list []*catalog.Function, target string) (next *catalog.Schema, err error) {
	next = schema
	for _, f := range list {
		if err == nil && f.Form != routine.Cast {
			next, err = renameRoutine(tx, next, f, target, f.Name)
		}
	}
	for i := 0; err == nil && i < len(list); i++ {
		err = verifyCallers(schema, next, list[i])
	}
	return next, err
}

// verifyCallers returns an error if a table or a view needs the former name of a routine: in the body of a function, or as the name of a
// column.
func verifyCallers(before, after *catalog.Schema, f *catalog.Function) error {
	calls := func(sql string) bool {
		return slices.Contains(storedsql.PinsOfCalls(sql, f.SchemaName(), f.Name), f.Number)
	}
	for _, old := range before.TablesByName(func(t *catalog.Table) bool {
		return t.Dependencies.HasFunction(f) || (t.View != nil && calls(t.View.Query)) ||
			slices.ContainsFunc(t.Policies(), func(p catalog.Policy) bool { return calls(p.Using) || calls(p.Check) })
	}) {
		t := after.Table(old.QualifiedName())
		if t.Dependencies.HasFunction(f) != old.Dependencies.HasFunction(f) || binder.VerifyTable(after, t) != nil {
			return sqlstate.New(sqlstate.FeatureNotSupported, "changing the name of %s that %s needs is not supported", describeFunction(f), describeRelation(after, t)).
				With("", "Drop the constraint, index, policy or view, and create it again afterwards.")
		}
	}
	if caller, err := verifyBodies(before, after, calls); err != nil {
		return sqlstate.New(sqlstate.FeatureNotSupported, "changing the name of %s that %s needs is not supported", describeFunction(f), describeFunction(caller)).
			With(sqlstate.MessageOf(err), "Give the call an alias in FROM.")
	}
	return nil
}
