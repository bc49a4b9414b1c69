package plan

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/function"
	"github.com/phantomdb/phantomdb/query/value"
)

// rowFunctions are the functions that write rows as JSON. Elsewhere a row cannot be used as a value.
var rowFunctions = []string{
	"to_json", "to_jsonb", "row_to_json", "json_agg", "jsonb_agg", "json_object_agg", "jsonb_object_agg",
	"json_build_object", "jsonb_build_object", "json_build_array", "jsonb_build_array",
}

// argument binds an argument of the function name. For one of rowFunctions, a row is converted to a json object.
func (b *binder) argument(s *scope, name string, n *pgquery.Node) (*Expr, error) {
	if !slices.Contains(rowFunctions, name) {
		return b.expr(s, n)
	}
	if row := n.GetRowExpr(); row != nil {
		var pairs []*Expr
		for i, n := range row.Args {
			e, err := b.expr(s, n)
			if err != nil {
				return nil, err
			}
			pairs = append(pairs, textConstant("f"+strconv.Itoa(i+1)), e)
		}
		return b.callFunction(function.RowAsJSON, pairs, b.positionOf(row.Location))
	}
	if src, at := b.rowSource(s, n); src != nil {
		return b.rowDocument(s, src, at)
	}
	return b.expr(s, n)
}

// rowsAsDocument binds a conversion to JSON of a subquery or an aggregate of rows: row_to_json((SELECT t FROM t)), or
// array_to_json(array_agg(t)). There is no row type, so it moves the conversion inward, to the reference to t. It
// returns nil for other calls.
func (b *binder) rowsAsDocument(s *scope, name string, f *pgquery.FuncCall) (*Expr, error) {
	if len(f.Args) != 1 || !slices.Contains([]string{"to_json", "to_jsonb", "row_to_json", "array_to_json"}, name) {
		return nil, nil
	}
	call := func(name string, arg *pgquery.Node) *pgquery.Node {
		return pgquery.MakeFuncCallNode([]*pgquery.Node{pgquery.MakeStrNode(name)}, []*pgquery.Node{arg}, f.Location)
	}
	if l := f.Args[0].GetSubLink(); l.GetSubLinkType() == pgquery.SubLinkType_EXPR_SUBLINK && name != "array_to_json" {
		q := l.Subselect.GetSelectStmt()
		if len(q.TargetList) != 1 || !selectsRow(q) {
			return nil, nil
		}
		target := q.TargetList[0].GetResTarget()
		defer func(row *pgquery.Node) { target.Val = row }(target.Val)
		target.Val = call(name, target.Val)
		return b.expr(s, f.Args[0])
	}
	agg := f.Args[0].GetFuncCall()
	if agg == nil || functionName(agg) != "array_agg" || len(agg.Args) != 1 || agg.AggDistinct || name == "row_to_json" {
		return nil, nil
	}
	if src, _ := b.rowSource(s, agg.Args[0]); src == nil && agg.Args[0].GetRowExpr() == nil {
		return nil, nil
	}
	defer func(row *pgquery.Node) { agg.Args[0] = row }(agg.Args[0])
	agg.Args[0] = call("to_json", agg.Args[0])
	rows, err := b.expr(s, f.Args[0])
	if err != nil {
		return nil, err
	}
	return b.callFunction(strings.TrimPrefix(name, "array_"), []*Expr{rows}, b.positionOf(f.Location))
}

// selectsRow reports whether a query selects just the name of an item of its FROM, and neither groups nor sorts.
func selectsRow(q *pgquery.SelectStmt) bool {
	fields := q.TargetList[0].GetResTarget().GetVal().GetColumnRef().GetFields()
	return len(fields) == 1 && len(q.DistinctClause)+len(q.GroupClause)+len(q.SortClause) == 0 && slices.ContainsFunc(q.FromClause, func(n *pgquery.Node) bool {
		name := cmp.Or(n.GetRangeSubselect().GetAlias().GetAliasname(), n.GetRangeVar().GetAlias().GetAliasname(), n.GetRangeVar().GetRelname())
		return name != "" && name == fields[0].GetString_().GetSval()
	})
}

