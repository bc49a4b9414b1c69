package system

import (
	"cmp"
	"encoding/json"
	"maps"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// The rows of the system catalog are the same for all sessions, and so have the OIDs of roles. These functions write the names
// instead, which can change. Their names contain a blank, so no statement can call them.
const (
	accessNames = "acl out"
	ownerName   = "owner out"
	aclDefault  = "acldefault"
)

// roleColumns have the function that writes the names of roles in a column.
var roleColumns = map[string]string{
	"roles":  policyRoles,
	"relacl": accessNames, "proacl": accessNames, "attacl": accessNames, "nspacl": accessNames, "defaclacl": accessNames, "tableowner": ownerName, "viewowner": ownerName, "matviewowner": ownerName, "schema_owner": ownerName, "sequenceowner": ownerName,
	"grantor": ownerName, "grantee": ownerName,
}

// RoleNames returns the name of the SQL function that converts the role OIDs in the column to role names. It is
// empty for most columns.
func (c *Column) RoleNames() string { return roleColumns[c.Name] }

// encodeAccess returns the privileges on an object for accessNames, null if nothing was granted or revoked.
func encodeAccess(a *catalog.Access) any {
	if !a.Granted() {
		return nil
	}
	return encodeGrants(a.Grants)
}

// encodeColumnAccess is encodeAccess for the privileges on one column alone.
func encodeColumnAccess(a *catalog.Access, place int) any {
	if list := a.Column(place).Grants; len(list) > 0 {
		return encodeGrants(list)
	}
	return nil
}

// encodeGrants returns grants as JSON, which the function accessNames converts to aclitem[].
func encodeGrants(list []catalog.Grant) string {
	b, _ := json.Marshal(list) // never fails
	return string(b)
}

// encodeOwner returns the owner's OID as text, which the function ownerName converts to a name.
func encodeOwner(a *catalog.Access) string { return strconv.Itoa(int(a.OwnerID())) }

// accessList is the type aclitem[].
var accessList = types[typeACL].valueType()

// accessText returns grants as an aclitem[] in PostgreSQL's form, with the names of roles.
func (v *View) accessText(list []catalog.Grant) value.Value {
	return arrayOfText(catalog.AccessText(list, func(oid uint32) string {
		name := v.Roles.NameOf(oid)
		if v.Roles.Get(oid) == nil {
			return strconv.Itoa(int(oid))
		}
		if strings.Trim(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_") != "" {
			return `"` + strings.ReplaceAll(name, `"`, `""`) + `"`
		}
		return name
	}), accessList)
}

// init registers the SQL functions that format and test privileges.
func init() {
	functions[accessNames] = []catalogFunction{{kindList{value.Array, value.Text}, accessList, func(w *pgCatalog, a values) (value.Value, error) {
		var list []catalog.Grant
		if err := json.Unmarshal([]byte(a[0].Elements()[0].Text()), &list); err != nil {
			return value.Value{}, sqlstate.New(sqlstate.DataCorrupted, "malformed privileges")
		}
		return w.decodeRoles(a[1]).accessText(list), nil
	}}}
	functions[ownerName] = []catalogFunction{{kindList{value.Text, value.Text}, name, func(w *pgCatalog, a values) (value.Value, error) {
		oid, err := strconv.ParseUint(a[0].Text(), 10, 32)
		switch {
		case err != nil: // of a relation whose rows have names already
			return a[0], nil
		case oid == catalog.Everyone:
			return value.NewText("PUBLIC"), nil
		}
		return value.NewText(w.decodeRoles(a[1]).Roles.NameOf(uint32(oid))), nil
	}}}
	functions[aclDefault] = []catalogFunction{{kindList{value.Text, value.Int8, value.Text}, accessList, func(w *pgCatalog, a values) (value.Value, error) {
		kind := map[string]catalog.ObjectKind{"r": catalog.TableObject, "s": catalog.SequenceObject, "n": catalog.SchemaObject, "d": catalog.DatabaseObject, "c": catalog.ColumnObject, "f": catalog.FunctionObject, "T": catalog.TypeObject}[a[0].Text()]
		if kind == 0 {
			return value.Value{}, nil
		}
		return w.decodeRoles(a[2]).accessText(catalog.DefaultGrants(kind, uint32(a[1].Int()))), nil
	}}}
	for name, find := range map[string]func(w *pgCatalog, v *View, of value.Value) (catalog.ObjectKind, *catalog.Access, error){
		"has_table_privilege": tableAccess, "has_sequence_privilege": sequenceAccess,
		"has_schema_privilege": schemaAccess, "has_database_privilege": databaseAccess, "has_function_privilege": functionAccess,
	} {
		call := func(w *pgCatalog, a values) (value.Value, error) {
			return w.hasPrivilege(a[:len(a)-2], a[len(a)-2].Text(), a[len(a)-1], find)
		}
		functions[name] = []catalogFunction{{kindList{value.Null, value.Text, value.Text}, truth, call}, {kindList{value.Null, value.Null, value.Text, value.Text}, truth, call}}
	}
	functions["has_column_privilege"] = []catalogFunction{
		{kindList{value.Null, value.Null, value.Text, value.Text}, truth, hasColumnPrivilege}, {kindList{value.Null, value.Null, value.Null, value.Text, value.Text}, truth, hasColumnPrivilege},
	}
	functions["has_any_column_privilege"] = []catalogFunction{
		{kindList{value.Null, value.Text, value.Text}, truth, hasAnyColumnPrivilege}, {kindList{value.Null, value.Null, value.Text, value.Text}, truth, hasAnyColumnPrivilege},
	}
	functions[policyRoles] = []catalogFunction{{kindList{value.Array, value.Text}, names, namePolicyRoles}}
	functions[rowSecurityActive] = []catalogFunction{{kindList{value.Null, value.Text}, truth, isRowSecurityActive}}
	functions["pg_has_role"] = []catalogFunction{
		{kindList{value.Null, value.Text, value.Text}, truth, hasRole}, {kindList{value.Null, value.Null, value.Text, value.Text}, truth, hasRole},
	}
}

// needsRolesFact reports whether a function gets the fact Roles as a hidden last argument.
func needsRolesFact(name string) bool {
	switch name {
	case InAudience, policyRoles, rowSecurityActive, accessNames, ownerName, aclDefault, PrivilegeRecords, sharedDescription, "pg_has_role", "pg_get_userbyid", RoleOf, RoleName, toRole:
		return true
	}
	return strings.HasPrefix(name, "has_") && strings.HasSuffix(name, "_privilege") && privilegeFunctions[name]
}

// privilegeFunctions has the functions about privileges. functions itself cannot be read while it is initialized.
var privilegeFunctions = map[string]bool{
	"has_table_privilege": true, "has_sequence_privilege": true, "has_any_column_privilege": true, "has_schema_privilege": true, "has_database_privilege": true,
	"has_column_privilege": true, "has_function_privilege": true,
}

// role returns the role that an argument gives by name or OID. An unknown name is an error. An unknown OID has the privileges of PUBLIC.
func (v *View) role(of value.Value) (*catalog.Role, error) {
	if of.Kind() != value.Text {
		return cmp.Or(v.Roles.Get(uint32(of.Int())), &catalog.Role{OID: uint32(of.Int())}), nil
	}
	if r := v.Roles.Find(of.Text()); r != nil {
		return r, nil
	}
	return nil, sqlstate.New(sqlstate.UndefinedObject, "role %q does not exist", of.Text())
}

// hasPrivilege implements has_table_privilege and the like. args are the role, which can be missing, and the object.
// text lists privileges, of which one suffices. fact has the encoded roles, and find looks up the object. The result
// is null for an unknown OID of the object.
func (w *pgCatalog) hasPrivilege(args values, text string, fact value.Value, find func(w *pgCatalog, v *View, of value.Value) (catalog.ObjectKind, *catalog.Access, error)) (value.Value, error) {
	v := w.decodeRoles(fact)
	role := v.Roles.Get(v.Role)
	if len(args) > 1 {
		var err error
		if args[0].Kind() == value.Text && args[0].Text() == "public" {
			role = &catalog.Role{}
		} else if role, err = v.role(args[0]); err != nil {
			return value.Value{}, err
		}
	}
	kind, access, err := find(w, v, args[len(args)-1])
	if err != nil || kind == 0 {
		return value.Value{}, err
	}
	for item := range strings.SplitSeq(text, ",") {
		name, option := strings.CutSuffix(strings.ToUpper(strings.TrimSpace(item)), " WITH GRANT OPTION")
		p := catalog.ParsePrivilege(name)
		if p == 0 || p&^kind.All() != 0 {
			return value.Value{}, sqlstate.New(sqlstate.InvalidParameterValue, "unrecognized privilege type: %q", strings.TrimSpace(item))
		}
		if role == nil {
			continue
		}
		has := v.Roles.Inherited(role.OID, v.Owner)
		may := access.EffectivePrivileges(kind, has)
		if option {
			may = access.Options(kind, has)
		}
		if role.Superuser || may&p != 0 {
			return value.NewBool(true), nil
		}
	}
	return value.NewBool(false), nil
}

// relation returns the relation that an argument gives by name or OID. An unknown name is an error; for an unknown OID
// it returns nil.
func (w *pgCatalog) relation(of value.Value) (*object, error) {
	oid := uint32(0)
	if of.Kind() == value.Text {
		found, ok := w.findRelation(of.Text())
		if !ok {
			return nil, sqlstate.New(sqlstate.UndefinedTable, "relation %q does not exist", of.Text())
		}
		oid = found
	} else {
		oid = uint32(of.Int())
	}
	return w.relationByOID(oid), nil
}

// systemAccess lets all roles read the relations of the system catalog.
var systemAccess = &catalog.Access{Grants: []catalog.Grant{{By: catalog.FirstRole, May: catalog.MaySelect}}}

// tableAccess returns the privileges on the relation that an argument gives by name or OID. The kind is 0 for an unknown
// OID. All roles may read relations other than the user's tables and sequences, and those with secrets.
func tableAccess(w *pgCatalog, _ *View, of value.Value) (catalog.ObjectKind, *catalog.Access, error) {
	o, err := w.relation(of)
	if err != nil || o == nil {
		return 0, nil, err
	}
	if t := o.asTable(); t != nil {
		return catalog.TableObject, t.Access, nil
	}
	if o.sequence != nil {
		return catalog.TableObject, o.sequence.Access, nil
	}
	if r := Find(o.schema, o.name); r != nil && r.FactsOf().ReadsSecrets() {
		return catalog.TableObject, nil, nil
	}
	return catalog.TableObject, systemAccess, nil
}

// functionAccess returns the privileges on a function, given by signature or OID. All roles may call the built-in ones.
func functionAccess(w *pgCatalog, _ *View, of value.Value) (_ catalog.ObjectKind, _ *catalog.Access, err error) {
	var oid uint32
	if of.Kind() != value.Text {
		oid = uint32(of.Int())
	} else if oid, err = w.findProcedure(of.Text()); err != nil {
		return 0, nil, err
	}
	if f := w.createdFunction(oid); f != nil {
		return catalog.FunctionObject, f.Access, nil
	}
	if w.procedures.find(oid) == nil {
		return 0, nil, nil
	}
	return catalog.FunctionObject, nil, nil
}

// sequenceAccess returns the privileges on a sequence, given by name or OID. Another kind of relation is an error.
func sequenceAccess(w *pgCatalog, _ *View, of value.Value) (catalog.ObjectKind, *catalog.Access, error) {
	o, err := w.relation(of)
	switch {
	case err != nil || o == nil:
		return 0, nil, err
	case o.sequence == nil:
		return 0, nil, sqlstate.New(sqlstate.WrongObjectType, "%q is not a sequence", o.name)
	}
	return catalog.SequenceObject, o.sequence.Access, nil
}

// schemaAccess returns the privileges on a schema, given by name or OID. All roles may use the system schemas.
func schemaAccess(w *pgCatalog, _ *View, of value.Value) (catalog.ObjectKind, *catalog.Access, error) {
	for name, oid := range w.namespaces {
		if of.Kind() == value.Text && of.Text() != name || of.Kind() != value.Text && uint32(of.Int()) != oid {
			continue
		}
		if n := w.schema.Namespace(name); n != nil {
			return catalog.SchemaObject, n.EffectiveAccess(), nil
		}
		return catalog.SchemaObject, &catalog.Access{Grants: []catalog.Grant{{By: catalog.FirstRole, May: catalog.MayUse}}}, nil
	}
	if of.Kind() != value.Text {
		return 0, nil, nil
	}
	return 0, nil, sqlstate.New(sqlstate.UndefinedSchema, "schema %q does not exist", of.Text())
}

// databaseAccess returns the privileges on a database, given by name or OID. An unknown name has the default ones.
func databaseAccess(_ *pgCatalog, v *View, of value.Value) (catalog.ObjectKind, *catalog.Access, error) {
	for name, d := range v.Databases.Databases {
		if of.Kind() == value.Text && of.Text() == name || of.Kind() != value.Text && uint32(of.Int()) == DatabaseOID(d) {
			return catalog.DatabaseObject, d.Access, nil
		}
	}
	if of.Kind() != value.Text {
		return 0, nil, nil
	}
	return catalog.DatabaseObject, nil, nil // a name that leads to the first database, in a cluster with only one
}

// hasRole implements pg_has_role.
func hasRole(w *pgCatalog, a values) (value.Value, error) {
	v := w.decodeRoles(a[len(a)-1])
	who, args := v.Roles.Get(v.Role), a[:len(a)-2]
	if len(args) > 1 {
		r, err := v.role(args[0])
		if err != nil {
			return value.Value{}, err
		}
		who = r
	}
	of, err := v.role(args[len(args)-1])
	if err != nil || who == nil {
		return value.Value{}, err
	}
	switch text := strings.ToUpper(a[len(a)-2].Text()); text {
	case "USAGE":
		return value.NewBool(who.Superuser || v.Roles.Inherited(who.OID, v.Owner)[of.OID]), nil
	case "MEMBER":
		return value.NewBool(v.Roles.Member(who.OID, of.OID, v.Owner)), nil
	default:
		return value.Value{}, sqlstate.New(sqlstate.InvalidParameterValue, "unrecognized privilege type: %q", function.QuoteName(text))
	}
}

// grantRow returns the columns that describe one privilege of a grant in the information schema. For public see partiesOf.
func grantRow(a *catalog.Access, g catalog.Grant, privilege string, public bool) row {
	return row{
		"grantor": strconv.Itoa(int(g.By)), "grantee": strconv.Itoa(int(g.To)), "privilege_type": privilege,
		"is_grantable": yesOrNo(g.To == a.OwnerID() || g.Options&catalog.ParsePrivilege(privilege) != 0), seenBy: partiesOf(g, public),
	}
}

// fillTablePrivileges adds the rows of information_schema.table_privileges, or without public those of role_table_grants.
func fillTablePrivileges(public bool) func(w *pgCatalog, add func(row)) {
	return func(w *pgCatalog, add func(row)) {
		for _, t := range w.tables {
			for _, g := range t.Access.List(catalog.TableObject) {
				for _, name := range g.May.Each() {
					r := grantRow(t.Access, g, name, public)
					r["table_catalog"], r["table_schema"], r["table_name"], r["with_hierarchy"] = Database, t.schema, t.Name, yesOrNo(name == "SELECT")
					add(r)
				}
			}
		}
	}
}

// fillRoutinePrivileges adds the rows of information_schema.routine_privileges, or without public those of role_routine_grants.
func fillRoutinePrivileges(public bool) func(w *pgCatalog, add func(row)) {
	return func(w *pgCatalog, add func(row)) {
		for _, f := range w.functions {
			for _, g := range f.Access.List(catalog.FunctionObject) {
				r := routineRow(f)
				r["routine_catalog"], r["routine_schema"], r["routine_name"] = Database, f.SchemaName(), f.Name
				maps.Copy(r, grantRow(f.Access, g, "EXECUTE", public))
				add(r)
			}
		}
	}
}

// fillDefaultAccess adds the rows of pg_default_acl: what ALTER DEFAULT PRIVILEGES has set.
func fillDefaultAccess(w *pgCatalog, add func(row)) {
	for i, d := range w.schema.Defaults {
		add(row{
			"oid": i + 1, "defaclrole": d.Role, "defaclnamespace": w.namespaces[d.Namespace], "defaclobjtype": string(rune(d.Kind)), "defaclacl": encodeGrants(d.Grants),
		})
	}
}
