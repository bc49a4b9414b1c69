package storedsql

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/base/syntaxtree"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/parse"
)

// A Style is a layout of expressions, after PostgreSQL's ruleutils.c. The zero Style has each operation in parentheses, so its text is
// valid wherever an expression is, also after DEFAULT.
type Style struct {
	// Pretty omits the parentheses that psql does not show.
	Pretty bool
	// Domain writes the column of a domain's constraint as VALUE.
	Domain bool
}

// Format returns an expression as SQL that parses to the same tree.
func (s Style) Format(n *pgquery.Node) (string, error) {
	p := printer{Style: s}
	p.expr(n)
	text := string(p.text)
	if list := parseList(text); len(list) == 1 && syntaxtree.Equivalent(n, list[0]) {
		return text, nil
	}
	text, err := parse.Expression(n)
	return "(" + text + ")", err
}

// Reformat is Format for the SQL of expressions that commas separate. It returns any other string unchanged.
func (s Style) Reformat(sql string) string {
	var texts []string
	for _, n := range parseList(sql) {
		text, err := s.Format(n)
		if err != nil {
			return sql
		}
		texts = append(texts, text)
	}
	return cmp.Or(strings.Join(texts, ", "), sql)
}

// Statements returns statements as the SQL of one body.
func Statements(list []*pgquery.Node) (_ string, err error) {
	texts := make([]string, len(list))
	for i := 0; err == nil && i < len(list); i++ {
		texts[i], err = parse.Statement(list[i])
	}
	return strings.Join(texts, "; "), err
}

// parseList parses expressions that commas separate. It returns nil if that fails.
func parseList(sql string) (list []*pgquery.Node) {
	statements, err := parse.Parse("select " + sql)
	if err != nil || len(statements) != 1 {
		return nil
	}
	for _, target := range statements[0].Stmt.GetSelectStmt().GetTargetList() {
		list = append(list, target.GetResTarget().Val)
	}
	return list
}

// A printer writes an expression. It knows only syntax: the binder has put the casts into the tree.
type printer struct {
	Style
	text   []byte
	indent int // of CASE, in blanks
}

//go:noinline // a copy for each of its many calls slows the build
func (p *printer) write(parts ...string) {
	for _, part := range parts {
		p.text = append(p.text, part...)
	}
}

func (p *printer) newLine(keyword string) {
	p.text = bytes.TrimRight(p.text, " ")
	p.write("\n", strings.Repeat(" ", p.indent), keyword)
}

func (p *printer) list(open string, items []*pgquery.Node, end string) {
	p.write(open)
	for i, n := range items {
		if i > 0 {
			p.write(", ")
		}
		p.expr(n)
	}
	p.write(end)
}

func (p *printer) enclosedIf(enclose bool, n *pgquery.Node) {
	if enclose {
		p.list("(", []*pgquery.Node{n}, ")")
	} else {
		p.expr(n)
	}
}

// operand writes an operand of parent. Unless p is pretty, an operation brings its own parentheses.
func (p *printer) operand(n, parent *pgquery.Node) {
	p.enclosedIf(p.Pretty && needsParentheses(n, parent), n)
}