// rowSource returns the source whose whole row an argument refers to, as t.* or as t if there is no column t, and the
// position of the reference. It returns nil for other arguments.
func (b *binder) rowSource(s *scope, n *pgquery.Node) (*source, int) {
	ref := n.GetColumnRef()
	if ref == nil || ref.Fields[0].GetString_() == nil || len(ref.Fields) > 2 || len(ref.Fields) == 2 && ref.Fields[1].GetAStar() == nil {
		return nil, 0
	}
	name := ref.Fields[0].GetString_().Sval
	for around := s; around != nil; around = around.outer {
		if len(ref.Fields) == 1 && hasColumn(around.sources, name) {
			return nil, 0
		}
		for _, src := range around.sources {
			if src.isNamed(name) && !src.single {
				return src, b.positionOf(ref.Location)
			}
		}
	}
	return nil, 0
}

// rowDocument returns the row of a source as a json object. For a table, it is null if the primary key is, as in a row
// that an outer join adds.
func (b *binder) rowDocument(s *scope, src *source, at int) (*Expr, error) {
	var pairs []*Expr
	for i := range src.columns {
		c := &src.columns[i]
		if c.hidden {
			continue
		}
		e, err := b.resolveColumn(s, src.name, c.name, at)
		if err != nil {
			return nil, err
		}
		pairs = append(pairs, textConstant(c.name), b.padChar(b.objectName(e)))
	}
	row, err := b.callFunction(function.RowAsJSON, pairs, at)
	if err != nil || src.table == nil || !src.table.HasPrimaryKey() {
		return row, err
	}
	key := src.columns[src.table.Key[0]]
	missing := &Expr{Op: IsNull, Type: boolean, Args: []*Expr{columnRef(key.id, key.typ)}, At: at}
	return &Expr{Op: Case, Type: row.Type, Args: []*Expr{missing, {Op: Constant, Type: row.Type}, row}, At: at}, nil
}

// isRowDocument reports whether an expression is a whole row converted to JSON, as binder.argument builds it.
func isRowDocument(e *Expr) bool {
	return e.Op == Call && e.Func.Name == function.RowAsJSON || e.Op == Case && isRowDocument(e.Args[len(e.Args)-1])
}

// documentItems converts the arguments of json_agg, json_object_agg and their jsonb forms to JSON. It returns them with
// the name of the aggregate to call, and leaves other aggregates unchanged.
func (b *binder) documentItems(name string, args []*Expr, at int) ([]*Expr, string, error) {
	item := function.ItemAsJSON
	switch name {
	case "jsonb_agg", "jsonb_object_agg":
		item = function.ItemAsJSONB
	case "json_agg", "json_object_agg":
	default:
		return args, name, nil
	}
	list := slices.Clone(args)
	for i, a := range args {
		of := item
		if i == 0 && len(args) == 2 {
			of = function.KeyAsText
		}
		var err error
		if list[i], err = b.callFunction(of, []*Expr{b.padChar(b.objectName(a))}, at); err != nil {
			return nil, name, err
		}
	}
	if name == "json_agg" && len(args) == 1 && isRowDocument(args[0]) {
		name = function.RowsAsJSON
	}
	return list, name, nil
}

// documentSubscripts binds subscripts of a jsonb, such as doc['a'][1], as jsonb_extract_path.
func (b *binder) documentSubscripts(s *scope, document *Expr, x *pgquery.A_Indirection) (*Expr, error) {
	args := []*Expr{document}
	for _, n := range x.Indirection {
		index := n.GetAIndices()
		if index == nil || index.IsSlice {
			return nil, b.unsupported(x.Arg, "this part of a jsonb")
		}
		e, err := b.expr(s, index.Uidx)
		if err != nil {
			return nil, err
		}
		args = append(args, convert(b.unknownAsText(e), value.Type{Kind: value.Text}))
	}
	return b.callFunction("jsonb_extract_path", args, document.At)
}
