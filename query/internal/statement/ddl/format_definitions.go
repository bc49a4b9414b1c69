package ddl

import (
	"context"
	"maps"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/state/runner"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/txn"
)

// requireDefinitionFormat refuses what a statement has stored in tx, if some nodes could not bind it or a function that it calls. before is
// the schema with which the statement began.
func (ch *Change) requireDefinitionFormat(ctx context.Context, tx *txn.Tx, before *catalog.Schema) error {
	format := ch.Runner.Format()
	if format >= meta.Format || !mayStoreSQL(ch.node) {
		return nil
	}
	after, err := ch.reloadSchema(ctx, tx, before)
	if err != nil {
		return err
	}
	known := map[string]bool{}
	before.FindSQL(func(sql string) bool {
		known[sql] = true
		return false
	})
	for _, p := range after.FindSQL(func(sql string) bool { return !known[sql] }) {
		if what := binder.LaterPart(after, p, format); what != "" {
			return errLaterPart(what, describeSQL(after, p))
		}
	}
	for _, key := range slices.Sorted(maps.Keys(after.Functions)) {
		f, old := after.Functions[key], before.Functions[key]
		if old != nil && old.Body == f.Body {
			continue
		}
		for _, p := range append(f.Parameters(), catalog.Parameter{Argument: catalog.Argument{Type: f.Result}}) {
			if p.Type.Contains(ch.lacksKind) {
				return errLaterPart("type "+system.TypeText(p.Type), describeFunction(f))
			}
		}
		// A quoted body alone harms only its own calls.
		if old != nil && (describeStoredCaller(after, f, &dropSet{}) != "" || len(callersOf(after, f)) > 0) {
			if what := binder.LaterPartOfFunction(after, f, format); what != "" {
				return errLaterPart(what, describeFunction(f))
			}
		}
	}
	return ch.requireTriggerFormat(after, format)
}

// mayStoreSQL reports whether a statement, which may be nil, can store new SQL. A rename only rewrites what was accepted before.
func mayStoreSQL(n *pgquery.Node) bool {
	return n != nil && n.GetDropStmt() == nil && n.GetRenameStmt() == nil && n.GetAlterObjectSchemaStmt() == nil && n.GetGrantStmt() == nil && n.GetCommentStmt() == nil
}

// requireTriggerFormat is the part of requireDefinitionFormat for the function of a new trigger.
func (ch *Change) requireTriggerFormat(schema *catalog.Schema, format uint64) error {
	s := ch.node.GetCreateTrigStmt()
	if s == nil {
		return nil
	}
	for _, f := range schema.VisibleFunctions(parse.QualifiedName(s.Funcname)) {
		if what := binder.LaterPartOfFunction(schema, f, format); len(f.Args) == 0 && what != "" {
			return errLaterPart(what, "trigger "+s.Trigname)
		}
	}
	return nil
}

func errLaterPart(what, definition string) error {
	return runner.ErrBeforeUpgrade(what+" in a definition is", "Nodes of the old version do not have it, and "+definition+" needs it.")
}
