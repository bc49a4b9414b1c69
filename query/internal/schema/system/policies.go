package system

import (
	"cmp"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/schema/storedsql"
	"github.com/phantomdb/phantomdb/query/value"
)

// policyAddress returns the address of a policy. Only a view has a rule, so tables can use those OIDs.
func (t *table) policyAddress(p catalog.Policy) address {
	return address{"pg_policy", ruleOffset + t.oid + uint32(p.ID), 0}
}

// eachPolicy calls visit for all policies, with their conditions and the text of the array of their roles.
func (w *pgCatalog) eachPolicy(visit func(t *table, p catalog.Policy, using, check nodeTree, roles string)) {
	for _, t := range w.tables {
		for _, p := range t.Policies() {
			roles := strings.ReplaceAll(joinInts(len(p.Roles), func(i int) int { return int(p.Roles[i]) }), " ", ",")
			visit(t, p, w.conditionTree(t, catalog.PolicyPart, p.Using), w.conditionTree(t, catalog.PolicyPart, p.Check), roles)
		}
	}
}

// fillPolicy adds the rows of pg_policy.
func fillPolicy(w *pgCatalog, add func(row)) {
	letters := map[catalog.Event]string{"": "*", catalog.Select: "r", catalog.Insert: "a", catalog.Update: "w", catalog.Delete: "d"}
	w.eachPolicy(func(t *table, p catalog.Policy, using, check nodeTree, roles string) {
		add(row{
			"oid": t.policyAddress(p).oid, "polname": p.Name, "polrelid": t.oid, "polcmd": letters[p.Command], "polpermissive": !p.Restrictive,
			"polroles": "{" + roles + "}", "polqual": orNull(string(using)), "polwithcheck": orNull(string(check)),
		})
	})
}

// fillPolicies adds the rows of pg_policies.
func fillPolicies(w *pgCatalog, add func(row)) {
	w.eachPolicy(func(t *table, p catalog.Policy, using, check nodeTree, roles string) {
		add(row{
			"schemaname": t.schema, "tablename": t.Name, "policyname": p.Name, "roles": roles, "cmd": cmp.Or(string(p.Command), "ALL"),
			"permissive": map[bool]string{false: "PERMISSIVE", true: "RESTRICTIVE"}[p.Restrictive],
			"qual":       orNull(w.show(using, storedsql.Style{})), "with_check": orNull(w.show(check, storedsql.Style{})),
		})
	})
}

// fillPolicyDepend adds the dependencies of policies on their tables and functions.
func fillPolicyDepend(w *pgCatalog, add func(row)) {
	for _, t := range w.tables {
		for _, p := range t.Policies() {
			add(dependency(t.policyAddress(p), t.columnAddress(-1), dependsAutomatically))
			for _, on := range w.calledBy("select " + cmp.Or(p.Using, "null") + ", " + cmp.Or(p.Check, "null")) {
				add(dependency(t.policyAddress(p), on, dependsNormally))
			}
		}
	}
}

// Both functions get the fact Roles.
const policyRoles, rowSecurityActive = "policy roles", "row_security_active"

// namePolicyRoles converts the OIDs in pg_policies.roles to sorted names.
func namePolicyRoles(w *pgCatalog, a values) (value.Value, error) {
	var list values
	for text := range strings.SplitSeq(a[0].Elements()[0].Text(), ",") {
		name := Public
		if oid := parseOID(text); oid != catalog.Everyone {
			name = w.decodeRoles(a[1]).Roles.NameOf(oid)
		}
		list = append(list, value.NewText(name))
	}
	slices.SortFunc(list, value.Compare)
	return value.NewArray(list), nil
}

// isRowSecurityActive implements row_security_active.
func isRowSecurityActive(w *pgCatalog, a values) (value.Value, error) {
	o, err := w.relation(a[0])
	v := w.decodeRoles(a[1])
	return value.NewBool(o != nil && o.table != nil && o.table.Restricts(v.Roles.Get(v.Role), v.Roles.Inherited(v.Role, v.Owner))), err
}
