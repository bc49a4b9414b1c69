package ddl

import (
	"context"
	"fmt"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/opclass"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/state/runner"
	"github.com/phantomdb/phantomdb/query/internal/statement/plexec"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/value"
)

// requireColumnFormat refuses column types and generated columns that nodes of older releases do not know, until the
// cluster's format is raised.
func (ch *Change) requireColumnFormat(columns []catalog.Column) error {
	for i := range columns {
		c := &columns[i]
		if err := ch.requireTypeFormat(&c.Type); err != nil {
			return err
		}
		_, rounds := c.Type.Precision()
		if (c.Type.Kind >= value.UUID || c.Type.OID != 0 || c.Type.Wide() || rounds) && !ch.Runner.SupportsFormat(meta.FormatTypes) {
			return runner.ErrBeforeUpgrade(fmt.Sprintf("column %q of type %v is", c.Name, system.TypeText(c.Type)), "Nodes of the old version cannot read it.")
		}
		if c.Generated != "" && !ch.Runner.SupportsFormat(meta.FormatTypes) {
			return runner.ErrBeforeUpgrade("generated columns are", "Nodes of the old version would not compute them.")
		}
	}
	return nil
}

// requireTypeFormat makes a type that is to be stored one of format 3, until the format is raised: a bpchar becomes a text, and a domain loses
// its collation, as for the nodes of that format. They refuse a type of OIDs, except in CREATE TABLE AS, where it becomes a name or a number.
// A materialized view cannot have such a name: they would refresh it as a number.
func (ch *Change) requireTypeFormat(t *value.Type) error {
	hasFields := plan.ScalarType(*t).Kind == value.Interval && t.Size != 0
	if (ch.Runner.Format() < meta.Format && t.Contains(ch.lacksKind)) || (hasFields && !ch.Runner.SupportsFormat(meta.FormatRegistry)) {
		return runner.ErrBeforeUpgrade(fmt.Sprintf("storing type %s is", system.TypeText(*t)), "Nodes of the old version cannot read it.")
	}
	if ch.Runner.SupportsFormat(meta.FormatWholeTypes) {
		return nil
	}
	*t = t.Base()
	switch scalar := plan.ScalarType(*t); {
	case scalar.Kind == value.Char:
		*t = plan.WithScalarKind(*t, value.Text)
	case scalar.Kind != value.Int8 || t.OID == 0:
	case CreateTableAsOf(ch.node) == nil, system.Casts[t.OID][0] != "" && CreateTableAsOf(ch.node).Objtype == pgquery.ObjectType_OBJECT_MATVIEW:
		return runner.ErrBeforeUpgrade(fmt.Sprintf("storing type %s is", system.TypeText(*t)), "Nodes of the old version cannot read it.")
	case system.Casts[t.OID][0] != "":
		*t = plan.WithScalarKind(t.Bare(), value.Text)
	default:
		*t = t.Bare()
	}
	return nil
}

// requireDomainArrayFormat refuses a statement that names an array of a domain, until the format is raised.
func (ch *Change) requireDomainArrayFormat(schema *catalog.Schema) error {
	if ch.node == nil || ch.Runner.SupportsFormat(meta.FormatRegistry) {
		return nil
	}
	var err error
	parse.Walk(ch.node.ProtoReflect(), func(n any) bool {
		if name, ok := n.(*pgquery.TypeName); ok && name.ArrayBounds != nil {
			if t := schema.FindType(parse.QualifiedName(name.Names)); t != nil && t.Domain != nil {
				err = runner.ErrBeforeUpgrade("an array of domain "+t.Name+" is", "Nodes of the old version cannot check its elements.")
			}
		}
		return err == nil
	})
	return err
}

// lacksKind reports whether some nodes may not know a kind.
func (ch *Change) lacksKind(k value.Kind) bool { return k.Info().Format > ch.Runner.Format() }

