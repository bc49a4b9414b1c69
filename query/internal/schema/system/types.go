package system

import (
	_ "embed"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/query/value"
)

// OIDs of types that have no Kind of their own.
const (
	typeChar         = 18
	typeName         = 19
	typeInt2Vector   = 22
	typeProc         = 24
	typeText         = 25
	typeOID          = 26
	typeBpchar       = 1042
	typeVarchar      = 1043
	typeNumeric      = 1700
	typeClass        = 2205
	typeRecord       = 2249
	typeCstring      = 2275
	typeAny          = 2276
	typeInternal     = 2281
	typeElement      = 2283
	typeType         = 2206
	typeNamespace    = 4089
	typeRole         = 4096
	typeProcedure    = 2202
	typeOperator     = 2204
	typeDictionary   = 3769
	typeAnyArray     = 2277
	typeAnyEnum      = 3500
	typeAnyRange     = 3831
	typeMultirange   = 4537
	typeNames        = 1003
	typeACL          = 1034
	typeTexts        = 1009
	defaultCollation = 100
	collationC       = 950
)

// Pair is the type of a row (x smallint, n integer).
var Pair = value.Type{Kind: value.Text, OID: typeRecord}

// TypeOID returns PostgreSQL's OID of a type.
func TypeOID(t value.Type) uint32 {
	switch {
	case t.Kind == value.Array && t.Element == value.Null:
		return typeAnyArray
	case t.Kind == value.Array && t.Definition != "" && !t.Anonymous():
		return t.OID + arrayOffset
	case t.Kind == value.Array:
		return types[TypeOID(t.ElementType())].list
	case t.OID != 0:
		return t.OID
	case t.Kind == value.Text && t.Fixed:
		return typeBpchar
	case t.Varying():
		return typeVarchar
	}
	return t.Kind.Info().OID
}

// TypeSize returns the size of a type's values in PostgreSQL in bytes, -1 if it varies.
func TypeSize(t value.Type) int16 {
	if d := typeInfoOf(t); d != nil {
		return int16(d.size)
	}
	return -1
}

// TypeModifier returns PostgreSQL's type modifier, which encodes a length or a precision and scale. It is -1 if
// there is none.
func TypeModifier(t value.Type) int32 {
	if t.Kind == value.Array {
		t = t.ElementType()
	}
	digits, precise := t.Precision()
	switch {
	case t.OID != 0 || t.Size <= 0:
		return -1
	case precise:
		return digits
	case t.Kind == value.Interval:
		return t.Scale<<16 | digits
	case t.Kind.BitString():
		return t.Size
	case t.Kind == value.Numeric:
		return t.Size<<16 | t.Scale&0x7ff + 4 // the scale has 11 bits with a sign
	}
	return t.Size + 4
}

// A typeInfo is a row of pg_type.
type typeInfo struct {
	oid     uint32
	name    string
	size    int64
	element uint32 // OID of the element type of an array, otherwise 0
	list    uint32 // OID of the array type
	fields  []string
	sqlName string // name in messages and definitions
}

//go:embed types.txt
var typesText string

// types has all types by OID, and typesByName by both their catalog name and their SQL name.
var types, typesByName = func() (map[uint32]*typeInfo, map[string]*typeInfo) {
	byNumber, byName := map[uint32]*typeInfo{}, map[string]*typeInfo{}
	for line := range strings.Lines(typesText) {
		f := strings.SplitN(strings.TrimSpace(line), " ", 21)
		d := &typeInfo{name: f[1], fields: f, sqlName: f[20]}
		d.oid, d.element, d.list = parseOID(f[0]), parseOID(f[7]), parseOID(f[8])
		d.size, _ = strconv.ParseInt(f[2], 10, 16)
		byNumber[d.oid], byName[d.name], byName[d.sqlName] = d, d, d
	}
	return byNumber, byName
}()

func parseOID(s string) uint32 {
	n, _ := strconv.ParseUint(s, 10, 32)
	return uint32(n)
}

