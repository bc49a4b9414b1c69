package system

import (
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/value"
)

// A View is what a session sees of the roles.
type View struct {
	Roles *catalog.Roles
	// Role is the OID of the role that the session acts as, 0 if it was dropped.
	Role uint32
	// Owner is that of the session's database.
	Owner     uint32
	Databases *catalog.Directory // can be nil
}

// An encodedView is a [View] as the fact Roles has it. It has no secrets.
type encodedView struct {
	First       string
	Roles       []*catalog.Role
	Role, Owner uint32
	Databases   map[string]*catalog.Database
}

// A decodedView is a fact Roles with its decoded form.
type decodedView struct {
	text  string
	view  View
	super bool
	has   map[uint32]bool // the roles whose privileges Role has
}

// Encode returns the view as a text of JSON without secrets. That is the value of the session fact Roles.
func (v *View) Encode() value.Value {
	e := encodedView{First: v.Roles.NameOf(catalog.FirstRole), Role: v.Role, Owner: v.Owner}
	for _, r := range v.Roles.Created() {
		c := *r
		c.Secret, c.Settings, c.Within = "", nil, nil
		e.Roles = append(e.Roles, &c)
	}
	if v.Databases != nil {
		e.Databases = v.Databases.Databases
	}
	b, _ := json.Marshal(&e) // never fails
	return value.NewText(string(b))
}

// decodeRoles reverses View.Encode.
func (w *pgCatalog) decodeRoles(fact value.Value) *View { return &w.decodeView(fact).view }

// decodeView decodes the fact Roles. It caches the last result, as all calls of a statement pass the same one.
func (w *pgCatalog) decodeView(fact value.Value) *decodedView {
	last := w.view.Load()
	if text := fact.Text(); last == nil || last.text != text {
		var e encodedView
		_ = json.Unmarshal([]byte(text), &e) // of no session: there are the built-in roles
		last = &decodedView{text: text, view: View{Roles: catalog.NewRoles(e.Roles...).SeenBy(e.First), Role: e.Role, Owner: e.Owner, Databases: &catalog.Directory{Databases: e.Databases}}}
		if role := last.view.Roles.Get(e.Role); role != nil {
			last.super, last.has = role.Superuser, last.view.Roles.Inherited(e.Role, e.Owner)
		}
		w.view.Store(last)
	}
	return last
}

// ReadsSecrets reports whether a fact has the passwords' secrets, which only superusers may read.
func (f Fact) ReadsSecrets() bool { return f == secretRows || f == shadowRows }

// Relation returns the name of the relation whose rows a fact has.
func (f Fact) Relation() string {
	for name, of := range relationFacts {
		if of == f {
			return name[strings.Index(name, ".")+1:]
		}
	}
	return ""
}

// hiddenSecret replaces each password, also where there is none.
const hiddenSecret = "********"

// Rows returns the rows of a relation about roles.
func (v *View) Rows(f Fact) [][]value.Value {
	fill := map[Fact]func(*View, func(row)){
		roleRows: (*View).fillRoles, userRows: (*View).fillUsers, groupRows: (*View).fillGroups, memberRows: (*View).fillMembers,
		secretRows: (*View).fillAuthID, shadowRows: (*View).fillShadow, roleSettingRows: (*View).fillSettings,
		enabledRoleRows: (*View).fillEnabledRoles, applicableRoleRows: (*View).fillApplicableRoles, sharedCommentRows: (*View).fillSharedDescription,
	}[f]
	if fill == nil {
		return nil
	}
	for name, of := range relationFacts {
		if of == f {
			return relations[name].rows(func(add func(row)) { fill(v, add) })
		}
	}
	return nil
}

// connectionLimit returns a role's connection limit, -1 for none.
func connectionLimit(r *catalog.Role) int {
	if r.Connections == nil {
		return -1
	}
	return *r.Connections
}

// orNull returns a text, or null if it is empty.
func orNull(text string) any {
	if text == "" {
		return nil
	}
	return text
}

// fillRoles adds the rows of pg_roles.
func (v *View) fillRoles(add func(row)) {
	for _, r := range v.Roles.All() {
		add(row{
			"oid": r.OID, "rolname": r.Name, "rolsuper": r.Superuser, "rolinherit": !r.NoInherit, "rolcreaterole": r.CreateRole, "rolcreatedb": r.CreateDB,
			"rolcanlogin": r.Login, "rolreplication": r.Replication, "rolconnlimit": connectionLimit(r), "rolpassword": hiddenSecret,
			"rolvaliduntil": orNull(r.ValidUntil), "rolbypassrls": r.BypassRLS, "rolconfig": settingList(r.Settings),
		})
	}
}