func (p *printer) expr(n *pgquery.Node) {
	if !p.Pretty && isOperation(n) {
		p.write("(")
		defer p.write(")")
	}
	switch x := n.Node.(type) {
	case *pgquery.Node_ColumnRef:
		if p.Domain {
			p.write("VALUE")
		} else {
			p.write(nameText(x.ColumnRef.Fields...))
		}
	case *pgquery.Node_AConst:
		p.constant(n)
	case *pgquery.Node_TypeCast:
		p.cast(n)
	case *pgquery.Node_AExpr:
		p.operator(n)
	case *pgquery.Node_BoolExpr:
		p.logic(n)
	case *pgquery.Node_NullTest:
		p.operand(x.NullTest.Arg, n)
		p.write(" ", strings.ReplaceAll(x.NullTest.Nulltesttype.String(), "_", " "))
	case *pgquery.Node_BooleanTest:
		p.operand(x.BooleanTest.Arg, n)
		p.write(" ", strings.ReplaceAll(x.BooleanTest.Booltesttype.String(), "_", " "))
	case *pgquery.Node_CollateClause:
		p.operand(x.CollateClause.Arg, n)
		p.write(" COLLATE ", nameText(x.CollateClause.Collname...))
	case *pgquery.Node_FuncCall:
		p.call(n)
	case *pgquery.Node_NamedArgExpr:
		p.write(function.QuoteName(x.NamedArgExpr.Name), " => ")
		p.expr(x.NamedArgExpr.Arg)
	case *pgquery.Node_CaseExpr:
		p.caseExpr(x.CaseExpr)
	case *pgquery.Node_CoalesceExpr:
		p.list("COALESCE(", x.CoalesceExpr.Args, ")")
	case *pgquery.Node_MinMaxExpr:
		p.list(strings.TrimPrefix(x.MinMaxExpr.Op.String(), "IS_")+"(", x.MinMaxExpr.Args, ")")
	case *pgquery.Node_AArrayExpr:
		p.list("ARRAY[", x.AArrayExpr.Elements, "]")
	case *pgquery.Node_RowExpr:
		p.list("ROW(", x.RowExpr.Args, ")")
	case *pgquery.Node_AIndirection:
		p.indirection(x.AIndirection)
	case *pgquery.Node_SqlvalueFunction:
		p.write(strings.ToUpper(deparsed(n)))
	default:
		p.write(deparsed(n))
	}
}

// deparsed returns the SQL of a node that has no layout of its own. After an error it is empty, which Format notices.
func deparsed(n *pgquery.Node) string {
	text, _ := parse.Expression(n)
	return text
}

// nameText returns a qualified name, which can end in a star.
func nameText(parts ...*pgquery.Node) string {
	names := make([]string, len(parts))
	for i, n := range parts {
		names[i] = "*"
		if n.GetAStar() == nil {
			names[i] = function.QuoteName(n.GetString_().GetSval())
		}
	}
	return strings.Join(names, ".")
}

func (p *printer) constant(n *pgquery.Node) {
	switch v := n.GetAConst().Val.(type) {
	case *pgquery.A_Const_Sval:
		p.write("'", strings.ReplaceAll(v.Sval.GetSval(), "'", "''"), "'")
	case *pgquery.A_Const_Ival:
		p.write(strconv.Itoa(int(v.Ival.GetIval())))
	case *pgquery.A_Const_Boolval:
		p.write(strconv.FormatBool(v.Boolval.GetBoolval()))
	default:
		p.write(deparsed(n))
	}
}

// standardTypes has the names of the SQL standard for built-in types. % is the place of the modifiers.
var standardTypes = map[string]string{
	"bool": "boolean", "int2": "smallint", "int4": "integer", "int8": "bigint", "float4": "real", "float8": "double precision", "numeric": "numeric%",
	"varchar": "character varying%", "bpchar": "character%", "bit": "bit%", "varbit": "bit varying%", "interval": "interval", "json": "json",
	"timetz": "time% with time zone", "time": "time% without time zone", "timestamp": "timestamp% without time zone", "timestamptz": "timestamp% with time zone",
}

func (p *printer) cast(n *pgquery.Node) {
	arg, t := n.GetTypeCast().Arg, n.GetTypeCast().TypeName
	isLiteral := arg.GetAConst().GetSval() != nil || arg.GetAConst().GetIsnull()
	isEmptyArray := arg.GetAArrayExpr() != nil && len(arg.GetAArrayExpr().Elements) == 0
	p.enclosedIf(!isLiteral && !isEmptyArray && (!p.Pretty || needsParentheses(arg, n)), arg)

	names := syntaxtree.WithoutCatalog(t.Names)
	namespace, name := parse.QualifiedName(names)
	var modifiers []string
	for _, m := range t.Typmods {
		modifiers = append(modifiers, strconv.Itoa(int(m.GetAConst().GetIval().GetIval())))
	}
	switch standard := standardTypes[name]; {
	case modifiers != nil && !strings.Contains(standard, "%"): // such as the fields of an interval
		cast := &pgquery.TypeCast{Arg: pgquery.MakeAConstIntNode(0, -1), TypeName: t}
		p.write(strings.TrimPrefix(deparsed(&pgquery.Node{Node: &pgquery.Node_TypeCast{TypeCast: cast}}), "0"))
		return
	case modifiers != nil:
		p.write("::", strings.Replace(standard, "%", "("+strings.Join(modifiers, ",")+")", 1))
	case standard == "", namespace != "", name == "bpchar", name == "bit": // character and bit would have a length of 1
		p.write("::", nameText(names...))
	default:
		p.write("::", strings.Replace(standard, "%", "", 1))
	}
	if len(t.ArrayBounds) > 0 {
		p.write("[]")
	}
}

