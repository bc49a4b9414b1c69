package system

import (
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/function"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/value"
)

// An expressionWriter writes the condition of a CHECK constraint as PostgreSQL's pg_get_constraintdef does: with a type
// after each literal, and with all parentheses, or pretty with only those that are necessary.
type expressionWriter struct {
	of     *catalog.Table
	pretty bool
	// ofTrigger keeps old and new before the names of columns.
	ofTrigger bool
}

// A precedence says where the text of an expression needs parentheses.
type precedence byte

const (
	atom       precedence = iota // never
	multiply                     // * / %
	add                          // + -
	arithmetic                   // only as the context of an operand: * / % + -
	operator                     // other operators, and IS NULL
	member                       // comparisons with ANY and ALL
	and
	or
	not
)

// An expressionText is an expression as text.
type expressionText struct {
	text string
	prec precedence
	typ  uint32 // OID; 0: unknown, as that of a literal
}

const (
	integerOID = 23
	numericOID = 1700
	floatOID   = 701
	textOID    = 25
	varcharOID = 1043
	charOID    = 1042
	booleanOID = 16
	// opaqueOID represents the type of an expression that the writer does not know. Nothing is cast to it or from it.
	opaqueOID = 1
)

// ExpressionText returns an expression on a table's columns in PostgreSQL's form, with all parentheses.
func ExpressionText(t *catalog.Table, sql string) string {
	text, _ := expressionDefinition(t, sql, false)
	return text
}

// expressionDefinition returns a condition in PostgreSQL's form, and the columns that it refers to. If sql cannot be
// parsed, it returns it unchanged.
func expressionDefinition(t *catalog.Table, sql string, pretty bool) (text string, columns []int) {
	return (&expressionWriter{of: t, pretty: pretty}).writeSQL(sql)
}

// writeSQL returns a list of expressions in PostgreSQL's form, and the columns that they refer to. If sql cannot be parsed, it
// returns it unchanged.
func (w *expressionWriter) writeSQL(sql string) (text string, columns []int) {
	list, err := parse.Parse("select " + sql)
	if err != nil {
		return sql, nil
	}
	var texts []string
	for _, target := range list[0].Stmt.GetSelectStmt().GetTargetList() {
		n := target.GetResTarget().Val
		eachColumn(n.ProtoReflect(), func(name string) {
			if i := w.of.Column(name); i >= 0 && !slices.Contains(columns, i) {
				columns = append(columns, i)
			}
		})
		texts = append(texts, w.write(n).text)
	}
	if len(list) > 1 || texts == nil { // pg_get_expr accepts any text
		return sql, nil
	}
	return strings.Join(texts, ", "), columns
}

// write returns an expression as text. For a kind of node that it does not know it returns the deparsed SQL.
func (w *expressionWriter) write(n *pgquery.Node) expressionText {
	switch x := n.Node.(type) {
	case *pgquery.Node_ColumnRef:
		name := x.ColumnRef.Fields[len(x.ColumnRef.Fields)-1].GetString_().GetSval()
		if i := w.of.Column(name); i >= 0 {
			text := function.QuoteName(name)
			if w.of.Name == "" { // the value of a domain
				text = "VALUE"
			}
			if of := x.ColumnRef.Fields[0].GetString_().GetSval(); w.ofTrigger && len(x.ColumnRef.Fields) == 2 {
				text = of + "." + text
			}
			return expressionText{text, atom, TypeOID(w.of.Columns[i].Type)}
		}
	case *pgquery.Node_AConst:
		return w.constant(x.AConst)
	case *pgquery.Node_TypeCast:
		if t, ok := w.cast(x.TypeCast); ok {
			return t
		}
	case *pgquery.Node_BoolExpr:
		return w.logical(x.BoolExpr)
	case *pgquery.Node_NullTest:
		text := " IS NULL"
		if x.NullTest.Nulltesttype == pgquery.NullTestType_IS_NOT_NULL {
			text = " IS NOT NULL"
		}
		return w.enclose(expressionText{w.parenthesize(w.write(x.NullTest.Arg), operator).text + text, operator, booleanOID})
	case *pgquery.Node_FuncCall:
		if t, ok := w.call(x.FuncCall); ok {
			return t
		}
	case *pgquery.Node_CoalesceExpr:
		return w.coalesce(x.CoalesceExpr)
	case *pgquery.Node_AExpr:
		if t, ok := w.operation(x.AExpr); ok {
			return t
		}
	}
	text, err := parse.Expression(n)
	if err != nil {
		text = "?"
	}
	if n.GetFuncCall() != nil {
		return expressionText{text, atom, opaqueOID}
	}
	return w.enclose(expressionText{text, operator, opaqueOID})
}

