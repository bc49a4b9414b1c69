package system

import "github.com/phantomdb/phantomdb/query/value"

// TypeText returns the SQL name of a type with its length or precision, such as numeric(10,2).
func TypeText(t value.Type) string {
	if t.Definition != "" {
		return QualifiedNameOf(t)
	}
	return formatType(TypeOID(t), int64(TypeModifier(t)))
}