func (p *printer) operator(n *pgquery.Node) {
	x := n.GetAExpr()
	reference, _ := ReferenceOf(x)
	name := reference.SQL()
	switch x.Kind {
	case pgquery.A_Expr_Kind_AEXPR_DISTINCT:
		name = "IS DISTINCT FROM"
		fallthrough
	case pgquery.A_Expr_Kind_AEXPR_OP:
		if x.Lexpr != nil {
			p.operand(x.Lexpr, n)
			p.write(" ")
		}
		p.write(name, " ")
		p.operand(x.Rexpr, n)
	case pgquery.A_Expr_Kind_AEXPR_OP_ANY, pgquery.A_Expr_Kind_AEXPR_OP_ALL:
		p.operand(x.Lexpr, n)
		p.write(" ", name, " ", strings.TrimPrefix(x.Kind.String(), "AEXPR_OP_"), " (")
		p.operand(x.Rexpr, n)
		p.write(")")
	case pgquery.A_Expr_Kind_AEXPR_NULLIF:
		p.list("NULLIF(", []*pgquery.Node{x.Lexpr, x.Rexpr}, ")")
	default:
		p.write(deparsed(n))
	}
}

func (p *printer) logic(n *pgquery.Node) {
	x := n.GetBoolExpr()
	keyword := strings.TrimSuffix(x.Boolop.String(), "_EXPR")
	for i, arg := range x.Args {
		if i > 0 {
			p.write(" ", keyword, " ")
		} else if x.Boolop == pgquery.BoolExprType_NOT_EXPR {
			p.write(keyword, " ")
		}
		p.operand(arg, n)
	}
}

// callSyntax has the functions with a syntax of their own, by name and number of arguments. A digit is an argument. # precedes one that is
// written as a keyword, and ^ one that is an operand.
var callSyntax = map[string]map[int]string{
	"timezone":      {2: "(^1 AT TIME ZONE ^0)"},
	"overlaps":      {4: "((0, 1) OVERLAPS (2, 3))"},
	"extract":       {2: "EXTRACT(#0 FROM 1)"},
	"position":      {2: "POSITION((1) IN (0))"},
	"substring":     {2: "SUBSTRING(0 FROM 1)", 3: "SUBSTRING(0 FROM 1 FOR 2)"},
	"overlay":       {3: "OVERLAY(0 PLACING 1 FROM 2)", 4: "OVERLAY(0 PLACING 1 FROM 2 FOR 3)"},
	"btrim":         {1: "TRIM(BOTH FROM 0)", 2: "TRIM(BOTH 1 FROM 0)"},
	"ltrim":         {1: "TRIM(LEADING FROM 0)", 2: "TRIM(LEADING 1 FROM 0)"},
	"rtrim":         {1: "TRIM(TRAILING FROM 0)", 2: "TRIM(TRAILING 1 FROM 0)"},
	"normalize":     {1: "NORMALIZE(0)", 2: "NORMALIZE(0, #1)"},
	"is_normalized": {1: "(^0 IS NORMALIZED)", 2: "(^0 IS #1 NORMALIZED)"},
}

func syntaxOf(f *pgquery.FuncCall) string {
	if f.Funcformat != pgquery.CoercionForm_COERCE_SQL_SYNTAX {
		return ""
	}
	_, name := parse.QualifiedName(f.Funcname)
	return callSyntax[name][len(f.Args)]
}

// IsKeywordArgument reports whether argument i of a call is written as a keyword, like the field of EXTRACT. It can have no cast.
func IsKeywordArgument(f *pgquery.FuncCall, i int) bool {
	return strings.Contains(syntaxOf(f), "#"+strconv.Itoa(i))
}

