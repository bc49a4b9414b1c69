package ddl

import (
	"cmp"
	"context"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

// policyCommand returns the command of a statement about a policy, the table and the policy's name. The command is empty for other statements.
func policyCommand(n *pgquery.Node) (command string, table *pgquery.RangeVar, name string) {
	switch create, alter, rename := n.GetCreatePolicyStmt(), n.GetAlterPolicyStmt(), n.GetRenameStmt(); {
	case create != nil:
		return "CREATE POLICY", create.Table, create.PolicyName
	case alter != nil:
		return "ALTER POLICY", alter.Table, alter.PolicyName
	case rename.GetRenameType() == pgquery.ObjectType_OBJECT_POLICY:
		return "ALTER POLICY", rename.Relation, rename.Subname
	case n.GetDropStmt().GetRemoveType() == pgquery.ObjectType_OBJECT_POLICY:
		items := n.GetDropStmt().Objects[0].GetList().GetItems()
		table = &pgquery.RangeVar{Location: -1}
		table.Schemaname, table.Relname = parse.QualifiedName(items[:len(items)-1])
		return "DROP POLICY", table, items[len(items)-1].GetString_().GetSval()
	}
	return "", nil, ""
}

// policyTable returns the table of a statement about a policy, nil for other statements.
func policyTable(n *pgquery.Node) *pgquery.RangeVar {
	_, table, _ := policyCommand(n)
	return table
}

// changePolicyIn runs CREATE, ALTER and DROP POLICY.
func (ch *Change) changePolicyIn(ctx context.Context, tx *txn.Tx, schema *catalog.Schema) error {
	ch.notices = nil
	_, table, name := policyCommand(ch.node)
	old, err := binder.Table(schema, ch.sql, table)
	if ch.node.GetDropStmt().GetMissingOk() && (sqlstate.Of(err) == sqlstate.UndefinedTable || (err == nil && old.Policy(name) < 0)) {
		ch.noticeSkipped("policy %q for relation %q does not exist", name, table.Relname)
		return nil
	} else if err != nil {
		return err
	}
	t, i := old.Copy(), old.Policy(name)
	s, create, alter := t.EditSecurity(), ch.node.GetCreatePolicyStmt(), ch.node.GetAlterPolicyStmt()
	switch newName := cmp.Or(create.GetPolicyName(), ch.node.GetRenameStmt().GetNewname()); {
	case old.Policy(newName) >= 0:
		err = sqlstate.New(sqlstate.DuplicateObject, "policy %q for table %q already exists", newName, t.Name)
	case create != nil:
		p := catalog.Policy{ID: freePolicyID(t), Name: name, Restrictive: !create.Permissive, Command: catalog.Event(strings.ToUpper(strings.TrimPrefix(create.CmdName, "all")))}
		err = ch.definePolicy(ctx, schema, old, &p, &pgquery.AlterPolicyStmt{Roles: create.Roles, Qual: create.Qual, WithCheck: create.WithCheck})
		s.Policies = append(s.Policies, p)
	case i < 0:
		err = errNoPolicy(t, name)
	case alter != nil:
		err = ch.definePolicy(ctx, schema, old, &s.Policies[i], alter)
	case newName != "":
		s.Policies[i].Name = newName
	default:
		s.Policies = slices.Delete(s.Policies, i, i+1)
	}
	if err == nil {
		_, err = schema.Alter(tx, old, t)
	}
	return err
}

func freePolicyID(t *catalog.Table) (id uint16) {
	for slices.ContainsFunc(t.Policies(), func(p catalog.Policy) bool { return p.ID == id }) {
		id++
	}
	return id
}

func errNoPolicy(t *catalog.Table, name string) error {
	return sqlstate.New(sqlstate.UndefinedObject, "policy %q for table %q does not exist", name, t.Name)
}

// definePolicy sets the roles and conditions that a statement gives.
func (ch *Change) definePolicy(ctx context.Context, schema *catalog.Schema, t *catalog.Table, p *catalog.Policy, s *pgquery.AlterPolicyStmt) error {
	switch {
	case s.WithCheck != nil && (p.Command == catalog.Select || p.Command == catalog.Delete):
		return sqlstate.New(sqlstate.SyntaxError, "WITH CHECK cannot be applied to SELECT or DELETE")
	case s.Qual != nil && p.Command == catalog.Insert:
		return sqlstate.New(sqlstate.SyntaxError, "only WITH CHECK expression allowed for INSERT")
	case s.Roles != nil:
		p.Roles = make([]uint32, len(s.Roles))
	}
	a, err := ch.Host.Authority(ctx)
	for i := 0; err == nil && i < len(s.Roles); i++ {
		p.Roles[i], err = a.ResolveRoleSpec(s.Roles[i].GetRoleSpec())
	}
	if slices.Contains(p.Roles, catalog.Everyone) {
		p.Roles = []uint32{catalog.Everyone}
	}
	schema = schema.WithLocale(ch.locale())
	if err == nil && s.Qual != nil {
		p.Using, err = binder.BindPolicyCondition(ctx, schema, ch.sql, t, s.Qual)
	}
	if err == nil && s.WithCheck != nil {
		p.Check, err = binder.BindPolicyCondition(ctx, schema, ch.sql, t, s.WithCheck)
	}
	return err
}

// hasPolicyFor reports whether a policy of a table names a role.
func hasPolicyFor(t *catalog.Table, role uint32) bool {
	return slices.ContainsFunc(t.Policies(), func(p catalog.Policy) bool { return slices.Contains(p.Roles, role) })
}

// dropRoleFromPolicies is the part of DROP OWNED about policies.
func dropRoleFromPolicies(tx *txn.Tx, schema *catalog.Schema, role uint32) (_ *catalog.Schema, err error) {
	for _, old := range schema.TablesByName(func(t *catalog.Table) bool { return hasPolicyFor(t, role) }) {
		t := old.Copy()
		t.EditSecurity().MapRoles(func(other uint32) (uint32, bool) { return other, other != role })
		if schema, err = schema.Alter(tx, old, t); err != nil {
			return nil, err
		}
	}
	return schema, nil
}