// Type returns a catalog type that has no Kind of its own but that statements can name, such as regclass. It returns false
// for other names.
func Type(name string) (value.Type, bool) {
	if !slices.Contains([]string{"char", "name", "oid", "xid", "int2vector", "oidvector", "cid", "tid", "refcursor", "regproc", "regprocedure", "regclass", "regtype", "regnamespace", "regrole", "jsonpath", "regconfig", "regoperator", "regdictionary", "aclitem", "pg_lsn"}, name) {
		return value.Type{}, false
	}
	return typesByName[name].valueType(), true
}

// ListOf returns the array type of an element type, and false if it has none. It returns an array type unchanged.
func ListOf(t value.Type) (value.Type, bool) {
	if t.Kind == value.Array { // of one more dimension, which the type does not record
		return t, true
	}
	if d := typeInfoOf(t); t.Definition == "" && (d == nil || types[d.list] == nil) {
		return value.Type{}, false
	}
	return value.ArrayOf(t), true
}

// ElementOf returns the element type of an array or a vector type. It reports false for other types.
func ElementOf(t value.Type) (value.Type, bool) {
	if t.Kind == value.Array {
		return t.ElementType(), true
	}
	d := types[t.OID]
	if d == nil || d.element == 0 || d.oid == typeName {
		return value.Type{}, false
	}
	return types[d.element].valueType(), true
}

// IsArrayOID reports whether an OID is that of an array type.
func IsArrayOID(oid uint32) bool { return types[oid] != nil && types[oid].isArray() }

func (d *typeInfo) isArray() bool { return d.element != 0 && strings.HasPrefix(d.name, "_") }

// valueType returns the type as a [value.Type].
func (d *typeInfo) valueType() value.Type {
	if d.oid == typeText {
		return value.Type{Kind: value.Text}
	}
	switch {
	case d.oid == typeVarchar:
		return value.Varchar
	case d.isArray():
		return value.ArrayOf(types[d.element].valueType())
	}
	if k := kindWithOID(d.oid); k != value.Null && d.oid != typeRecord { // the records of the catalog are texts
		return value.Type{Kind: k}
	}
	t := value.Type{Kind: value.Text, OID: d.oid}
	switch d.name {
	case "oid", "xid", "cid", "regproc", "regprocedure", "regclass", "regtype", "regnamespace", "regrole", "regoperator", "regdictionary":
		t.Kind = value.Int8
	}
	return t
}

// kindWithOID returns the kind whose only type has an OID, Null if there is none.
func kindWithOID(oid uint32) value.Kind {
	for k := range value.Kinds() {
		if k.Info().OID == oid {
			return k
		}
	}
	return value.Null
}

// unboundedTypeNames has the names for types without a length whose SQL names mean the length 1.
var unboundedTypeNames = map[string]string{"character": "bpchar", "character[]": "bpchar[]", "bit": `"bit"`, "bit[]": `"bit"[]`}

// formatType returns the SQL name of a type with its modifier, such as numeric(10,2).
func formatType(oid uint32, modifier int64) string {
	d := types[oid]
	switch {
	case oid == 0:
		return "-"
	case d == nil:
		return "???"
	case d.isArray():
		return formatType(d.element, modifier) + "[]"
	case modifier < 0:
		return d.sqlName
	case kindWithOID(oid).Info().HasPrecision:
		return value.Precise(kindWithOID(oid), int32(modifier)).String()
	case kindWithOID(oid) == value.Interval:
		return value.Type{Kind: value.Interval, Size: int32(modifier&0xffff) + 1, Scale: int32(modifier >> 16)}.String()
	case kindWithOID(oid).BitString() && modifier > 0:
		return fmt.Sprintf("%s(%d)", d.sqlName, modifier)
	case modifier < 4:
		return d.sqlName
	case oid == typeNumeric:
		return fmt.Sprintf("numeric(%d,%d)", (modifier-4)>>16, (modifier-4)&0x7ff^0x400-0x400)
	case oid == typeBpchar || oid == typeVarchar:
		return fmt.Sprintf("%s(%d)", d.sqlName, modifier-4)
	}
	return d.sqlName
}

// NameOf returns the name of a type in messages.
func NameOf(t value.Type) string { return typeInfoOf(t).sqlName }

// IsTypeName reports whether a name is that of a type of PostgreSQL.
func IsTypeName(name string) bool { return typesByName[name] != nil }
