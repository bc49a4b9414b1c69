package system

import (
	"slices"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/value"
)

// The information schema shows a role only the objects on which it has a privilege. Its rows are still computed once for all
// sessions. Each has its audience in a hidden column, by which the plan filters.

// An audience has the roles that see a row, besides superusers. Their members see it too.
type audience struct {
	roles []uint32 // catalog.Everyone for all
	// temporary is the schema of a temporary object, which only its session sees. It is empty for others.
	temporary string
}

// The hidden columns of a filtered relation: the audience of the row, and that of its columns for which IsForOwner is true. Each
// row must set the first.
const (
	seenBy  = "seen by"
	ownedBy = "owned by"
)

// InAudience is the function that reports whether the current role is in an audience. No statement can call it.
const InAudience = "in audience"

var everyone = audience{roles: []uint32{catalog.Everyone}}

// IsFiltered reports whether the rows of the relation depend on the privileges of the role.
func (r *Relation) IsFiltered() bool {
	return r.Schema == Information && rowFunctions[r.Schema+"."+r.Name] != nil
}

// IsForOwner reports whether a column of a filtered relation is null unless the role has the rights of the object's owner.
func (c *Column) IsForOwner() bool {
	return slices.Contains([]string{"view_definition", "routine_definition", "parameter_default", "action_condition"}, c.Name)
}

// withAudience returns the relation with the hidden columns if it is filtered.
func (r *Relation) withAudience() *Relation {
	if !r.IsFiltered() {
		return r
	}
	c := *r
	c.Columns = append(slices.Clip(r.Columns), Column{Name: seenBy, Type: text}, Column{Name: ownedBy, Type: text})
	return &c
}

// ownerOf returns the audience that has only the owner of an object.
func ownerOf(a *catalog.Access) audience { return audience{roles: []uint32{a.OwnerID()}} }

// granteesOf returns the owner of an object and the roles that have one of some privileges on it.
func granteesOf(k catalog.ObjectKind, a *catalog.Access, one catalog.Privileges) audience {
	all := ownerOf(a)
	for _, role := range []uint32{catalog.ReadAllData, catalog.WriteAllData} {
		if a.EffectivePrivileges(k, map[uint32]bool{role: true})&one != 0 {
			all.roles = append(all.roles, role)
		}
	}
	return all.withGrantees(a.List(k), one)
}

// withGrantees adds the roles to which one of some privileges is granted in list.
func (a audience) withGrantees(list []catalog.Grant, one catalog.Privileges) audience {
	a.roles = slices.Clip(a.roles)
	for _, g := range list {
		if g.May&one != 0 {
			a.roles = append(a.roles, g.To)
		}
	}
	return a
}

// in returns the audience of an object of a schema.
func (a audience) in(schema string) audience {
	if catalog.IsTemporary(schema) {
		a.temporary = schema
	}
	return a
}

// anyPrivilege and anyChange are the privileges by which a role sees a table, and its constraints and triggers.
var (
	anyPrivilege = catalog.TableObject.All()
	anyChange    = anyPrivilege &^ catalog.MaySelect
)

// audience returns the roles that have one of some privileges on the table or on one of its columns.
func (t *table) audience(one catalog.Privileges) audience {
	all := granteesOf(catalog.TableObject, t.Access, one).in(t.schema)
	for i := range t.Columns {
		all = all.withGrantees(t.Access.Column(i).Grants, one)
	}
	return all
}

// columnAudience returns the roles that have a privilege on a column.
func (t *table) columnAudience(column int) audience {
	one := catalog.ColumnObject.All()
	return granteesOf(catalog.TableObject, t.Access, one).withGrantees(t.Access.Column(column).Grants, one).in(t.schema)
}

// audience returns the roles that may read a system relation.
func (r *Relation) audience() audience {
	if r.FactsOf().ReadsSecrets() {
		return granteesOf(catalog.TableObject, nil, catalog.MaySelect)
	}
	return everyone
}

// partiesOf returns the grantor and the grantee. A grant to PUBLIC is seen by all roles if public is set.
func partiesOf(g catalog.Grant, public bool) audience {
	if g.To == catalog.Everyone && !public {
		return audience{roles: []uint32{g.By}}
	}
	return audience{roles: []uint32{g.By, g.To}}
}

// encode returns the audience as the argument of InAudience.
func (a audience) encode() value.Value {
	b := []byte(a.temporary + ":")
	for _, role := range a.roles {
		b = append(strconv.AppendUint(b, uint64(role), 10), ' ')
	}
	return value.NewText(string(b))
}

// init registers InAudience.
func init() {
	functions[InAudience] = []catalogFunction{{kindList{value.Text, value.Text}, truth, func(w *pgCatalog, a values) (value.Value, error) {
		temporary, roles, _ := strings.Cut(a[0].Text(), ":")
		if temporary != "" && temporary != w.schema.TemporaryNamespace() {
			return value.NewBool(false), nil
		}
		v := w.decodeView(a[1])
		for role := range strings.FieldsSeq(roles) {
			if oid, _ := strconv.ParseUint(role, 10, 32); oid == catalog.Everyone || v.has[uint32(oid)] {
				return value.NewBool(true), nil
			}
		}
		return value.NewBool(v.super), nil
	}}}
}
