package sqlgate

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/harness/internal/explain/diagnosis"
	"github.com/phantomdb/phantomdb/query/parse"
)

// An index must accept every row that its table accepts. The rows that exist prove nothing, so its definition is judged: each operator with
// the types of its inputs, and each resulting type with the method that stores it. What is not known to be safe is a hazard.

const (
	// maxEntryBytes is what the values of an entry may have in a B-tree or GIN: a third of a page, less the headers. Other methods and
	// PhantomDB allow more.
	maxEntryBytes = 2680
	// maxDocumentBytes keeps the vector of a text below PostgreSQL's limit of 1 MB. A word can give several lexemes.
	maxDocumentBytes = 100_000
	// fixedBytes covers a value of each type in fixedTypes, also as a string, and the header and padding of any other.
	fixedBytes = 64
	unbounded  = 1 << 30
	// A character takes up to charBytes in any encoding.
	charBytes = 4
)

// A writeHazard is a reason why an index may reject a later write.
type writeHazard struct {
	reason string
	// If only long values fail, longColumns has their columns, and limitBytes the length from which they can.
	longColumns []diagnosis.Column
	limitBytes  int
}

// WriteHazard returns why a new index may make a write fail that succeeds without it, or "".
func WriteHazard(schema *diagnosis.Schema, x diagnosis.Index) string {
	if h := writeHazardOf(cmp.Or(schema.Find(x.Table.Relation), &diagnosis.Table{}), schema.IsPhantomDB, x); h != nil {
		return h.reason
	}
	return ""
}

func writeHazardOf(t *diagnosis.Table, isPhantomDB bool, x diagnosis.Index) *writeHazard {
	trees, err := parse.Parse("create index on " + x.String())
	if err != nil || trees[0].Stmt.GetIndexStmt() == nil {
		return &writeHazard{reason: "its definition cannot be parsed, so it may reject a later write"}
	}
	s, e := trees[0].Stmt.GetIndexStmt(), &evaluator{table: t}
	if s.WhereClause != nil {
		e.evaluate(s.WhereClause)
	}
	var entry operand
	for _, n := range slices.Concat(s.IndexParams, s.IndexIncludingParams) {
		key := n.GetIndexElem()
		v, class := e.column(key.Name), ""
		if key.Expr != nil {
			v = e.evaluate(key.Expr)
		}
		if len(key.Opclass) > 0 {
			_, class = parse.QualifiedName(key.Opclass)
		}
		v.bytes = storedBytes(v, x.Method, class, isPhantomDB)
		entry = entry.plus(v)
	}
	if e.hazard != nil {
		return e.hazard
	}
	for _, key := range t.PrimaryKey() {
		if isPhantomDB && !slices.Contains(x.Keys, key) { // its entries end in the primary key
			entry = entry.plus(e.column(strings.Trim(key, `"`)))
		}
	}
	isLimitedAlready := slices.ContainsFunc(t.Indexes, func(old diagnosis.Existing) bool {
		lacks := func(value string) bool { return !slices.Contains(old.Values(), value) }
		return !isPhantomDB && x.Method == "" && old.Method == "" && old.Where == "" && !slices.ContainsFunc(x.Values(), lacks)
	})
	if entry.bytes <= maxEntryBytes || isLimitedAlready {
		return nil
	}
	return longValues(entry, maxEntryBytes, "an entry of the index")
}

func longValues(v operand, limitBytes int, what string) *writeHazard {
	var names []string
	for _, c := range v.columns {
		names = append(names, c.Name)
	}
	reason := fmt.Sprintf("a long value in %s may not fit in %s, and its write then fails with 54000", strings.Join(names, " or "), what)
	return &writeHazard{reason, v.columns, limitBytes}
}

// storedBytes returns the most bytes that a method puts into one entry for a value.
func storedBytes(v operand, method, class string, isPhantomDB bool) int {
	switch {
	case method == "gin" && v.isArray:
		return v.elementBytes
	case method == "gin" && (class == "gin_trgm_ops" || v.is("jsonb", "tsvector")): // long keys of JSON are hashed, and a lexeme has under 2 kB
		return 0
	case isPhantomDB: // its other methods are B-trees
	case method == "hash", method == "spgist" && v.is("text"), method == "gist" && v.is("tsvector", "polygon", "geometry", "geography", "hstore"):
		return 0
	}
	return v.bytes
}