// fillAuthID adds the rows of pg_authid, with the secrets of passwords.
func (v *View) fillAuthID(add func(row)) {
	for _, r := range v.Roles.All() {
		add(row{
			"oid": r.OID, "rolname": r.Name, "rolsuper": r.Superuser, "rolinherit": !r.NoInherit, "rolcreaterole": r.CreateRole, "rolcreatedb": r.CreateDB,
			"rolcanlogin": r.Login, "rolreplication": r.Replication, "rolconnlimit": connectionLimit(r), "rolpassword": orNull(r.Secret),
			"rolvaliduntil": orNull(r.ValidUntil), "rolbypassrls": r.BypassRLS,
		})
	}
}

// fillUsers adds the rows of pg_user.
func (v *View) fillUsers(add func(row)) {
	v.fillLogins(add, func(*catalog.Role) any { return hiddenSecret })
}

// fillShadow adds the rows of pg_shadow, with the secrets of passwords.
func (v *View) fillShadow(add func(row)) {
	v.fillLogins(add, func(r *catalog.Role) any { return orNull(r.Secret) })
}

// fillLogins adds a row of pg_user or pg_shadow for each role that may log in. secret returns its password column.
func (v *View) fillLogins(add func(row), secret func(*catalog.Role) any) {
	for _, r := range v.Roles.All() {
		if r.Login {
			add(row{
				"usename": r.Name, "usesysid": r.OID, "usecreatedb": r.CreateDB, "usesuper": r.Superuser, "userepl": r.Replication, "usebypassrls": r.BypassRLS,
				"passwd": secret(r), "valuntil": orNull(r.ValidUntil), "useconfig": settingList(r.Settings),
			})
		}
	}
}

// fillGroups adds the rows of pg_group: the roles that may not log in, with their members.
func (v *View) fillGroups(add func(row)) {
	for _, r := range v.Roles.All() {
		if r.Login {
			continue
		}
		var members []string
		for _, m := range v.Roles.All() {
			if slices.ContainsFunc(m.MemberOf, func(x catalog.Membership) bool { return x.Role == r.OID }) {
				members = append(members, strconv.Itoa(int(m.OID)))
			}
		}
		add(row{"groname": r.Name, "grosysid": r.OID, "grolist": "{" + strings.Join(members, ",") + "}"})
	}
}

// fillMembers adds the rows of pg_auth_members.
func (v *View) fillMembers(add func(row)) {
	for _, r := range v.Roles.All() {
		for _, m := range r.MemberOf {
			add(row{"roleid": m.Role, "member": r.OID, "grantor": m.By, "admin_option": m.Admin})
		}
	}
}

// hasPrivilegesOf reports whether the session's role is a superuser, or inherits the privileges of a role.
func (v *View) hasPrivilegesOf(oid uint32) bool {
	role := v.Roles.Get(v.Role)
	return role != nil && (role.Superuser || v.Roles.Inherited(v.Role, v.Owner)[oid])
}

// fillEnabledRoles adds the rows of information_schema.enabled_roles.
func (v *View) fillEnabledRoles(add func(row)) {
	for _, r := range v.Roles.All() {
		if v.hasPrivilegesOf(r.OID) {
			add(row{"role_name": r.Name})
		}
	}
}

// fillApplicableRoles adds the rows of information_schema.applicable_roles.
func (v *View) fillApplicableRoles(add func(row)) {
	for _, r := range v.Roles.All() {
		for _, m := range r.MemberOf {
			if v.hasPrivilegesOf(r.OID) {
				add(row{"grantee": r.Name, "role_name": v.Roles.NameOf(m.Role), "is_grantable": yesOrNo(m.Admin)})
			}
		}
	}
}

// fillSettings adds the rows of pg_db_role_setting.
func (v *View) fillSettings(add func(row)) {
	if v.Databases == nil {
		return
	}
	oids := map[uint32]uint32{}
	for _, d := range v.Databases.Databases {
		oids[d.ID] = DatabaseOID(d)
		if len(d.Settings) > 0 {
			add(row{"setdatabase": oids[d.ID], "setconfig": settingList(d.Settings)})
		}
	}
	if all := v.Roles.ForAll().Settings; len(all) > 0 {
		add(row{"setconfig": settingList(all)})
	}
	for _, r := range v.Roles.Created() {
		if len(r.Settings) > 0 {
			add(row{"setrole": r.OID, "setconfig": settingList(r.Settings)})
		}
		for _, id := range slices.Sorted(maps.Keys(r.Within)) {
			if len(r.Within[id]) > 0 && oids[id] != 0 {
				add(row{"setdatabase": oids[id], "setrole": r.OID, "setconfig": settingList(r.Within[id])})
			}
		}
	}
}

// settingList returns settings as an array of texts such as name=value, null if there are none.
func settingList(all map[string]string) any {
	if len(all) == 0 {
		return nil
	}
	var list []value.Value
	for _, name := range slices.Sorted(maps.Keys(all)) {
		text := all[name]
		if name == "session_replication_role" { // see settings.AsDefault
			text = strings.ToLower(text)
		}
		list = append(list, value.NewText(name+"="+text))
	}
	return value.NewArray(list)
}
