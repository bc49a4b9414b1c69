package binder

import (
	"cmp"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/parse"
)

// storedSQL returns the SQL text that the catalog stores for n, which b has just bound: see resolveReferences.
func (b *binder) storedSQL(n *pgquery.Node) (string, error) {
	if b.namesRowType { // nothing would keep the table from being dropped
		return "", b.unsupported(n, "the row type of a table in a default, a constraint, an index or a trigger")
	}
	if len(b.schema.Types)+len(b.calls)+len(b.casts)+len(b.unstorable)+len(b.resolvedLiterals) == 0 {
		return deparse(n)
	}
	stored := proto.CloneOf(n) // the statement can run again
	b.resolveReferences(n, stored)
	if err := b.checkStorable(); err != nil {
		return "", err
	}
	return deparse(stored)
}

// resolveReferences rewrites stored, which is the tree that b has bound or a copy of it, so that it keeps its meaning in each session and
// after later DDL. It pins calls, qualifies types and the objects in strings, and writes dates and times for all locales.
func (b *binder) resolveReferences(bound, stored *pgquery.Node) {
	b.pinCalls(bound, stored)
	b.qualifyTypes(stored)
	b.replaceResolvedLiterals(stored)
}

// qualifyTypes adds their schemas to the names of user-defined types in a tree.
func (b *binder) qualifyTypes(n *pgquery.Node) {
	parse.Walk(n.ProtoReflect(), func(n any) bool {
		if name, ok := n.(*pgquery.TypeName); ok {
			if t := b.userDefinedType(name); t != nil {
				name.Names = []*pgquery.Node{pgquery.MakeStrNode(t.SchemaName()), pgquery.MakeStrNode(t.Name)}
			}
		}
		return true
	})
}

// VerifyTable binds all SQL that a table stores. It fails if a change of a type has made some of it invalid.
func VerifyTable(schema *catalog.Schema, t *catalog.Table) (err error) {
	if t.View != nil {
		err = VerifyQuery(schema, QueryOf(t))
	}
	for i := 0; err == nil && i < len(t.Columns); i++ {
		_, err = BindDefault(schema, &t.Columns[i])
	}
	for i := 0; err == nil && i < len(t.Triggers); i++ {
		var n *pgquery.Node
		if g := &t.Triggers[i]; g.Condition != "" {
			if n, err = parseExpr(g.Condition); err == nil {
				_, err = (&ddlBinder{resolver: resolver{schema: schema, stored: true}}).triggerCondition(t, g, n)
			}
		}
	}
	for _, p := range t.Policies() {
		if err == nil {
			conditions := cmp.Or(p.Using, "null") + ", " + cmp.Or(p.Check, "null")
			err = VerifyQuery(schema, catalog.StoredSQL{Part: catalog.Part{Kind: catalog.PolicyPart}, Text: conditions, Table: t})
		}
	}
	if err == nil {
		_, err = BindChecks(t, t.Checks)
	}
	if err == nil {
		_, err = BindIndexExpressions(t)
	}
	if err == nil {
		_, err = BindRowCompletion(t)
	}
	return err
}
