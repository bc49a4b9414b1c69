package binder

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/inheritance"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// BindTrigger binds a CREATE TRIGGER. It returns the table, and the trigger.
func BindTrigger(schema *catalog.Schema, sql string, s *pgquery.CreateTrigStmt) (*catalog.Table, catalog.Trigger, error) {
	b := newDDLBinder(schema, sql)
	g := catalog.Trigger{Name: s.Trigname, Before: s.Timing&triggerBefore != 0, EachRow: s.Row, Constraint: s.Isconstraint, Deferrable: s.Deferrable, Deferred: s.Initdeferred}
	t, err := b.triggerRelation(s)
	if err != nil {
		return nil, g, err
	}
	if s.Timing&triggerInstead != 0 {
		g.Instead, g.Before = true, true
	}
	for bit, e := range map[int32]catalog.Event{triggerInsert: catalog.Insert, triggerUpdate: catalog.Update, triggerDelete: catalog.Delete, triggerTruncate: catalog.Truncate} {
		if s.Events&bit != 0 {
			g.Events = append(g.Events, e)
		}
	}
	slices.Sort(g.Events)
	if g.EachRow && s.Events&triggerTruncate != 0 {
		return nil, g, sqlstate.New(sqlstate.FeatureNotSupported, "TRUNCATE FOR EACH ROW triggers are not supported")
	}
	if err := bindTransitionTables(&g, s); err != nil {
		return nil, g, err
	}
	if g.EachRow && s.TransitionRels != nil && (t.IsPartitioned() || schema.Parents(t) != nil) {
		return nil, g, b.unsupported(s.Relation, "a ROW trigger with transition tables on a partitioned table, a partition or an inheritance child")
	}
	for _, n := range s.Columns {
		i, err := tableColumn(t, n.GetString_().GetSval(), 0)
		if err != nil {
			return nil, g, err
		}
		g.Columns = append(g.Columns, i)
	}
	for _, n := range s.Args {
		g.Arguments = append(g.Arguments, n.GetString_().GetSval())
	}
	if g.Function, err = b.triggerFunction(s.Funcname); err != nil {
		return nil, g, err
	}
	if g.IsBuiltIn() && (len(g.Arguments) < 3 || !g.Before || !g.EachRow || slices.Contains(g.Events, catalog.Delete)) {
		return nil, g, sqlstate.New(sqlstate.InvalidObjectDefinition, "tsvector_update_trigger must be fired BEFORE INSERT or UPDATE, for each row").
			With("Its arguments are a tsvector column, a text search configuration, and text columns.", "")
	}
	if s.WhenClause != nil {
		g.Condition, err = b.triggerCondition(t, &g, s.WhenClause)
	}
	return t, g, err
}

// triggerRelation returns the table or view of a new trigger, if that can have one of its kind.
func (b *ddlBinder) triggerRelation(s *pgquery.CreateTrigStmt) (*catalog.Table, error) {
	t, err := b.relation(s.Relation)
	switch instead := s.Timing&triggerInstead != 0; {
	case err != nil:
		return nil, err
	case s.Constrrel != nil:
		return nil, b.unsupported(s.Relation, "FROM of a constraint trigger")
	case instead && !t.IsView():
		return nil, sqlstate.New(sqlstate.WrongObjectType, "%q is a table", t.Name).With("Tables cannot have INSTEAD OF triggers.", "")
	case !t.IsView():
		return b.table(s.Relation)
	case (s.Row && !instead) || s.Events&triggerTruncate != 0 || s.TransitionRels != nil:
		return nil, sqlstate.New(sqlstate.WrongObjectType, "%q is a view", t.Name).
			With("Views cannot have row-level BEFORE or AFTER triggers, TRUNCATE triggers or transition tables.", "")
	case instead && (!s.Row || s.WhenClause != nil || s.Columns != nil):
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "INSTEAD OF triggers must be FOR EACH ROW, without WHEN and a column list")
	}
	return t, nil
}

// renameTrigger applies ALTER TRIGGER ... RENAME to t, in place.
func renameTrigger(t *catalog.Table, s *pgquery.RenameStmt) error {
	i := t.Trigger(s.Subname)
	switch {
	case i < 0:
		return sqlstate.New(sqlstate.UndefinedObject, "trigger %q for table %q does not exist", s.Subname, t.Name)
	case t.Trigger(s.Newname) >= 0:
		return sqlstate.New(sqlstate.DuplicateObject, "trigger %q for relation %q already exists", s.Newname, t.Name)
	}
	t.Triggers[i].Name = s.Newname
	return nil
}

// bindTransitionTables sets the names of a trigger's REFERENCING clause.
func bindTransitionTables(g *catalog.Trigger, s *pgquery.CreateTrigStmt) error {
	for _, n := range s.TransitionRels {
		r := n.GetTriggerTransition()
		name, word, without := &g.OldTable, "OLD", catalog.Insert
		if r.IsNew {
			name, word, without = &g.NewTable, "NEW", catalog.Delete
		}
		switch {
		case !r.IsTable:
			return sqlstate.New(sqlstate.FeatureNotSupported, "ROW variable naming in the REFERENCING clause is not supported").
				With("", "Use OLD TABLE or NEW TABLE for naming transition tables.")
		case g.Before:
			return sqlstate.New(sqlstate.InvalidObjectDefinition, "transition table name can only be specified for an AFTER trigger")
		case slices.Contains(g.Events, catalog.Truncate):
			return sqlstate.New(sqlstate.FeatureNotSupported, "TRUNCATE triggers with transition tables are not supported")
		case len(g.Events) > 1:
			return sqlstate.New(sqlstate.FeatureNotSupported, "transition tables cannot be specified for triggers with more than one event")
		case len(s.Columns) > 0:
			return sqlstate.New(sqlstate.FeatureNotSupported, "transition tables cannot be specified for triggers with column lists")
		case g.Events[0] == without:
			return sqlstate.New(sqlstate.InvalidObjectDefinition, "%s TABLE cannot be specified for a trigger on %s", word, without)
		case *name != "":
			return sqlstate.New(sqlstate.InvalidObjectDefinition, "%s TABLE cannot be specified multiple times", word)
		}
		*name = r.Name
	}
	if g.OldTable != "" && g.OldTable == g.NewTable {
		return sqlstate.New(sqlstate.InvalidObjectDefinition, "OLD TABLE name and NEW TABLE name cannot be the same")
	}
	return nil
}

