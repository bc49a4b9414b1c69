package ddl

import (
	"cmp"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/routine"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/state/acl"
	"github.com/phantomdb/phantomdb/query/internal/state/settings"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// alterFunctionIn runs ALTER FUNCTION with options, such as SECURITY DEFINER and SET.
func (ch *Change) alterFunctionIn(tx *txn.Tx, schema *catalog.Schema) error {
	s := ch.node.GetAlterFunctionStmt()
	ch.notices = nil
	f, err := ch.findOwnedFunction(schema, s.Objtype, s.Func)
	if err == nil {
		f, err = binder.BindAlterFunction(ch.sql, f, s.Actions)
	}
	if err == nil {
		err = cmp.Or(ch.applySetClauses(f, s.Actions), ch.permitLeakproof(s.Actions))
	}
	if err == nil {
		_, err = ch.putFunction(tx, schema, f)
	}
	return err
}

// permitLeakproof returns an error if a role other than a superuser declares a function LEAKPROOF.
func (ch *Change) permitLeakproof(options []*pgquery.Node) error {
	declares := func(n *pgquery.Node) bool {
		return n.GetDefElem().GetDefname() == routine.Leakproof && n.GetDefElem().Arg.GetBoolean().GetBoolval()
	}
	if a := ch.Identity.LastAuthority(); a != nil && !a.Super && slices.ContainsFunc(options, declares) {
		return acl.Denied("only superuser can define a leakproof function")
	}
	return nil
}

// putFunction stores a new or changed function.
func (ch *Change) putFunction(tx *txn.Tx, schema *catalog.Schema, f *catalog.Function) (*catalog.Schema, error) {
	next, err := schema.PutFunction(tx, *f)
	if old := schema.Functions[f.Key()]; err == nil && old != nil && !computesAlike(schema, old, f) {
		return ch.replaceInChecks(tx, schema, next, old)
	}
	return next, err
}

// computesAlike reports whether the replacement of a function has the same results.
func computesAlike(schema *catalog.Schema, old, f *catalog.Function) bool {
	if binder.RepeatsFormerBody(schema, old, f) {
		bound := *old
		bound.Body, bound.Options = f.Body, f.Options
		old = &bound
	}
	return old.ComputesAs(f) && schema.ResolvesAlike(old, f)
}

// replaceInChecks gives the tables that call a function its new definition, which next has. As in PostgreSQL, existing rows are not checked
// again. It fails if an index or a generated column calls the function, because their stored values would be wrong.
func (ch *Change) replaceInChecks(tx *txn.Tx, schema, next *catalog.Schema, old *catalog.Function) (_ *catalog.Schema, err error) {
	calls := func(d *catalog.Dependencies) bool { return d.HasFunction(old) }
	for _, d := range schema.AllTypes() {
		if calls(schema.DomainDependencies(d)) && d.Domain != nil {
			if err := cmp.Or(binder.VerifyDomain(next, d), ch.permitDomainCalls(next, d)); err != nil {
				return nil, err
			}
		}
	}
	for _, t := range schema.TablesByName(func(t *catalog.Table) bool { return calls(t.Dependencies) }) {
		for _, p := range t.Scope().PartsThatUse(t, calls) {
			if p.Kind == catalog.IndexPart || p.Kind == catalog.GeneratedPart {
				return nil, sqlstate.New(sqlstate.FeatureNotSupported, "replacing a function that an index or a generated column calls is not supported").
					With(describeRelation(schema, t)+" depends on "+describeFunction(old), "Drop "+p.Name+", and create it again afterwards.")
			}
		}
		c := next.Table(t.QualifiedName()).Copy()
		if next, err = next.Alter(tx, t, c); err == nil {
			err = cmp.Or(binder.VerifyTable(next, c), ch.permitCheckCalls(next, c))
		}
		if err != nil {
			return nil, err
		}
	}
	return next, nil
}

// applySetClauses applies the SET and RESET clauses among the options of CREATE or ALTER FUNCTION to f.
func (ch *Change) applySetClauses(f *catalog.Function, options []*pgquery.Node) error {
	f.Settings = slices.Clone(f.Settings)
	for _, n := range options {
		set := n.GetDefElem().GetArg().GetVariableSetStmt()
		if set == nil {
			continue
		}
		if set.Kind == pgquery.VariableSetKind_VAR_RESET_ALL {
			f.Settings = nil
			continue
		}
		next, assigns, err := ch.bindSetClause(set)
		if err != nil {
			return err
		}
		switch i := slices.IndexFunc(f.Settings, func(s catalog.FunctionSetting) bool { return s.Key() == next.Key() }); {
		case i < 0 && assigns:
			f.Settings = append(f.Settings, next)
		case assigns:
			f.Settings[i] = next
		case i >= 0:
			f.Settings = slices.Delete(f.Settings, i, i+1)
		}
	}
	return nil
}

// bindSetClause checks one SET or RESET of a function. assigns is false for RESET and SET ... TO DEFAULT.
func (ch *Change) bindSetClause(set *pgquery.VariableSetStmt) (s catalog.FunctionSetting, assigns bool, err error) {
	name := strings.ToLower(set.Name)
	s.Name, _ = settings.CanonicalName(name)
	switch set.Kind {
	case pgquery.VariableSetKind_VAR_SET_VALUE:
		s.Value, assigns = settings.AssignedText(name, set.Args), true
	case pgquery.VariableSetKind_VAR_SET_CURRENT:
		if _, s.Value, err = ch.Host.Setting(name); err != nil {
			return s, false, err
		}
		assigns = true
	}
	if _, err = settings.Check(name, s.Value, assigns); err != nil {
		return s, false, err
	}
	return s, assigns, ch.permitStoredSetting(name)
}

// permitStoredSetting returns an error unless the session's role may change a setting of a function, a role or a database.
func (ch *Change) permitStoredSetting(name string) error {
	return acl.PermitSetting(ch.Identity.LastAuthority(), name, settings.InCatalog)
}

// requireFunctionOwner returns an error unless the session's role has the rights of a function's owner.
func (ch *Change) requireFunctionOwner(f *catalog.Function) error {
	if ch.Identity.LastAuthority() == nil {
		return nil
	}
	return ch.Identity.LastAuthority().RequireOwner(acl.FunctionObject(f))
}

// ownsNamespace reports whether the session's role has the rights of a schema's owner, who may drop all objects in it.
func (ch *Change) ownsNamespace(schema *catalog.Schema, name string) bool {
	n := schema.Namespace(name)
	return n != nil && ch.Identity.LastAuthority() != nil && ch.Identity.LastAuthority().Owns(n.EffectiveAccess().OwnerID())
}
