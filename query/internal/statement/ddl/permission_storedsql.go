package ddl

import (
	"context"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/storedsql"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowwriter"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/txn"
)

// useNamedSchemas requires USAGE on the schemas of the functions, types and queried relations that DDL names. A view, a default or
// a constraint that stores these names needs no USAGE when it is evaluated.
func (p schemaPermit) useNamedSchemas(statement *pgquery.Node) (err error) {
	var visit func(n any, inQuery bool) bool
	visit = func(n any, inQuery bool) bool {
		namespace := ""
		switch n := n.(type) {
		case *pgquery.FuncCall:
			namespace, _ = parse.QualifiedName(n.Funcname)
		case *pgquery.A_Expr, *pgquery.SubLink:
			r, _ := storedsql.ReferenceOf(n)
			namespace = r.Namespace
		case *pgquery.TypeName:
			if len(n.Names) > 1 && !n.PctType {
				namespace, _ = parse.QualifiedName(n.Names)
			}
		case *pgquery.IntoClause: // a new relation, which needs CREATE instead
			return false
		case *pgquery.RangeVar:
			if inQuery {
				namespace = n.Schemaname
			}
		case *pgquery.SelectStmt, *pgquery.InsertStmt, *pgquery.UpdateStmt, *pgquery.DeleteStmt, *pgquery.MergeStmt:
			if !inQuery {
				parse.Walk(n.(proto.Message).ProtoReflect(), func(n any) bool { return visit(n, true) })
				return false
			}
		}
		if namespace != "" && err == nil {
			err = p.RequireUse(p.schema, namespace)
		}
		return err == nil
	}
	parse.Walk(statement.ProtoReflect(), func(n any) bool { return visit(n, false) })
	return err
}

// createTrigger requires TRIGGER on the table and EXECUTE on the function, which the roles that fire the trigger do not need.
func (p schemaPermit) createTrigger(s *pgquery.CreateTrigStmt) error {
	if err := p.requireOnTable(s.Relation, catalog.MayTrigger); err != nil {
		return err
	}
	for _, f := range p.schema.VisibleFunctions(parse.QualifiedName(s.Funcname)) {
		if len(f.Args) == 0 {
			return p.RequirePrivilege(p.schema, plan.RequiredPrivilege{Function: f, May: catalog.MayExecute})
		}
	}
	return nil
}

// permitIndexBuild returns an error if the owner of t, as whom indexes are built, may not call the functions of a new index for
// the existing rows.
func (ch *Change) permitIndexBuild(ctx context.Context, tx *txn.Tx, schema *catalog.Schema, t *catalog.Table, x catalog.Index) error {
	if !x.Computes() {
		return nil
	}
	defer ch.Identity.SwitchContext(ch.Identity.SwitchRole(t.Access.OwnerID()))
	refusal := ch.requirePrivileges(ctx, schema, binder.CallsOfIndexes(schema, t, x))
	if refusal == nil || x.Condition != "" {
		return refusal
	}
	if hasRows, err := rowwriter.HasRows(ctx, tx, t); err != nil || !hasRows {
		return err
	}
	return refusal
}

// permitValidation returns an error if the session may not call the functions of the CHECK constraints that ALTER TABLE validates.
func (ch *Change) permitValidation(ctx context.Context, schema *catalog.Schema, a *binder.Alteration) error {
	checks := slices.DeleteFunc(slices.Clone(a.Table.Checks), func(c catalog.Check) bool { return !slices.Contains(a.Validate, c.ID) })
	return ch.requirePrivileges(ctx, schema, binder.CallsOfChecks(schema, a.Table, checks))
}