// The bits of a trigger's timing and events, as pg_trigger.tgtype has them.
const (
	triggerBefore   = 1 << 1
	triggerInsert   = 1 << 2
	triggerDelete   = 1 << 3
	triggerUpdate   = 1 << 4
	triggerTruncate = 1 << 5
	triggerInstead  = 1 << 6
)

// triggerFunction resolves the function of a trigger, and returns its catalog key.
func (b *ddlBinder) triggerFunction(names []*pgquery.Node) (string, error) {
	namespace, name := "", names[len(names)-1].GetString_().GetSval()
	if len(names) > 1 {
		namespace = names[len(names)-2].GetString_().GetSval()
	}
	for _, f := range b.schema.VisibleFunctions(namespace, name) {
		if len(f.Args) > 0 {
			continue
		}
		if f.Returns != catalog.ReturnsTrigger {
			return "", sqlstate.New(sqlstate.InvalidObjectDefinition, "function %s must return type trigger", name)
		}
		return f.Key(), nil
	}
	if key := catalog.BuiltInTriggerKey(name); key != "" && (namespace == "" || namespace == system.Catalog) {
		return key, nil
	}
	return "", sqlstate.New(sqlstate.UndefinedFunction, "function %s() does not exist", name)
}

// triggerCondition checks a WHEN clause, and returns it as SQL.
func (b *ddlBinder) triggerCondition(t *catalog.Table, g *catalog.Trigger, n *pgquery.Node) (string, error) {
	if !g.EachRow {
		return "", b.unsupported(n, "WHEN of a trigger for each statement")
	}
	inner := b.exprBinder()
	inner.underPath = true
	e, err := inner.condition(inner.triggerScope(t), n, "WHEN")
	if err != nil {
		return "", err
	}
	if plan.ContainsSubquery(e) {
		return "", sqlstate.New(sqlstate.FeatureNotSupported, "cannot use subquery in trigger WHEN condition").At(e.At)
	}
	return inner.storedSQL(n)
}

// enableTriggers applies ENABLE or DISABLE TRIGGER: to the named trigger, or to all. Partitions follow for those that they inherit.
func (b *ddlBinder) enableTriggers(a *Alteration, c *pgquery.AlterTableCmd) error {
	t := a.Table
	disabled := c.Subtype == pgquery.AlterTableType_AT_DisableTrigAll || c.Subtype == pgquery.AlterTableType_AT_DisableTrigUser ||
		c.Subtype == pgquery.AlterTableType_AT_DisableTrig
	if c.Subtype == pgquery.AlterTableType_AT_DisableTrigAll || c.Subtype == pgquery.AlterTableType_AT_EnableTrigAll {
		b.turnForeignKeys(a, b.schema.KeySides(b.schema.Table(t.QualifiedName()), t), disabled) // they are triggers for PostgreSQL
	}
	if c.Name != "" && t.Trigger(c.Name) < 0 {
		return sqlstate.New(sqlstate.UndefinedObject, "trigger %q for table %q does not exist", c.Name, t.Name)
	}
	enable := func(t *catalog.Table, i int) error {
		g := &t.Triggers[i]
		g.Disabled, g.OnlyReplica = disabled, c.Subtype == pgquery.AlterTableType_AT_EnableReplicaTrig
		g.OnReplica = g.OnlyReplica || c.Subtype == pgquery.AlterTableType_AT_EnableAlwaysTrig
		return nil
	}
	for i, g := range t.Triggers {
		if c.Name != "" && g.Name != c.Name {
			continue
		}
		if err := enable(t, i); err != nil {
			return err
		}
		if !a.only {
			a.passToPartitions(onInheritedTrigger(g.Name, enable))
		}
	}
	return nil
}

// turnForeignKeys turns sides of foreign keys off or on in a table, and what its partitions have for them.
func (b *ddlBinder) turnForeignKeys(a *Alteration, sides []catalog.KeySide, off bool) {
	t, disabled := a.Table, slices.Clone(a.Table.DisabledKeys)
	if old := b.schema.Table(t.QualifiedName()); t.ForeignKeysOff && off {
		disabled = b.schema.KeySides(old, old)
	}
	disabled = slices.DeleteFunc(disabled, func(side catalog.KeySide) bool { return slices.Contains(sides, side) })
	if off {
		disabled = append(disabled, sides...)
	}
	// An enabling parent clears the flag of a partition: in the formats that set it, a parent disables all keys of its partitions.
	t.ForeignKeysOff, t.DisabledKeys = false, disabled
	if a.only || sides == nil {
		return
	}
	a.passToPartitions(ChildCommand{run: func(h *heir) error {
		var inherited []catalog.KeySide
		for _, side := range sides {
			if side.Referrer != 0 {
				inherited = append(inherited, side)
			} else if id, found := inheritance.Counterpart(h.binder.schema.PartitionParent(h.t), h.t, side.ID); found {
				inherited = append(inherited, catalog.KeySide{ID: id})
			}
		}
		h.binder.turnForeignKeys(h.a, inherited, off)
		return nil
	}})
}