func (p *printer) call(n *pgquery.Node) {
	f := n.GetFuncCall()
	syntax := syntaxOf(f)
	switch last := len(f.Args) - 1; {
	case f.FuncVariadic:
		p.list(nameText(f.Funcname...)+"(", f.Args[:last], strings.Repeat(", ", min(last, 1)))
		p.list("VARIADIC ", f.Args[last:], ")")
	case syntax == "":
		p.list(nameText(f.Funcname...)+"(", f.Args, ")")
	}
	for i, c := range syntax {
		switch {
		case c == '#' || c == '^':
		case c < '0' || c > '9':
			p.write(string(c))
		case syntax[i-1] == '#':
			p.write(f.Args[c-'0'].GetAConst().GetSval().GetSval())
		case syntax[i-1] == '^':
			p.operand(f.Args[c-'0'], n)
		default:
			p.expr(f.Args[c-'0'])
		}
	}
}

func (p *printer) caseExpr(c *pgquery.CaseExpr) {
	p.newLine("CASE")
	p.indent += 4
	if c.Arg != nil {
		p.write(" ")
		p.expr(c.Arg)
	}
	for _, n := range c.Args {
		p.newLine("WHEN ")
		p.expr(n.GetCaseWhen().Expr)
		p.write(" THEN ")
		p.expr(n.GetCaseWhen().Result)
	}
	if c.Defresult != nil {
		p.newLine("ELSE ")
		p.expr(c.Defresult)
	}
	p.indent -= 4
	p.newLine("END")
}

// indirection writes subscripts and selections of fields.
func (p *printer) indirection(x *pgquery.A_Indirection) {
	p.enclosedIf(x.Arg.GetColumnRef() == nil || x.Indirection[0].GetAIndices() == nil, x.Arg)
	for _, n := range x.Indirection {
		index := n.GetAIndices()
		if index == nil {
			p.write(".", nameText(n))
			continue
		}
		p.write("[")
		if index.Lidx != nil {
			p.expr(index.Lidx)
		}
		if index.IsSlice {
			p.write(":")
		}
		if index.Uidx != nil {
			p.expr(index.Uidx)
		}
		p.write("]")
	}
}

func isOperation(n *pgquery.Node) bool {
	switch n.Node.(type) {
	case *pgquery.Node_AExpr, *pgquery.Node_BoolExpr, *pgquery.Node_NullTest, *pgquery.Node_BooleanTest, *pgquery.Node_CollateClause:
		return n.GetAExpr().GetKind() != pgquery.A_Expr_Kind_AEXPR_NULLIF
	}
	return false
}

// needsParentheses reports whether the pretty style encloses an operand. Like PostgreSQL's isSimpleNode, it relies only on the
// precedence of arithmetic and of logic.
func needsParentheses(n, parent *pgquery.Node) bool {
	kind, outer := n.GetAExpr().GetKind(), parent.GetBoolExpr().GetBoolop()
	switch {
	case n.GetTypeCast() != nil: // PostgreSQL encloses a conversion from or to text if it encloses the operand
		c := n.GetTypeCast()
		_, to := parse.QualifiedName(c.TypeName.Names)
		return needsParentheses(c.Arg, n) && (to == "text" || slices.Contains([]string{"->>", "#>>", "||"}, infixOperator(c.Arg)))
	case !isOperation(n):
		return false
	case n.GetCollateClause() != nil, kind == pgquery.A_Expr_Kind_AEXPR_OP_ANY, kind == pgquery.A_Expr_Kind_AEXPR_OP_ALL:
		return true
	case n.GetBoolExpr() != nil && outer == pgquery.BoolExprType_AND_EXPR:
		return n.GetBoolExpr().Boolop == pgquery.BoolExprType_OR_EXPR
	case n.GetBoolExpr() != nil:
		return outer != pgquery.BoolExprType_OR_EXPR
	case parent.GetBoolExpr() != nil:
		return false
	}
	own, around := arithmeticPrecedence[infixOperator(n)], arithmeticPrecedence[infixOperator(parent)]
	return around == 0 || own < around || (own == around && n != parent.GetAExpr().Lexpr)
}

var arithmeticPrecedence = map[string]int{"+": 1, "-": 1, "*": 2, "/": 2, "%": 2}

// infixOperator returns the name of a binary operator, "" for other expressions.
func infixOperator(n *pgquery.Node) (name string) {
	if x := n.GetAExpr(); x.GetKind() == pgquery.A_Expr_Kind_AEXPR_OP && x.Lexpr != nil && len(x.Name) == 1 {
		_, name = parse.QualifiedName(x.Name)
	}
	return name
}
