package ddl

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/released"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/state/runner"
	"github.com/phantomdb/phantomdb/query/internal/state/syntax"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/value"
)

// Defaults are the only SQL that format 1 stores, and each node binds their text itself. So until the format is raised a
// new default may only have the syntax, functions, types and literals of 0.1.0. This file lists what that release has,
// so what later ones add is refused without an entry here.

// requireDefaultFormat refuses the defaults of t that nodes of the cluster's format cannot compute. It accepts those that
// old, the former definition or nil, has already.
func (ch *Change) requireDefaultFormat(schema *catalog.Schema, old, t *catalog.Table) error {
	if ch.Runner.SupportsFormat(meta.FormatAllDefaults) {
		return nil
	}
	for i := range t.Columns {
		c := &t.Columns[i]
		if c.Default == "" || old != nil && i < len(old.Columns) && old.Columns[i].Default == c.Default && old.Columns[i].Type == c.Type {
			continue
		}
		feature, err := laterPartOfDefault(schema, c)
		if err != nil {
			return err
		}
		if feature != "" {
			return runner.ErrBeforeUpgrade(fmt.Sprintf("%s in the default of column %q is", feature, c.Name), "Nodes of the old version could not insert rows.")
		}
	}
	return nil
}

// laterPartOfDefault names a part of a column's default that 0.1.0 lacks. The result is empty if there is none.
func laterPartOfDefault(schema *catalog.Schema, c *catalog.Column) (feature string, err error) {
	n, err := syntax.ParseOne("select " + c.Default)
	if err != nil {
		return "", err
	}
	tree := n.GetSelectStmt().TargetList[0].GetResTarget().Val
	parse.Walk(tree.ProtoReflect(), func(n any) bool {
		if feature == "" {
			feature = laterSyntax(n)
		}
		return feature == ""
	})
	if feature != "" {
		return feature, nil
	}
	q, err := binder.BindDefault(schema, c)
	if err != nil {
		return "", err
	}
	temporal := false
	plan.Map(q.Rel, func(e *plan.Expr) *plan.Expr {
		e.Walk(func(e *plan.Expr) bool {
			if temporal = temporal || e.Kind().Day() || e.Kind() == value.Interval; feature == "" {
				feature = laterOperation(e, c.Default)
			}
			return feature == ""
		})
		return e
	})
	if feature == "" && temporal {
		feature = laterTimeLiteral(tree)
	}
	return feature, nil
}

// The names that 0.1.0 knows, apart from the functions and operators in package released.
var (
	firstTypes     = strings.Fields("bool int2 int4 int8 float8 numeric text varchar bpchar bytea date timestamp timestamptz interval")
	firstOperators = strings.Fields("= <> != < <= > >= + - * / % ^")
	firstFunctions = strings.Fields(`ceiling pow char_length character_length substr now transaction_timestamp current_setting
		current_database current_schema pg_backend_pid inet_server_port inet_client_port`)
	firstSettings = strings.Fields(`application_name bytea_output client_encoding client_min_messages datestyle default_transaction_isolation
		default_transaction_read_only extra_float_digits idle_in_transaction_session_timeout idle_session_timeout integer_datetimes
		intervalstyle join_filter join_strategy max_index_keys max_identifier_length read_staleness search_path server_encoding
		server_version server_version_num standard_conforming_strings statement_timeout timezone transaction_isolation
		transaction_read_only verify`)
	firstKeywords = []pgquery.SQLValueFunctionOp{
		pgquery.SQLValueFunctionOp_SVFOP_CURRENT_DATE, pgquery.SQLValueFunctionOp_SVFOP_CURRENT_TIMESTAMP, pgquery.SQLValueFunctionOp_SVFOP_LOCALTIMESTAMP,
		pgquery.SQLValueFunctionOp_SVFOP_CURRENT_USER, pgquery.SQLValueFunctionOp_SVFOP_CURRENT_ROLE, pgquery.SQLValueFunctionOp_SVFOP_USER,
		pgquery.SQLValueFunctionOp_SVFOP_SESSION_USER, pgquery.SQLValueFunctionOp_SVFOP_CURRENT_CATALOG, pgquery.SQLValueFunctionOp_SVFOP_CURRENT_SCHEMA,
	}
)

// laterSyntax names a node of a syntax tree if 0.1.0 cannot bind it, whatever the types of its arguments are.
func laterSyntax(n any) string {
	switch n := n.(type) {
	case *pgquery.Node, *pgquery.List, *pgquery.A_Const, *pgquery.String, *pgquery.Integer, *pgquery.Float, *pgquery.Boolean,
		*pgquery.TypeCast, *pgquery.CollateClause,
		*pgquery.BoolExpr, *pgquery.NullTest, *pgquery.BooleanTest, *pgquery.CaseExpr, *pgquery.CaseWhen, *pgquery.CoalesceExpr, *pgquery.MinMaxExpr:
		return ""
	case *pgquery.SQLValueFunction:
		return unless(slices.Contains(firstKeywords, n.Op), strings.TrimSuffix(strings.TrimPrefix(n.Op.String(), "SVFOP_"), "_N"))
	case *pgquery.FuncCall:
		name := lastName(n.Funcname)
		if name == "current_setting" && len(n.Args) > 0 {
			setting := strings.ToLower(cmp.Or(n.Args[0].GetTypeCast().GetArg(), n.Args[0]).GetAConst().GetSval().GetSval())
			return unless(strings.Contains(setting, ".") || slices.Contains(firstSettings, setting), "this setting")
		}
		return unless(!n.FuncVariadic && (slices.Contains(firstFunctions, name) || isFirstScalar(name)), "function "+name)
	case *pgquery.A_Expr:
		return laterOperator(n)
	case *pgquery.TypeName:
		return laterTypeName(n)
	}
	return "this kind of expression"
}

