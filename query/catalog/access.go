package catalog

import (
	"cmp"
	"math/bits"
	"slices"
	"strconv"
	"strings"
)

// Privileges are a set of privileges on one object.
type Privileges uint16

// The privileges, in the order in which PostgreSQL writes them.
const (
	MayInsert Privileges = 1 << iota
	MaySelect
	MayUpdate
	MayDelete
	MayTruncate
	MayReference
	MayTrigger
	MayExecute
	MayUse
	MayCreate
	MayCreateTemporary
	MayConnect
)

const privilegeLetters = "arwdDxtXUCTc"

// privilegeNames are the names of the privileges, by bit number.
var privilegeNames = []string{"INSERT", "SELECT", "UPDATE", "DELETE", "TRUNCATE", "REFERENCES", "TRIGGER", "EXECUTE", "USAGE", "CREATE", "TEMPORARY", "CONNECT"}

// ParsePrivilege returns a privilege by its name in any case, 0 if there is none of that name.
func ParsePrivilege(name string) Privileges {
	if name = strings.ToUpper(name); name == "TEMP" {
		return MayCreateTemporary
	}
	for i, n := range privilegeNames {
		if n == name {
			return 1 << i
		}
	}
	return 0
}

// PrivilegeOfLetter returns the privilege that a letter of an aclitem means, 0 if there is none.
func PrivilegeOfLetter(letter rune) Privileges {
	if i := strings.IndexRune(privilegeLetters, letter); i >= 0 {
		return 1 << i
	}
	return 0
}

// Each returns the names of the privileges.
func (p Privileges) Each() (names []string) {
	for ; p != 0; p &= p - 1 {
		names = append(names, privilegeNames[bits.TrailingZeros16(uint16(p))])
	}
	return names
}

// An ObjectKind is a kind of object with privileges. The values are those of pg_default_acl.defaclobjtype.
type ObjectKind byte

// The kinds.
const (
	TableObject    ObjectKind = 'r'
	SequenceObject ObjectKind = 'S'
	SchemaObject   ObjectKind = 'n'
	DatabaseObject ObjectKind = 'd'
	ColumnObject   ObjectKind = 'c'
	FunctionObject ObjectKind = 'f'
	TypeObject     ObjectKind = 'T'
)

// Name returns the kind in lower case.
//
//go:noinline
func (k ObjectKind) Name() string {
	return map[ObjectKind]string{
		TableObject: "table", SequenceObject: "sequence", SchemaObject: "schema", DatabaseObject: "database", ColumnObject: "column", FunctionObject: "function", TypeObject: "type",
	}[k]
}

// All returns all privileges that objects of the kind can have.
func (k ObjectKind) All() Privileges {
	switch k {
	case SequenceObject:
		return MaySelect | MayUpdate | MayUse
	case SchemaObject:
		return MayUse | MayCreate
	case DatabaseObject:
		return MayCreate | MayCreateTemporary | MayConnect
	case FunctionObject:
		return MayExecute
	case TypeObject:
		return MayUse
	case ColumnObject:
		return MayInsert | MaySelect | MayUpdate | MayReference
	}
	return MayInsert | MaySelect | MayUpdate | MayDelete | MayTruncate | MayReference | MayTrigger
}

// Everyone is the OID that represents all roles in a [Grant]: PUBLIC.
const Everyone = 0

// A Grant has the privileges that one role has given to another one, or to Everyone.
type Grant struct {
	To  uint32 `json:",omitempty"`
	By  uint32
	May Privileges
	// Options are those that To may grant to others.
	Options Privileges `json:",omitempty"`
}

// Access is the owner of an object and the privileges on it. It is immutable. A nil Access means that the first role owns the
// object, with the default privileges of its kind.
type Access struct {
	Owner uint32 `json:",omitempty"` // 0: FirstRole
	// Grants are nil until the first GRANT or REVOKE.
	Grants []Grant
	// Columns are the privileges on single columns of a table, by their position in Table.Columns.
	Columns map[int][]Grant `json:",omitempty"`
}

// OwnedBy returns the Access of a new object with that owner and default privileges. It is nil for FirstRole.
func OwnedBy(owner uint32) *Access {
	if owner == FirstRole {
		return nil
	}
	return &Access{Owner: owner}
}

