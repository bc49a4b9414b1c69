package binder

import (
	"context"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/parse"
)

// policyQuery returns the query as whose target a condition is stored: see storedquery.go.
func policyQuery(t *catalog.Table, condition *pgquery.Node) *pgquery.Node {
	from := &pgquery.RangeVar{Schemaname: t.SchemaName(), Relname: t.Name, Relpersistence: "p", Location: -1}
	q := &pgquery.SelectStmt{
		Op: pgquery.SetOperation_SETOP_NONE, LimitOption: pgquery.LimitOption_LIMIT_OPTION_DEFAULT,
		FromClause: []*pgquery.Node{{Node: &pgquery.Node_RangeVar{RangeVar: from}}},
		TargetList: []*pgquery.Node{pgquery.MakeResTargetNodeWithVal(condition, -1)},
	}
	return &pgquery.Node{Node: &pgquery.Node_SelectStmt{SelectStmt: q}}
}

// BindPolicyCondition checks a USING or WITH CHECK clause, and returns the SQL to store.
func BindPolicyCondition(ctx context.Context, schema *catalog.Schema, sql string, t *catalog.Table, n *pgquery.Node) (string, error) {
	b := &binder{resolver: resolver{schema: schema, sql: sql}}
	_, sources, err := b.scan(t, &pgquery.RangeVar{Relname: t.Name})
	if err == nil {
		_, err = b.condition(&scope{sources: sources, place: policyPlace}, n, "POLICY")
	}
	if err != nil {
		return "", err
	}
	text, _, temporary, err := bindViewQuery(ctx, schema, sql, policyQuery(t, proto.CloneOf(n)), nil, false)
	if err == nil && temporary && !catalog.IsTemporary(t.Namespace) {
		err = b.unsupported(n, "a temporary table in the policy of a permanent one")
	}
	if err != nil {
		return "", err
	}
	return conditionOfQuery(text)
}

// conditionOfQuery returns the target of a policyQuery. As in PostgreSQL, only the columns in its subqueries have their tables' names.
func conditionOfQuery(text string) (string, error) {
	q, err := parseQuery(text)
	if err != nil {
		return "", err
	}
	n := q.TargetList[0].GetResTarget().Val
	parse.Walk(n.ProtoReflect(), func(n any) bool {
		if r, ok := n.(*pgquery.ColumnRef); ok && r.Fields[len(r.Fields)-1].GetString_() != nil {
			r.Fields = r.Fields[len(r.Fields)-1:]
		}
		_, isSubquery := n.(*pgquery.SelectStmt)
		return !isSubquery
	})
	return deparse(n)
}

// setRowSecurity applies ENABLE, DISABLE, FORCE or NO FORCE ROW LEVEL SECURITY.
func setRowSecurity(t *catalog.Table, command pgquery.AlterTableType) {
	switch {
	case command == pgquery.AlterTableType_AT_EnableRowSecurity:
		t.EditSecurity().Enabled = true
	case command == pgquery.AlterTableType_AT_ForceRowSecurity:
		t.EditSecurity().Forced = true
	case t.Security == nil:
	case command == pgquery.AlterTableType_AT_DisableRowSecurity:
		t.EditSecurity().Enabled = false
	default:
		t.EditSecurity().Forced = false
	}
}
