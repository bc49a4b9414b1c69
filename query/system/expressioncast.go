package system

import (
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/value"
)

// pg_dump restores what an expressionWriter writes, so a cast that it adds must never change the meaning. Where it is
// not sure of a type it adds none: the text then differs from PostgreSQL's, but is still right.

// castName returns the name of a type in a cast that keeps the length of a value: character and bit mean a length of 1.
func (d *typeInfo) castName() string {
	switch d.name {
	case "bpchar":
		return "bpchar"
	case "_bpchar":
		return "bpchar[]"
	case "bit":
		return `"bit"`
	case "_bit":
		return `"bit"[]`
	}
	return d.sqlName
}

// castTo adds a cast to the type with that OID to an expression, as PostgreSQL shows an implicit cast. It adds none if the
// expression has the type already or is opaque, or if the type is unknown.
func (w *expressionWriter) castTo(t expressionText, oid uint32) expressionText {
	switch {
	case t.typ == 0 && enumTypeName(w.of, oid) != "":
		return expressionText{t.text + "::" + enumTypeName(w.of, oid), atom, oid}
	case types[oid] == nil || t.typ == opaqueOID:
		return t
	}
	return w.writeCast(t, types[oid])
}

// writeCast adds a cast to an expression, unless it has the type already.
func (w *expressionWriter) writeCast(t expressionText, d *typeInfo) expressionText {
	switch {
	case t.typ == d.oid:
		return t
	case t.typ == 0 || w.pretty && t.prec == atom:
		return expressionText{t.text + "::" + d.castName(), atom, d.oid}
	}
	return expressionText{"(" + t.text + ")::" + d.castName(), atom, d.oid}
}

// cast writes an explicit cast. It returns false if PostgreSQL's form is not known.
func (w *expressionWriter) cast(c *pgquery.TypeCast) (expressionText, bool) {
	name := c.TypeName.Names[len(c.TypeName.Names)-1].GetString_().GetSval()
	d := typesByName[name]
	if schema, _ := parse.QualifiedName(c.TypeName.Names); schema != "" && schema != Catalog {
		if c.Arg.GetAConst().GetSval() == nil {
			return expressionText{}, false
		}
		text, err := parse.Expression(&pgquery.Node{Node: &pgquery.Node_TypeCast{TypeCast: c}})
		return expressionText{text, atom, opaqueOID}, err == nil
	}
	if d == nil || len(c.TypeName.Typmods) > 0 || len(c.TypeName.ArrayBounds) > 0 {
		return expressionText{}, false
	}
	return w.writeCast(w.write(c.Arg), d), true
}

// asText casts an operand of a function or an operator for texts. A char stays one, as its trailing blanks can count.
func (w *expressionWriter) asText(t expressionText) expressionText {
	if t.typ == 0 || t.typ == varcharOID {
		return w.castTo(t, textOID)
	}
	return t
}

// writeWithCommonType writes operands with the casts to their common type: see castToCommonType.
func (w *expressionWriter) writeWithCommonType(nodes []*pgquery.Node, same bool) []expressionText {
	list := make([]expressionText, len(nodes))
	for i, n := range nodes {
		list[i] = w.write(n)
	}
	return w.castToCommonType(list, same)
}

// castToCommonType casts operands to their common type in place. Integers of different sizes, which operators compare
// directly, are only cast if same is set.
func (w *expressionWriter) castToCommonType(list []expressionText, same bool) []expressionText {
	common := uint32(0)
	for _, t := range list {
		common = commonType(common, t.typ)
	}
	if common == 0 || common == varcharOID {
		common = textOID
	}
	for i, t := range list {
		if text, quoted := strings.CutSuffix(t.text, "'"); quoted && t.typ == 0 && common == charOID {
			t.text = strings.TrimRight(text, " ") + "'" // trailing blanks do not count, but would after a cast without a length
		}
		if same || !integers[t.typ] || !integers[common] {
			list[i] = w.castTo(t, common)
		}
	}
	return list
}

var integers = map[uint32]bool{smallintOID: true, integerOID: true, bigintOID: true}

// Each type of such a list is converted implicitly to those after it.
var (
	numberTypes = []uint32{smallintOID, integerOID, bigintOID, numericOID, floatOID}
	textTypes   = []uint32{varcharOID, charOID, textOID}
)

// commonType returns the type in which values of two types are compared, opaqueOID if it is not known.
func commonType(a, b uint32) uint32 {
	if a == 0 || b == 0 || a == b {
		return max(a, b)
	}
	if min(a, b) == charOID && max(a, b) == varcharOID { // compared as chars, which no cast without a length says
		return opaqueOID
	}
	for _, list := range [][]uint32{numberTypes, textTypes} {
		if i, j := slices.Index(list, a), slices.Index(list, b); i >= 0 && j >= 0 {
			return list[max(i, j)]
		}
	}
	if float4 := kindOIDs[value.Float4]; a == float4 && slices.Contains(numberTypes, b) || b == float4 && slices.Contains(numberTypes, a) {
		return floatOID
	}
	return opaqueOID
}