// OwnerID returns the OID of the owner.
func (a *Access) OwnerID() uint32 {
	if a == nil || a.Owner == 0 {
		return FirstRole
	}
	return a.Owner
}

// Granted reports whether there was a GRANT or REVOKE.
func (a *Access) Granted() bool { return a != nil && a.Grants != nil }

// List returns the grants on an object of kind k: the default ones if there was no GRANT or REVOKE.
func (a *Access) List(k ObjectKind) []Grant {
	if a.Granted() {
		return a.Grants
	}
	return DefaultGrants(k, a.OwnerID())
}

// DefaultGrants returns the privileges on a new object.
func DefaultGrants(k ObjectKind, owner uint32) (list []Grant) {
	switch k {
	case ColumnObject:
		return nil
	case DatabaseObject:
		list = append(list, Grant{To: Everyone, By: owner, May: MayCreateTemporary | MayConnect})
	case FunctionObject, TypeObject:
		list = append(list, Grant{To: Everyone, By: owner, May: k.All()})
	}
	return append(list, Grant{To: owner, By: owner, May: k.All()})
}

// PrivilegesOf returns the privileges that any of the roles has, including those of Everyone. For a role, pass the roles whose
// privileges it inherits: see Roles.Inherited.
func (a *Access) PrivilegesOf(k ObjectKind, roles map[uint32]bool) (p Privileges) {
	for _, g := range a.List(k) {
		if g.To == Everyone || roles[g.To] {
			p |= g.May
		}
	}
	return p
}

// EffectivePrivileges is PrivilegesOf with the privileges that the roles ReadAllData and WriteAllData have on all objects.
func (a *Access) EffectivePrivileges(k ObjectKind, roles map[uint32]bool) Privileges {
	p := a.PrivilegesOf(k, roles)
	if k == SchemaObject && (roles[ReadAllData] || roles[WriteAllData]) {
		return p | MayUse
	}
	if roles[ReadAllData] {
		p |= MaySelect & k.All()
	}
	if roles[WriteAllData] {
		p |= (MayInsert | MayUpdate | MayDelete) & k.All()
	}
	return p
}

// Options returns the privileges that a role may grant to others. The owner may grant all.
func (a *Access) Options(k ObjectKind, roles map[uint32]bool) (p Privileges) {
	if roles[a.OwnerID()] {
		return k.All()
	}
	for _, g := range a.List(k) {
		if roles[g.To] {
			p |= g.Options
		}
	}
	return p
}

// copyForChange returns a copy with Grants of its own, which the caller can modify.
func (a *Access) copyForChange(k ObjectKind) *Access {
	next := &Access{Owner: a.OwnerID(), Grants: slices.Clone(a.List(k))}
	if a != nil {
		next.Columns = a.Columns
	}
	return next
}

// Grant returns a copy of the access with g added to the grant between the same roles.
func (a *Access) Grant(k ObjectKind, g Grant) *Access {
	next := a.copyForChange(k)
	i := slices.IndexFunc(next.Grants, func(o Grant) bool { return o.To == g.To && o.By == g.By })
	if i < 0 {
		next.Grants = append(next.Grants, g)
		return next
	}
	next.Grants[i].May |= g.May
	next.Grants[i].Options |= g.Options
	return next
}

// Revoke returns a copy of the access without the privileges g.May and the grant options g.Options. It reports false if
// other grants depend on a revoked option, unless cascade revokes these too. inherited returns the roles whose
// privileges a role has.
func (a *Access) Revoke(k ObjectKind, g Grant, cascade bool, inherited func(role uint32) map[uint32]bool) (next *Access, ok bool) {
	next = a.copyForChange(k)
	return next, next.revoke(k, g, cascade, inherited)
}

