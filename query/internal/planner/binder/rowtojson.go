package binder

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// recordDocument converts a record, or an array of records, to a json: only its type has the names of the fields. It returns other
// expressions unchanged. The fields of a ROW expression or a whole-row reference are converted without a record in between.
func (b *binder) recordDocument(e *plan.Expr) (*plan.Expr, error) {
	if !e.Type.OfRecords() {
		return e, nil
	}
	fields, _ := e.Type.Fields()
	document, err := mapConstructor(e, func(row *plan.Expr) (*plan.Expr, error) {
		if len(fields) != len(row.Args) || len(fields) == 0 || slices.ContainsFunc(fields, needsTypeForJSON) {
			return b.typedDocument(row, plan.TextConstant(","))
		}
		var pairs []*plan.Expr
		for i, f := range fields {
			pairs = append(pairs, plan.TextConstant(f.Name), row.Args[i])
		}
		return b.callFunction(function.RowAsJSON, pairs, row.At)
	})
	if document != nil || err != nil {
		return document, err
	}
	return b.typedDocument(e, plan.TextConstant(","))
}

// needsTypeForJSON reports whether function.RowAsJSON cannot convert a field, which it takes without its type and the time zone.
func needsTypeForJSON(f value.Field) bool {
	return system.TypeOID(f.Type) == oidType || f.Type.Element == value.TimestampTZ
}

// typedDocument converts a record or an array to a json by its type. separator is the text between its members or elements.
func (b *binder) typedDocument(e, separator *plan.Expr) (*plan.Expr, error) {
	unknown := func(f value.Field) bool {
		_, known := f.Type.Fields()
		return f.Name == "" || f.Type.OfRecords() && !known
	}
	if !plan.IsNullConstant(e) && (unknown(value.Field{Name: "row", Type: e.Type}) || e.Type.HasField(unknown)) {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "JSON of records whose fields differ from row to row is not supported").At(e.At)
	}
	return recordCall(function.RecordAsJSON, value.Type{Kind: value.JSON}, e.At, e, plan.TextConstant(string(e.Type.Definition)), separator), nil
}

// recordFunction binds row_to_json, and array_to_json with line breaks. It returns nil for other calls.
func (b *binder) recordFunction(name string, args []*plan.Expr, at int) (*plan.Expr, error) {
	switch {
	case name == "row_to_json" && len(args) == 1 && plan.IsNullConstant(args[0]) && isUntyped(args[0]):
		return &plan.Expr{Op: plan.Constant, Type: value.Type{Kind: value.JSON}, At: at}, nil
	case name == "row_to_json" && len(args) == 1 && isRecord(args[0]):
		return b.recordDocument(args[0])
	case len(args) != 2 || !(name == "row_to_json" && isRecord(args[0]) || name == "array_to_json" && isArray(args[0])):
		return nil, nil
	}
	pretty, err := b.coerce(args[1], plan.Boolean, "argument")
	if err != nil {
		return nil, errNoFunction(name, args, at)
	}
	separator, err := b.computeOnce(pretty, func(pretty *plan.Expr) (*plan.Expr, error) {
		text := value.Type{Kind: value.Text}
		return &plan.Expr{Op: plan.Case, Type: text, Args: []*plan.Expr{pretty, plan.TextConstant(",\n "), plan.Negation(pretty), plan.TextConstant(","), {Op: plan.Constant, Type: text}}}, nil
	})
	if err != nil {
		return nil, err
	}
	return b.typedDocument(b.objectName(args[0]), separator)
}

// documentItems converts the arguments of json_agg, json_object_agg and their jsonb forms to JSON. It returns them with
// the name of the aggregate to call, and leaves other aggregates unchanged.
func (b *binder) documentItems(name string, args []*plan.Expr, at int) ([]*plan.Expr, string, error) {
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
		converter := item
		if i == 0 && len(args) == 2 {
			converter = function.KeyAsText
		}
		var err error
		if list[i], err = b.callFunction(converter, []*plan.Expr{a}, at); err != nil {
			return nil, name, err
		}
	}
	if name == "json_agg" && len(args) == 1 && (isRecord(args[0]) || isArray(args[0])) {
		name = function.RowsAsJSON
	}
	return list, name, nil
}

// documentSubscripts binds subscripts of a jsonb, such as doc['a'][1], as jsonb_extract_path.
func (b *binder) documentSubscripts(s *scope, document *plan.Expr, x *pgquery.A_Indirection) (*plan.Expr, error) {
	args := []*plan.Expr{document}
	for _, n := range x.Indirection {
		index := n.GetAIndices()
		if index == nil || index.IsSlice {
			return nil, b.unsupported(x.Arg, "this part of a jsonb")
		}
		e, err := b.expr(s, index.Uidx)
		if err != nil {
			return nil, err
		}
		args = append(args, plan.Convert(b.unknownAsText(e), value.Type{Kind: value.Text}))
	}
	return b.callFunction("jsonb_extract_path", args, document.At)
}
