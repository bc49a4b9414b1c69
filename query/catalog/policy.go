package catalog

import (
	"cmp"
	"slices"
)

// RowSecurity has the row-level security of a table. It is immutable.
type RowSecurity struct {
	// Enabled says that roles see and change only the rows that a policy allows. Forced says that this includes the owner.
	Enabled, Forced bool     `json:",omitempty"`
	Policies        []Policy `json:",omitempty"`
}

// A Policy is the result of CREATE POLICY.
type Policy struct {
	// ID is unique among the policies of a table.
	ID   uint16
	Name string
	// Command is Select, Insert, Update or Delete, and empty for all of them.
	Command     Event `json:",omitempty"`
	Restrictive bool  `json:",omitempty"`
	// Roles are those to which it applies, or Everyone.
	Roles []uint32
	// Using is the condition on existing rows, and Check that on new rows, as SQL. Either may be empty.
	Using, Check string `json:",omitempty"`
	Comment      string `json:",omitempty"`
}

// Select is the command of a Policy for reading. It fires no trigger.
const Select Event = "SELECT"

// HasRowSecurity reports whether row-level security is enabled for a table.
func (t *Table) HasRowSecurity() bool { return t.Security != nil && t.Security.Enabled }

// Restricts reports whether the policies of a table bind a role, which is nil if it was dropped. has are the roles whose privileges it has.
func (t *Table) Restricts(role *Role, has map[uint32]bool) bool {
	bypasses := role != nil && (role.Superuser || role.BypassRLS)
	return t.HasRowSecurity() && !bypasses && (t.Security.Forced || !has[t.Access.OwnerID()])
}

// Policies returns the policies of a table, also if they are not enabled.
func (t *Table) Policies() []Policy {
	if t.Security == nil {
		return nil
	}
	return t.Security.Policies
}

// Policy returns the position of a policy in Policies, -1 if there is none.
func (t *Table) Policy(name string) int {
	return slices.IndexFunc(t.Policies(), func(p Policy) bool { return p.Name == name })
}

// EditSecurity gives a table, which must be a copy, a RowSecurity that can be changed.
//
//go:noinline
func (t *Table) EditSecurity() *RowSecurity {
	s := *cmp.Or(t.Security, new(RowSecurity))
	s.Policies = slices.Clone(s.Policies)
	t.Security = &s
	return &s
}

// MapRoles replaces the roles of all policies. It removes those for which replace returns false, and the policies that are left with none.
func (s *RowSecurity) MapRoles(replace func(role uint32) (uint32, bool)) {
	for i, p := range s.Policies {
		s.Policies[i].Roles = nil
		for _, role := range p.Roles {
			if role, ok := replace(role); ok {
				s.Policies[i].Roles = append(s.Policies[i].Roles, role)
			}
		}
	}
	s.Policies = slices.DeleteFunc(s.Policies, func(p Policy) bool { return p.Roles == nil })
}