// revoke removes privileges from a grant, and with cascade the grants that depended on them. It returns false
// if there are some and cascade is not set.
func (a *Access) revoke(k ObjectKind, g Grant, cascade bool, inherited func(role uint32) map[uint32]bool) bool {
	i := slices.IndexFunc(a.Grants, func(o Grant) bool { return o.To == g.To && o.By == g.By })
	if i < 0 {
		return true
	}
	lost := a.Grants[i].Options & (g.Options | g.May)
	a.Grants[i].May &^= g.May
	a.Grants[i].Options &^= lost
	if a.Grants[i].May == 0 {
		a.Grants = slices.Delete(a.Grants, i, i+1)
	}
	if a.Grants == nil {
		a.Grants = []Grant{}
	}
	lost &^= a.Options(k, inherited(g.To)) // which other grantors have given too
	for lost != 0 {
		i := slices.IndexFunc(a.Grants, func(o Grant) bool { return o.By == g.To && o.May&lost != 0 })
		if i < 0 {
			break
		}
		if o := a.Grants[i]; !cascade || !a.revoke(k, Grant{To: o.To, By: o.By, May: o.May & lost}, true, inherited) {
			return false
		}
	}
	return true
}

// WithOwner returns the access with a new owner, who replaces the old one in all grants.
func (a *Access) WithOwner(owner uint32) *Access {
	old := a.OwnerID()
	if !a.Granted() && !a.hasColumns() {
		return OwnedBy(owner)
	}
	return a.withGrants(owner, func(list []Grant) []Grant {
		next := []Grant{}
		for _, g := range list {
			if g.To == old {
				g.To = owner
			}
			if g.By == old {
				g.By = owner
			}
			if i := slices.IndexFunc(next, func(o Grant) bool { return o.To == g.To && o.By == g.By }); i >= 0 {
				next[i].May |= g.May
				next[i].Options |= g.Options
				continue
			}
			next = append(next, g)
		}
		return next
	})
}

// WithoutRole returns the access without the privileges of a role, and without those that it has granted.
func (a *Access) WithoutRole(role uint32) *Access {
	if !a.Granted() && !a.hasColumns() {
		return a
	}
	return a.withGrants(a.Owner, func(list []Grant) []Grant {
		return slices.DeleteFunc(slices.Clone(list), func(g Grant) bool { return g.To == role || g.By == role })
	})
}

// withGrants returns the access with another owner, and with changed privileges on the object and on its columns.
func (a *Access) withGrants(owner uint32, change func(list []Grant) []Grant) *Access {
	next := &Access{Owner: owner}
	if a.Grants != nil {
		next.Grants = change(a.Grants)
	}
	for place, list := range a.Columns {
		next = next.WithColumn(place, change(list))
	}
	return next
}

// RefersTo reports whether a role is the owner, or has or has granted a privilege.
func (a *Access) RefersTo(role uint32) bool {
	if a == nil {
		return false
	}
	names := func(g Grant) bool { return g.To == role || g.By == role }
	if a.Owner == role || slices.ContainsFunc(a.Grants, names) {
		return true
	}
	for _, list := range a.Columns {
		if slices.ContainsFunc(list, names) {
			return true
		}
	}
	return false
}

// withRolesOf maps the roles of a backup to those with the same names in this cluster, because their OIDs differ. If the owner
// does not exist here, the first role becomes the owner. Grants to and by missing roles are dropped.
func (a *Access) withRolesOf(from, to *Roles) *Access {
	if a == nil {
		return nil
	}
	find := roleMapping(from, to)
	owner, _ := find(a.OwnerID())
	return a.withGrants(owner, func(list []Grant) []Grant {
		next := []Grant{}
		for _, g := range list {
			grantee, known := find(g.To)
			grantor, knownToo := find(g.By)
			if known && (knownToo || g.By == a.OwnerID()) {
				if !knownToo {
					grantor = cmp.Or(owner, FirstRole)
				}
				g.To, g.By = grantee, grantor
				next = append(next, g)
			}
		}
		return next
	})
}

// AccessText writes privileges like PostgreSQL's aclitem[]. name returns the name of a role, with quotes if necessary.
func AccessText(list []Grant, name func(oid uint32) string) string {
	items := make([]string, len(list))
	for i, g := range list {
		item := "="
		if g.To != Everyone {
			item = name(g.To) + "="
		}
		for j, letter := range privilegeLetters {
			if g.May&(1<<j) != 0 {
				item += string(letter)
			}
			if g.Options&(1<<j) != 0 {
				item += "*"
			}
		}
		if item += "/" + name(g.By); strings.ContainsAny(item, `" ,{}\`) {
			item = strconv.Quote(item)
		}
		items[i] = item
	}
	return "{" + strings.Join(items, ",") + "}"
}
