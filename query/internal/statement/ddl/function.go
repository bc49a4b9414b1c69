package ddl

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/routine"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// createFunctionIn runs CREATE FUNCTION.
func (ch *Change) createFunctionIn(ctx context.Context, tx *txn.Tx, schema *catalog.Schema) error {
	s := ch.node.GetCreateFunctionStmt()
	ch.notices = nil
	f, err := ch.bindFunction(schema, s)
	if err != nil {
		return err
	}
	if err := cmp.Or(ch.applySetClauses(f, s.Options), ch.permitLeakproof(s.Options)); err != nil {
		return err
	}
	if ch.Settings.Now()["check_function_bodies"] == "off" { // as in a dump, which has a standard body of 0.5.0 as a string
		f.Options = f.Options.Without(routine.Quoted)
	}
	old := schema.Functions[f.Key()]
	switch {
	case old != nil && !s.Replace:
		return sqlstate.New(sqlstate.DuplicateFunction, "function %q already exists with same argument types", f.Name)
	case old != nil && ch.requireFunctionOwner(old) != nil:
		return ch.requireFunctionOwner(old)
	case old != nil && old.Kind() != f.Kind():
		return sqlstate.New(sqlstate.WrongObjectType, "cannot change routine kind").With(strconv.Quote(f.Name)+" is a "+old.Kind()+".", "")
	case old != nil && forbiddenChange(old, f) != "":
		return sqlstate.New(sqlstate.InvalidFunction, "cannot %s", forbiddenChange(old, f)).
			With("", "Use DROP "+strings.ToUpper(f.Kind())+" "+f.Name+"("+f.Signature()+") first.")
	case old != nil:
		f.Access, f.Comment = old.Access, old.Comment
	default:
		f.Access = ch.newAccess(schema, catalog.FunctionObject, f.SchemaName())
	}
	put := ch.putFunction
	takesNewCalls := old == nil || f.Defaults() > old.Defaults() || f.Modes != old.Modes || !slices.EqualFunc(old.Args, f.Args, func(a, b catalog.Argument) bool { return a.Name == b.Name })
	isOther := func(o *catalog.Function) bool { return o != old }
	if takesNewCalls && (binder.HasBuiltInOverloads(f.Name) || slices.ContainsFunc(schema.FunctionsNamed(f.SchemaName(), f.Name), isOther)) {
		put = ch.putOverload
	}
	next, err := put(tx, schema, f)
	if err != nil {
		return err
	}
	return ch.Host.CheckBody(ctx, next, f)
}

// forbiddenChange describes a difference between a function and its replacement that would break its callers, "" if there is none.
func forbiddenChange(old, f *catalog.Function) string {
	sameColumn := func(a, b catalog.Argument) bool { return a.SQL == b.SQL && a.Name == b.Name }
	if system.TypeOID(old.Result) != system.TypeOID(f.Result) || old.Result.Domain != f.Result.Domain || old.Returns != f.Returns || old.Set != f.Set ||
		f.Returns == catalog.ReturnsRecord && !slices.EqualFunc(old.Outputs, f.Outputs, sameColumn) {
		return "change return type of existing function"
	}
	for i, a := range old.Args {
		if a.Name != "" && a.Name != f.Args[i].Name {
			return "change name of input parameter " + strconv.Quote(a.Name)
		}
	}
	if f.Defaults() < old.Defaults() {
		return "remove parameter defaults from existing function"
	}
	return ""
}

// dropFunctions runs DROP FUNCTION.
func (ch *Change) dropFunctions(ctx context.Context, tx *txn.Tx, schema *catalog.Schema, d *pgquery.DropStmt) error {
	var list []*catalog.Function
	for _, n := range d.Objects {
		f, err := ch.findFunction(schema, d.RemoveType, signatureOf(n))
		if err == nil {
			err = refuseMember("drop", describeFunction(f), f.Extension)
		}
		if err == nil && !ch.ownsNamespace(schema, f.SchemaName()) {
			err = ch.requireFunctionOwner(f)
		}
		if code := sqlstate.Of(err); d.MissingOk && (code == sqlstate.UndefinedFunction || code == sqlstate.UndefinedObject) {
			ch.noticeSkipped("%s", sqlstate.MessageOf(err))
			continue
		}
		if err != nil {
			return err
		}
		list = append(list, f)
	}
	r := newDropSet(ctx, d.Behavior == pgquery.DropBehavior_DROP_CASCADE)
	_, err := ch.dropTypesAndFunctions(tx, schema, nil, list, r)
	ch.noticeCascade(r.cascaded)
	return err
}

// findOwnedFunction is findFunction for a function that must belong to the session's role.
func (ch *Change) findOwnedFunction(schema *catalog.Schema, kind pgquery.ObjectType, signature *pgquery.ObjectWithArgs) (*catalog.Function, error) {
	f, err := ch.findFunction(schema, kind, signature)
	if err != nil {
		return nil, err
	}
	return f, ch.requireFunctionOwner(f)
}