// An operand is what is known of the values of an expression.
type operand struct {
	// kind is the name of its type without a length, or "text" for any string. It is empty for a constant.
	kind                string
	isArray             bool
	bytes, elementBytes int
	// columns are those of variable length that it is made of.
	columns []diagnosis.Column
}

func (v operand) is(kinds ...string) bool { return !v.isArray && slices.Contains(kinds, v.kind) }

// plus returns v with the bytes and the columns of both.
func (v operand) plus(other operand) operand {
	v.bytes = min(v.bytes+other.bytes, unbounded)
	for _, c := range other.columns {
		if other.bytes > 0 && !slices.Contains(v.columns, c) {
			v.columns = append(slices.Clip(v.columns), c)
		}
	}
	return v
}

func fixed(kind string) operand { return operand{kind: kind, bytes: fixedBytes} }

const localTimestamp = "timestamp without time zone"

var (
	// typeName matches the result of format_type: a schema, the name around a length, and the brackets of an array.
	typeName   = regexp.MustCompile(`^(?:.*\.)?([^(\[]*)(?:\((\w+)[^)]*\))?([^\[]*)(\[\])?$`)
	fixedTypes = regexp.MustCompile(`^(smallint|integer|bigint|real|double precision|boolean|money|oid|uuid|date|time.* zone|interval.*|inet|cidr|macaddr8?|` +
		`name|"char"|pg_lsn|point|box|circle|(int4|int8|ts|tstz|date)range)$`)
	stringTypes = []string{"text", "citext", "character varying", "character", "bpchar"}
	comparisons = []string{"=", "<>", "<", "<=", ">", ">="}
)

// An evaluator finds the operands of expressions on a table, and their first hazard.
type evaluator struct {
	table  *diagnosis.Table
	hazard *writeHazard
}

// mayRaise notes that something does not accept all values.
func (e *evaluator) mayRaise(what string) operand {
	if e.hazard == nil || e.hazard.limitBytes > 0 {
		e.hazard = &writeHazard{reason: what + " may raise an error for a new row, whose write then fails"}
	}
	return operand{kind: "unknown", bytes: unbounded}
}

func (e *evaluator) column(name string) operand {
	c := diagnosis.Column{Name: name}
	if i := slices.IndexFunc(e.table.Columns, func(c diagnosis.Column) bool { return c.Name == name }); i >= 0 {
		c = e.table.Columns[i]
	}
	v := operand{kind: "unknown", bytes: unbounded, elementBytes: unbounded, columns: []diagnosis.Column{c}}
	m := typeName.FindStringSubmatch(c.BaseType)
	if m == nil {
		return v
	}
	v.kind, v.isArray = m[1]+m[3], m[4] != ""
	length, _ := strconv.Atoi(m[2])
	switch {
	case fixedTypes.MatchString(v.kind) || c.Category == "E":
		v.elementBytes = fixedBytes
	case length > 0 && (slices.Contains(stringTypes, v.kind) || slices.Contains([]string{"numeric", "bit", "bit varying"}, v.kind)):
		v.elementBytes = charBytes*length + fixedBytes
	}
	if slices.Contains(stringTypes, v.kind) {
		v.kind = "text"
	}
	if !v.isArray {
		v.bytes = v.elementBytes
	}
	if v.bytes == fixedBytes {
		v.columns = nil
	}
	return v
}

func (e *evaluator) evaluateAll(nodes ...*pgquery.Node) (list []operand) {
	for _, n := range nodes {
		if n != nil {
			list = append(list, e.evaluate(n))
		}
	}
	return list
}

func (e *evaluator) evaluate(n *pgquery.Node) operand {
	constant, hasColumn := operand{bytes: fixedBytes}, false
	parse.Walk(n.ProtoReflect(), func(node any) bool {
		switch x := node.(type) {
		case *pgquery.ColumnRef:
			hasColumn = true
		case *pgquery.A_Const:
			constant.bytes += len(x.GetSval().GetSval())
		}
		return true
	})
	switch {
	case !hasColumn: // the build has computed it
		return constant
	case n.GetColumnRef() != nil:
		_, name := parse.QualifiedName(n.GetColumnRef().Fields)
		return e.column(name)
	case n.GetCollateClause() != nil:
		return e.evaluate(n.GetCollateClause().Arg)
	case n.GetTypeCast() != nil:
		return e.cast(n.GetTypeCast())
	case n.GetAExpr() != nil:
		return e.operator(n.GetAExpr())
	case n.GetFuncCall() != nil:
		return e.call(n.GetFuncCall())
	case n.GetCoalesceExpr() != nil:
		var widest operand
		for _, v := range e.evaluateAll(n.GetCoalesceExpr().Args...) {
			bytes := max(widest.bytes, v.bytes)
			if widest.kind == "" {
				widest, v = v, widest
			}
			widest = widest.plus(v)
			widest.bytes, widest.elementBytes = bytes, max(widest.elementBytes, v.elementBytes)
		}
		return widest
	case n.GetBoolExpr() != nil || n.GetNullTest() != nil || n.GetBooleanTest() != nil:
		e.evaluateAll(append(n.GetBoolExpr().GetArgs(), n.GetNullTest().GetArg(), n.GetBooleanTest().GetArg())...)
		return fixed("boolean")
	}
	return e.mayRaise("its expression")
}