// enclose puts an expression in parentheses unless w.pretty is set, as PostgreSQL does with each operator.
func (w *expressionWriter) enclose(t expressionText) expressionText {
	if !w.pretty {
		t.text, t.prec = "("+t.text+")", atom
	}
	return t
}

// parenthesize adds the parentheses that an operand needs within an operator of some precedence.
func (w *expressionWriter) parenthesize(t expressionText, within precedence) expressionText {
	simple := t.prec < within
	switch within {
	case operator, member:
		simple = t.prec == atom
	case and:
		simple = t.prec != or && t.prec != member
	case or:
		simple = t.prec != member
	case not:
		simple = t.prec <= operator
	}
	if !simple {
		t.text, t.prec = "("+t.text+")", atom
	}
	return t
}

// constant writes a literal. A negative number is quoted and cast, as in PostgreSQL.
func (w *expressionWriter) constant(c *pgquery.A_Const) expressionText {
	negative := func(text, name string, oid uint32) expressionText {
		if strings.HasPrefix(text, "-") {
			text = "'" + text + "'::" + name
		}
		return expressionText{text, atom, oid}
	}
	switch v := c.Val.(type) {
	case *pgquery.A_Const_Ival:
		return negative(value.NewInt(value.Int8, int64(v.Ival.Ival)).String(), "integer", integerOID)
	case *pgquery.A_Const_Fval:
		return negative(v.Fval.Fval, "numeric", numericOID)
	case *pgquery.A_Const_Boolval:
		return expressionText{map[bool]string{true: "true", false: "false"}[v.Boolval.Boolval], atom, booleanOID}
	case *pgquery.A_Const_Sval:
		return expressionText{"'" + strings.ReplaceAll(v.Sval.Sval, "'", "''") + "'", atom, 0}
	}
	return expressionText{"NULL", atom, 0}
}

// castTo adds a cast to the type with that OID to an expression, as PostgreSQL shows an implicit cast. It adds none if the
// expression has the type already or is opaque, or if the type is unknown.
func (w *expressionWriter) castTo(t expressionText, oid uint32) expressionText {
	d := types[oid]
	switch {
	case t.typ == 0 && enumTypeName(w.of, oid) != "":
		return expressionText{t.text + "::" + enumTypeName(w.of, oid), atom, oid}
	case t.typ == 0 && oid == kindOIDs[value.Bit]: // bit means bit(1)
		return expressionText{t.text + `::"bit"`, atom, oid}
	case t.typ == oid || d == nil || t.typ == opaqueOID:
		return t
	case t.typ == 0:
		return expressionText{t.text + "::" + d.sqlName, atom, oid}
	case w.pretty && t.prec == atom:
		return expressionText{t.text + "::" + d.sqlName, atom, oid}
	}
	return expressionText{"(" + t.text + ")::" + d.sqlName, atom, oid}
}

// cast writes an explicit cast. It returns false if PostgreSQL's form is not known.
func (w *expressionWriter) cast(c *pgquery.TypeCast) (expressionText, bool) {
	name := c.TypeName.Names[len(c.TypeName.Names)-1].GetString_().GetSval()
	d := typesByName[name]
	if schema, _ := parse.QualifiedName(c.TypeName.Names); schema != "" && schema != Catalog && c.Arg.GetAConst().GetSval() != nil {
		text, err := parse.Expression(&pgquery.Node{Node: &pgquery.Node_TypeCast{TypeCast: c}})
		return expressionText{text, atom, opaqueOID}, err == nil
	}
	if d == nil || len(c.TypeName.Typmods) > 0 || len(c.TypeName.ArrayBounds) > 0 {
		return expressionText{}, false
	}
	return w.castTo(w.write(c.Arg), d.oid), true
}