// findFunction finds a function or a procedure that a statement names as an object of some kind.
func (ch *Change) findFunction(schema *catalog.Schema, kind pgquery.ObjectType, signature *pgquery.ObjectWithArgs) (*catalog.Function, error) {
	namespace, name := parse.QualifiedName(signature.Objname)
	if a := ch.Identity.LastAuthority(); a != nil && namespace != "" {
		if err := a.RequireUse(schema, namespace); err != nil {
			return nil, err
		}
	}
	if slices.ContainsFunc(signature.Objargs, func(n *pgquery.Node) bool { return n.GetTypeName() == nil }) {
		return nil, sqlstate.New(sqlstate.SyntaxError, "postfix operators are not supported")
	}
	list := schema.VisibleFunctions(namespace, name)
	if !signature.ArgsUnspecified {
		var err error
		if list, err = ch.withArgumentTypes(schema, list, signature.Objargs); err != nil {
			return nil, err
		}
	}
	isOtherKind := func(f *catalog.Function) bool {
		if f.Form != routineForms[kind] { // GRANT and ALTER take an aggregate for a function
			return f.Form != routine.Aggregate || (ch.node.GetDropStmt() != nil && kind != pgquery.ObjectType_OBJECT_ROUTINE) || ch.node.GetAlterFunctionStmt() != nil
		}
		return kind != pgquery.ObjectType_OBJECT_ROUTINE && f.Procedure != (kind == pgquery.ObjectType_OBJECT_PROCEDURE)
	}
	if signature.ArgsUnspecified {
		list = slices.DeleteFunc(list, isOtherKind)
	}
	switch {
	case len(list) == 0 && kind == pgquery.ObjectType_OBJECT_CAST:
		return nil, sqlstate.New(sqlstate.UndefinedObject, "cast does not exist")
	case len(list) == 0 && routineForms[kind] != "":
		return nil, sqlstate.New(sqlstate.UndefinedFunction, "%s %s does not exist", routineForms[kind], name)
	case len(list) == 0:
		return nil, sqlstate.New(sqlstate.UndefinedFunction, "function %s() does not exist", name)
	case len(list) > 1:
		return nil, sqlstate.New(sqlstate.AmbiguousFunction, "function name %q is not unique", name).With("", "Specify the argument list to select the function unambiguously.")
	case isOtherKind(list[0]):
		return nil, sqlstate.New(sqlstate.WrongObjectType, "%s(%s) is a %s", name, list[0].Signature(), list[0].Kind())
	}
	return list[0], nil
}

// changeFunctionOwnerIn runs ALTER FUNCTION ... OWNER TO.
func (ch *Change) changeFunctionOwnerIn(ctx context.Context, tx *txn.Tx, schema *catalog.Schema) error {
	s := ch.node.GetAlterOwnerStmt()
	ch.notices = nil
	f, err := ch.findOwnedFunction(schema, s.ObjectType, signatureOf(s.Object))
	if err != nil {
		return err
	}
	owner, err := ch.newOwner(ctx, s.Newowner)
	if err == nil && owner != f.Access.OwnerID() {
		err = ch.checkNewOwner(schema, owner, catalog.QualifiedName(f.Namespace, f.Name))
	}
	if err == nil {
		_, err = schema.SetFunctionAccess(tx, f, f.Access.WithOwner(owner))
	}
	return err
}

// dropFunction drops a function unless it has gone already, with CASCADE also its triggers and the stored SQL that calls it. Even with
// CASCADE it fails if a function of a constraint, an index or a generated column calls it in its body.
func (ch *Change) dropFunction(tx *txn.Tx, schema *catalog.Schema, f *catalog.Function, r *dropSet) (*catalog.Schema, error) {
	if schema.Functions[f.Key()] == nil {
		return schema, nil
	}
	r.numbers[f.Number] = true
	description := describeFunction(f)
	schema, err := dropDependents(schema, ch.dependentsInSQL(tx, schema, callersOf(schema, f), r), description, r)
	if err == nil && describeStoredCaller(schema, f, r) != "" { // without pins, a table has all overloads
		schema, err = pinCallsOf(tx, schema, f)
	}
	if err != nil {
		return nil, err
	}
	// A table has each operator whose symbol is in the body of a function that it calls. That proves no dependency.
	if caller := describeStoredCaller(schema, f, r); caller != "" && f.Form != routine.Operator {
		return nil, sqlstate.New(sqlstate.DependentObjects, "cannot drop %s because other objects depend on it", description).With(caller+" depends on "+description, "")
	}
	ch.Overlay.ReuseNumber(ch.DB, f)
	return schema.DropFunction(tx, f)
}

