package system

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// A record is stored as text in PostgreSQL's notation. No field needs quotes.

// PrivilegeRecord is the type of the rows of aclexplode. Only its Scale distinguishes it from Pair.
var PrivilegeRecord = value.Type{Kind: value.Text, OID: typeRecord, Scale: -1}

// PrivilegeRecords is the function that returns the rows of aclexplode as an array of texts.
const PrivilegeRecords = "acl records"

var recordFields = map[value.Type][]Column{
	Pair:            {{Name: "x", Type: value.Type{Kind: value.Int2}}, {Name: "n", Type: value.Type{Kind: value.Int4}}},
	PrivilegeRecord: {{Name: "grantor", Type: oid}, {Name: "grantee", Type: oid}, {Name: "privilege_type", Type: text}, {Name: "is_grantable", Type: truth}},
}

// FieldsOf returns the fields of a record type, nil for other types.
func FieldsOf(t value.Type) []Column { return recordFields[t] }

const rolePattern = `(\w+|"(?:[^"]|"")+")`

// accessItem matches an aclitem: the grantee, which is empty for PUBLIC, the letters of privileges, and the grantor.
var accessItem = regexp.MustCompile(`^` + rolePattern + `?=((?:[arwdDxtXUCTc]\*?)*)/` + rolePattern + `$`)

// privilegeRecords implements PrivilegeRecords: it returns an array with a record (grantor, grantee, privilege, grant option)
// for each privilege. Its arguments are an aclitem[] and the fact Roles.
func privilegeRecords(w *pgCatalog, a values) (value.Value, error) {
	v := w.decodeRoles(a[1])
	var list values
	for _, item := range a[0].Elements() {
		if item.IsNull() {
			return value.Value{}, sqlstate.New(sqlstate.NullNotAllowed, "ACL arrays must not contain null values")
		}
		m := accessItem.FindStringSubmatch(item.Text())
		if m == nil {
			return value.Value{}, sqlstate.New(sqlstate.InvalidText, "invalid input syntax for type aclitem: %q", item.Text())
		}
		grantee, err := v.roleOfItem(m[1])
		if err != nil {
			return value.Value{}, err
		}
		grantor, err := v.roleOfItem(m[3])
		if err != nil {
			return value.Value{}, err
		}
		for i, letter := range m[2] {
			for _, name := range catalog.PrivilegeOfLetter(letter).Each() { // none for the star
				option := value.NewBool(strings.HasPrefix(m[2][i+1:], "*"))
				list = append(list, value.NewText(fmt.Sprintf("(%d,%d,%s,%v)", grantor, grantee, name, option)))
			}
		}
	}
	return value.NewArray(list), nil
}

// roleOfItem returns the OID of a role as accessText writes it. The empty name is PUBLIC.
func (v *View) roleOfItem(name string) (uint32, error) {
	if quoted, ok := strings.CutPrefix(name, `"`); ok {
		name = strings.ReplaceAll(strings.TrimSuffix(quoted, `"`), `""`, `"`)
	}
	if r := v.Roles.Find(name); r != nil {
		return r.OID, nil
	}
	if oid := parseOID(name); oid != 0 || name == "" { // a dropped role is written as its OID
		return oid, nil
	}
	return 0, sqlstate.New(sqlstate.UndefinedObject, "role %q does not exist", name)
}