// logical writes AND, OR and NOT.
func (w *expressionWriter) logical(b *pgquery.BoolExpr) expressionText {
	if b.Boolop == pgquery.BoolExprType_NOT_EXPR {
		return w.enclose(expressionText{"NOT " + w.parenthesize(w.write(b.Args[0]), not).text, not, booleanOID})
	}
	word, prec := " AND ", and
	if b.Boolop == pgquery.BoolExprType_OR_EXPR {
		word, prec = " OR ", or
	}
	list := make([]string, len(b.Args))
	for i, a := range b.Args {
		list[i] = w.parenthesize(w.write(a), prec).text
	}
	return w.enclose(expressionText{strings.Join(list, word), prec, booleanOID})
}

// call writes a call of a built-in scalar function. It returns false for other calls.
func (w *expressionWriter) call(f *pgquery.FuncCall) (expressionText, bool) {
	name := f.Funcname[len(f.Funcname)-1].GetString_().GetSval()
	known := function.Scalars(name)
	if schema, _ := parse.QualifiedName(f.Funcname); len(known) == 0 || schema != "" && schema != Catalog || f.AggFilter != nil || f.Over != nil {
		return expressionText{}, false
	}
	list := make([]string, len(f.Args))
	for i, a := range f.Args {
		t := w.write(a)
		if t.typ == 0 || t.typ == varcharOID {
			t = w.castTo(t, literalArgumentType(name, i, len(f.Args)))
		}
		list[i] = t.text
	}
	return expressionText{name + "(" + strings.Join(list, ", ") + ")", atom, TypeOID(value.Type{Kind: known[0].Result})}, true
}

// literalArgumentType returns the type that PostgreSQL gives to a literal as argument i of n.
func literalArgumentType(function string, i, n int) uint32 {
	switch {
	case i == 0 && n == 2 && (function == "to_tsvector" || strings.HasSuffix(function, "to_tsquery")):
		return typesByName["regconfig"].oid
	case i == 1 && function == "setweight":
		return typeChar
	}
	return textOID
}

// coalesce writes COALESCE, with its arguments cast to a common type.
func (w *expressionWriter) coalesce(c *pgquery.CoalesceExpr) expressionText {
	list, texts := w.writeWithCommonType(c.Args, true), make([]string, len(c.Args))
	for i, t := range list {
		texts[i] = t.text
	}
	return expressionText{"COALESCE(" + strings.Join(texts, ", ") + ")", atom, list[0].typ}
}

// writeWithCommonType writes operands with the casts to their common type. Integers of different sizes, which operators
// compare directly, are only cast if same is set.
func (w *expressionWriter) writeWithCommonType(nodes []*pgquery.Node, same bool) []expressionText {
	list, common := make([]expressionText, len(nodes)), uint32(0)
	for i, n := range nodes {
		list[i] = w.write(n)
		common = commonType(common, list[i].typ)
	}
	if common == 0 {
		common = textOID
	}
	for i, t := range list {
		if !same && integers[t.typ] && integers[common] {
			continue
		}
		list[i] = w.castTo(t, common)
	}
	return list
}

var integers = map[uint32]bool{21: true, 23: true, 20: true}

// commonType returns the type in which values of two types are compared.
func commonType(a, b uint32) uint32 {
	rank := func(t uint32) int { return slices.Index([]uint32{0, charOID, 21, 23, 20, numericOID, floatOID}, t) }
	switch {
	case a == opaqueOID || b == opaqueOID:
		return opaqueOID
	case a == varcharOID || b == varcharOID:
		return textOID
	case a == 0 || rank(a) >= 0 && rank(b) > rank(a):
		return b
	}
	return a
}