// requireViewFormat refuses a view, or a materialized one, whose query some nodes could not bind. It accepts a table.
func (ch *Change) requireViewFormat(schema *catalog.Schema, t *catalog.Table) error {
	if t.View == nil {
		return nil
	}
	if err := ch.requireOperatorFormat(t.View.Query); err != nil || ch.Runner.SupportsFormat(meta.FormatWholeTypes) {
		return err
	}
	if what := binder.NeedsWholeTypes(schema, t); what != "" {
		return runner.ErrBeforeUpgrade("a view with "+what+" is", "Nodes of the old version cannot read it.")
	}
	return nil
}

// requireBodyFormat refuses a function with a variable that some nodes could not declare.
func (ch *Change) requireBodyFormat(ctx context.Context, schema *catalog.Schema, f *catalog.Function) error {
	if !ch.Runner.SupportsFormat(meta.FormatWholeTypes) && plexec.DeclaresDomain(ctx, ch.Runner, schema, f) {
		return runner.ErrBeforeUpgrade("a domain as the type of a variable is", "Nodes of the old version cannot run the function.")
	}
	return ctx.Err()
}

// keepFormerTypes makes the definitions of a table, which may be nil, compute what nodes of format 3 do, until the format is raised.
func (ch *Change) keepFormerTypes(t *catalog.Table) {
	if t == nil || ch.Runner.SupportsFormat(meta.FormatWholeTypes) {
		return
	}
	t.WholeTypes = false
	for _, x := range t.Indexes {
		for i := range x.Expressions {
			if e := &x.Expressions[i]; plan.ScalarType(e.Type).Kind == value.Char {
				e.Type = plan.WithScalarKind(e.Type, value.Text)
			}
		}
	}
}

// requireClauseFormat refuses a statement with a clause that some nodes would ignore.
func (ch *Change) requireClauseFormat(statement *pgquery.Node) (err error) {
	if ch.Runner.SupportsFormat(meta.FormatRegistry) {
		return nil
	}
	parse.Walk(statement.ProtoReflect(), func(n any) bool {
		if what := clauseOfFormat5(n); what != "" {
			err = runner.ErrBeforeUpgrade(what+" is", "Nodes of the old version would ignore it.")
		}
		return err == nil
	})
	return err
}

// clauseOfFormat5 names a part of a syntax tree whose meaning nodes of format 4 do not know. It is empty for other parts.
func clauseOfFormat5(n any) string {
	switch n := n.(type) {
	case *pgquery.IndexStmt:
		if slices.Contains([]string{opclass.GiST, opclass.SPGiST, opclass.BRIN}, n.AccessMethod) {
			return "USING " + n.AccessMethod
		}
	case *pgquery.CreateStmt:
		if n.Partspec != nil || n.InhRelations != nil {
			return "a partitioned or inheriting table"
		}
	case *pgquery.CreateStatsStmt:
		return "CREATE STATISTICS"
	case *pgquery.TypeName:
		if _, name := parse.QualifiedName(n.Names); name == "refcursor" || name == "tid" {
			return "type " + name
		}
	case *pgquery.CreatePolicyStmt:
		return "a policy"
	case *pgquery.CreateTrigStmt:
		if n.Isconstraint {
			return "a constraint trigger"
		}
	case *pgquery.AlterTableCmd:
		if n.Subtype == pgquery.AlterTableType_AT_EnableAlwaysTrig || n.Subtype == pgquery.AlterTableType_AT_EnableReplicaTrig {
			return "a trigger for replicas"
		}
		if n.Subtype == pgquery.AlterTableType_AT_EnableRowSecurity || n.Subtype == pgquery.AlterTableType_AT_ForceRowSecurity {
			return "row-level security"
		}
		if otherRelative(n) != nil {
			return "inheritance"
		}
	case *pgquery.Constraint:
		if n.IsNoInherit {
			return "NO INHERIT"
		}
		if n.Including != nil || (n.Options != nil && n.Contype != pgquery.ConstrType_CONSTR_IDENTITY) {
			return "INCLUDE or WITH of a constraint"
		}
	}
	return ""
}