// unless returns feature, or "" if 0.1.0 knows it.
func unless(known bool, feature string) string {
	if known {
		return ""
	}
	return feature
}

func lastName(names []*pgquery.Node) string { return names[len(names)-1].GetString_().GetSval() }

// isFirstScalar reports whether 0.1.0 has a function or an operator with a name.
func isFirstScalar(name string) bool {
	prefix := "scalar " + name + " "
	overloads := released.Lines(prefix)
	return len(overloads) > 0 && released.Since(prefix+overloads[0]) == 1
}

// laterOperator is laterSyntax for an operator.
func laterOperator(x *pgquery.A_Expr) string {
	name := lastName(x.Name)
	switch x.Kind {
	case pgquery.A_Expr_Kind_AEXPR_SIMILAR:
		return "SIMILAR TO"
	case pgquery.A_Expr_Kind_AEXPR_OP_ANY, pgquery.A_Expr_Kind_AEXPR_OP_ALL:
		return "an array"
	case pgquery.A_Expr_Kind_AEXPR_OP:
		return unless(slices.Contains(firstOperators, name) || x.Lexpr != nil && isFirstScalar(name), "operator "+name)
	}
	return ""
}

// laterTypeName is laterSyntax for the type of a cast.
func laterTypeName(n *pgquery.TypeName) string {
	const singleFields = 1<<1 | 1<<2 | 1<<3 | 1<<10 | 1<<11 | 1<<12 // of an interval, in PostgreSQL's type modifier
	name := lastName(n.Names)
	switch {
	case len(n.ArrayBounds) > 0:
		return "an array"
	case len(n.Typmods) > 0 && name == "interval":
		fields := n.Typmods[0].GetAConst().GetIval().GetIval()
		return unless(len(n.Typmods) == 1 && fields&singleFields != 0 && fields&(fields-1) == 0, "this precision of an interval")
	case len(n.Typmods) > 0 && strings.HasPrefix(name, "timestamp"):
		return "the precision of a timestamp"
	}
	return unless(slices.Contains(firstTypes, name), "type "+name)
}

// laterOperation names a node of a bound expression if 0.1.0 lacks its type, its value or its overload. sql is the text
// of the whole expression.
func laterOperation(e *plan.Expr, sql string) string {
	switch {
	case e.Kind() >= value.UUID && e.Kind() != value.Char || e.Type.Wide(): // 0.1.0 binds a bpchar as a text
		return "type " + system.TypeText(e.Type)
	case e.Op == plan.Constant && runner.NeedsNewFormat(e.Value):
		return fmt.Sprintf("the value %.50s", e.Value)
	case e.Op != plan.Call, e.Func == plan.CurrentSetting, slices.Contains(e.Func.Args, value.Char): // laterSyntax checks the name of the setting
		return ""
	case strings.Contains(e.Func.Name, "~"), e.Func.Name == "substring" && e.Args[1].Kind() == value.Text: // 0.1.0 has another dialect
		return "a regular expression"
	case e.Func.Name == "to_char" && e.Args[0].Kind().Number():
		pattern := e.Args[1]
		return unless(pattern.Op == plan.Constant && strings.Trim(pattern.Value.String(), "09.,FM ") == "", "this pattern of to_char")
	case e.Func.Name == "octet_length" && !strings.Contains(sql, "octet_length"):
		return "function length of a bytea"
	}
	return unless(released.Since(e.Func.Wire()) == 1, "this form of function "+e.Func.Name)
}

// firstLiterals match the dates, timestamps and intervals that 0.1.0 reads.
var firstLiterals = sync.OnceValue(func() map[value.Kind]*regexp.Regexp {
	const (
		clock  = `\d\d?:\d\d(:[0-5]\d(\.\d+)?)?`
		number = `[+-]?\d+(\.\d+)?`
		unit   = `((micro|milli)?seconds?|[mu]?secs?|[mu]?s|min(ute)?s?|m|h(ou)?rs?|h|days?|d|weeks?|w|mon(th)?s?|y(ea)?rs?|y)`
	)
	return map[value.Kind]*regexp.Regexp{
		value.TimestampTZ: regexp.MustCompile(`^\d{4}-\d\d?-\d\d?([ T]` + clock + ` ?(Z|UTC|GMT|[+-]\d\d?(:?\d\d)?)?)?$`),
		value.Interval:    regexp.MustCompile(`(?i)^(` + number + `|(@ )?(([+-]?` + clock + `|` + number + ` ?` + unit + `)( |$))+(ago)?)$`),
	}
})

// laterTimeLiteral names a literal that is a date, a timestamp or an interval, and that 0.1.0 does not read as one.
func laterTimeLiteral(tree *pgquery.Node) (feature string) {
	var field *pgquery.A_Const // as in extract(epoch from ...)
	parse.Walk(tree.ProtoReflect(), func(n any) bool {
		switch n := n.(type) {
		case *pgquery.FuncCall:
			if name := lastName(n.Funcname); name == "extract" || name == "date_part" {
				field = n.Args[0].GetAConst()
			}
		case *pgquery.A_Expr:
			if lastName(n.Name) == "+" && (n.Lexpr.GetAConst().GetSval() != nil || n.Rexpr.GetAConst().GetSval() != nil) {
				feature = "adding a literal without a type"
			}
		case *pgquery.A_Const:
			text := strings.TrimSpace(n.GetSval().GetSval())
			for k, known := range firstLiterals() {
				if _, err := value.Parse(text, value.Type{Kind: k}); err == nil && n != field && !known.MatchString(text) {
					feature = fmt.Sprintf("the literal '%s'", text)
				}
			}
		}
		return true
	})
	return feature
}