func (e *evaluator) cast(x *pgquery.TypeCast) operand {
	v := e.evaluate(x.Arg)
	switch _, to := parse.QualifiedName(x.TypeName.Names); {
	case len(x.TypeName.ArrayBounds) > 0:
	case slices.Contains([]string{"text", "varchar", "bpchar", "citext"}, to):
		return operand{kind: "text", bytes: v.bytes, columns: v.columns}
	case to == "date" && v.is("date", localTimestamp):
		return fixed("date")
	case slices.Contains([]string{"int8", "numeric", "float8"}, to) && len(x.TypeName.Typmods) == 0 && v.is("smallint", "integer", "bigint"):
		return fixed(to)
	}
	return e.mayRaise("its cast from " + v.kind)
}

func (e *evaluator) operator(x *pgquery.A_Expr) operand {
	_, name := parse.QualifiedName(x.Name)
	list := e.evaluateAll(x.Lexpr, x.Rexpr)
	left, right := list[0], list[len(list)-1]
	switch {
	case x.Kind == pgquery.A_Expr_Kind_AEXPR_NULLIF:
		return left
	case slices.Contains(comparisons, name), left.is("jsonb") && slices.Contains([]string{"?", "?|", "?&", "@>", "<@"}, name):
		return fixed("boolean")
	case slices.Contains([]string{"~~", "!~~", "~~*", "!~~*"}, name) && left.is("text") && right.kind == "":
		return fixed("boolean")
	case left.is("jsonb") && (name == "->" || name == "#>"):
		return left
	case left.is("jsonb") && (name == "->>" || name == "#>>"), left.is("hstore") && name == "->" && right.kind == "":
		left.kind = "text"
		return left
	case name == "||" && left.is("text", "") && right.is("text", ""):
		return operand{kind: "text"}.plus(left).plus(right)
	}
	// The type json stores \u0000, but its operators refuse a document that has it.
	return e.mayRaise(fmt.Sprintf("its operator %s on %s", name, cmp.Or(left.kind, right.kind)))
}

func (e *evaluator) call(x *pgquery.FuncCall) operand {
	schema, name := parse.QualifiedName(x.Funcname)
	args := e.evaluateAll(x.Args...)
	if len(args) == 0 || (schema != "" && schema != "pg_catalog") {
		return e.mayRaise("its function " + name)
	}
	first, last := args[0], args[len(args)-1]
	switch name {
	case "lower", "upper":
		if first.is("text") {
			first.bytes = min(first.bytes/2*3, unbounded) // the upper case of one character can be three of two bytes
			return first
		}
	case "left", "right":
		if n := int(x.Args[len(args)-1].GetAConst().GetIval().GetIval()); n > 0 {
			first.bytes = min(first.bytes, charBytes*n+fixedBytes)
		}
		fallthrough
	case "btrim", "ltrim", "rtrim", "reverse":
		if first.is("text") {
			return first
		}
	case "md5":
		if first.is("text", "bytea") {
			return fixed("text")
		}
	case "length", "char_length", "octet_length":
		if len(args) == 1 && first.is("text", "bytea") {
			return fixed("integer")
		}
	case "date", "date_trunc", "date_part", "extract":
		if last.is("date", localTimestamp) && (len(args) == 1 || first.kind == "") {
			return fixed(localTimestamp)
		}
	case "to_tsvector":
		if last.is("text", "jsonb") && (len(args) == 1 || first.kind == "") {
			if e.hazard == nil && last.bytes > maxDocumentBytes {
				e.hazard = longValues(last, maxDocumentBytes, "a tsvector")
			}
			return operand{kind: "tsvector", bytes: unbounded, columns: last.columns}
		}
	}
	return e.mayRaise("its function " + name)
}