// dropFunctionsOfRowType drops the functions that take or return the rows of a table, which is being dropped. Without CASCADE it fails if there
// are any.
func (ch *Change) dropFunctionsOfRowType(tx *txn.Tx, schema *catalog.Schema, t *catalog.Table, r *dropSet) (_ *catalog.Schema, err error) {
	functions, oid := schema.Functions, system.RowType(t).OID
	isRowOfTable := func(v value.Type) bool { return v.OID == oid }
	for _, key := range slices.Sorted(maps.Keys(functions)) {
		f := functions[key]
		if !isRowOfTable(f.Result) && !slices.ContainsFunc(slices.Concat(f.Args, f.Outputs, f.States), func(p catalog.Argument) bool { return isRowOfTable(p.Type) }) {
			continue
		}
		if r.numbers[f.Number] {
			continue
		}
		if !r.cascade {
			return nil, sqlstate.New(sqlstate.DependentObjects, "cannot drop %s because other objects depend on it", describeRelation(schema, t)).
				With(describeFunction(f)+" depends on type "+t.Name, "Use DROP ... CASCADE to drop the dependent objects too.")
		}
		r.cascaded = append(r.cascaded, describeFunction(f))
		if schema, err = ch.dropFunction(tx, schema, f, r); err != nil {
			return nil, err
		}
	}
	return schema, nil
}

// renameInFunctions updates the functions that take or return the rows of a table, if its name has changed.
func renameInFunctions(tx *txn.Tx, schema *catalog.Schema, old, t *catalog.Table) (*catalog.Schema, error) {
	if old.QualifiedName() == t.QualifiedName() {
		return schema, nil
	}
	row := system.RowType(t)
	return schema.RenameRowType(tx, row, system.QualifiedNameOf(row))
}

// describeStoredCaller names, for an error, a table or a domain whose constraints, indexes or generated columns
// call f, and that r does not have. It returns "" if there is none.
func describeStoredCaller(schema *catalog.Schema, f *catalog.Function, r *dropSet) string {
	for _, t := range schema.AllTypes() {
		if !r.numbers[t.Number] && schema.DomainDependencies(t).HasFunction(f) {
			return "type " + t.Name
		}
	}
	for _, t := range sortedTables(schema) {
		if !r.names[t.QualifiedName()] && t.Dependencies.HasFunction(f) {
			return describeRelation(schema, t)
		}
	}
	return ""
}

// createTriggerIn runs CREATE TRIGGER.
func (ch *Change) createTriggerIn(tx *txn.Tx, schema *catalog.Schema) error {
	s := ch.node.GetCreateTrigStmt()
	ch.notices = nil
	t, g, err := binder.BindTrigger(schema.WithLocale(ch.locale()), ch.sql, s)
	if err != nil {
		return err
	}
	next := t.Copy()
	if i := next.Trigger(g.Name); i >= 0 && !s.Replace {
		return sqlstate.New(sqlstate.DuplicateObject, "trigger %q for relation %q already exists", g.Name, t.Name)
	} else if i >= 0 {
		g.Comment = next.Triggers[i].Comment
		next.Triggers = slices.Delete(next.Triggers, i, i+1)
	}
	next.Triggers = append(next.Triggers, g)
	_, err = schema.Alter(tx, t, next)
	return err
}

// dropTriggers runs DROP TRIGGER.
func (ch *Change) dropTriggers(tx *txn.Tx, schema *catalog.Schema, d *pgquery.DropStmt) error {
	for _, n := range d.Objects {
		items := n.GetList().GetItems()
		name := items[len(items)-1].GetString_().GetSval()
		namespace, table := parse.QualifiedName(items[:len(items)-1])
		t := schema.Table(schema.Lookup(namespace, table))
		if t == nil && !d.MissingOk {
			return sqlstate.New(sqlstate.UndefinedTable, "relation %q does not exist", table)
		}
		if t == nil {
			ch.noticeSkipped("relation %q does not exist", table)
			continue
		}
		i := t.Trigger(name)
		if i < 0 && !d.MissingOk {
			return sqlstate.New(sqlstate.UndefinedObject, "trigger %q for table %q does not exist", name, table)
		}
		if i < 0 {
			ch.noticeSkipped("trigger %q for relation %q does not exist", name, table)
			continue
		}
		next := t.Copy()
		next.Triggers = slices.Delete(next.Triggers, i, i+1)
		var err error
		if schema, err = schema.Alter(tx, t, next); err != nil {
			return err
		}
	}
	return nil
}

// describeFunction names a function for an error or a notice, as in "function f(integer)".
func describeFunction(f *catalog.Function) string {
	if f.Form == routine.Cast {
		return "cast from " + f.Args[0].SQL + " to " + f.Args[1].SQL
	}
	return f.Kind() + " " + f.Name + "(" + f.Signature() + ")"
}

// functionsOf returns the functions of some schemas, in the order in which they were created.
func functionsOf(schema *catalog.Schema, namespaces []*catalog.Namespace) (list []*catalog.Function) {
	for _, f := range schema.Functions {
		if slices.ContainsFunc(namespaces, func(n *catalog.Namespace) bool { return n.Name == f.SchemaName() }) {
			list = append(list, f)
		}
	}
	slices.SortFunc(list, func(a, b *catalog.Function) int { return int(a.Number) - int(b.Number) })
	return list
}
