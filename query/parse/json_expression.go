package parse

import pgquery "github.com/pganalyze/pg_query_go/v6"

// Each decode...Field function decodes the value of the JSON field with a name into m, for decodeObject. An unknown field makes
// the decoding fail.

func decodeAConstField(d *decoder, m *pgquery.A_Const, name string) {
	switch name {
	case "ival":
		m.Val = &pgquery.A_Const_Ival{Ival: decodeObject(d, decodeIntegerField)}
	case "fval":
		m.Val = &pgquery.A_Const_Fval{Fval: decodeObject(d, decodeFloatField)}
	case "boolval":
		m.Val = &pgquery.A_Const_Boolval{Boolval: decodeObject(d, decodeBooleanField)}
	case "sval":
		m.Val = &pgquery.A_Const_Sval{Sval: decodeObject(d, decodeStringField)}
	case "isnull":
		m.Isnull = d.bool()
	case "location":
		m.Location = d.int()
	default:
		d.bad = true
	}
}

func decodeColumnRefField(d *decoder, m *pgquery.ColumnRef, name string) {
	switch name {
	case "fields":
		m.Fields = d.nodes()
	case "location":
		m.Location = d.int()
	default:
		d.bad = true
	}
}

func decodeAExprField(d *decoder, m *pgquery.A_Expr, name string) {
	switch name {
	case "kind":
		m.Kind = pgquery.A_Expr_Kind(d.enum(pgquery.A_Expr_Kind_value))
	case "name":
		m.Name = d.nodes()
	case "lexpr":
		m.Lexpr = d.node()
	case "rexpr":
		m.Rexpr = d.node()
	case "location":
		m.Location = d.int()
	default:
		d.bad = true
	}
}

func decodeParamRefField(d *decoder, m *pgquery.ParamRef, name string) {
	switch name {
	case "number":
		m.Number = d.int()
	case "location":
		m.Location = d.int()
	default:
		d.bad = true
	}
}

func decodeBoolExprField(d *decoder, m *pgquery.BoolExpr, name string) {
	switch name {
	case "boolop":
		m.Boolop = pgquery.BoolExprType(d.enum(pgquery.BoolExprType_value))
	case "args":
		m.Args = d.nodes()
	case "location":
		m.Location = d.int()
	default:
		d.bad = true
	}
}

func decodeFuncCallField(d *decoder, m *pgquery.FuncCall, name string) {
	switch name {
	case "funcname":
		m.Funcname = d.nodes()
	case "args":
		m.Args = d.nodes()
	case "agg_order":
		m.AggOrder = d.nodes()
	case "agg_filter":
		m.AggFilter = d.node()
	case "agg_within_group":
		m.AggWithinGroup = d.bool()
	case "agg_star":
		m.AggStar = d.bool()
	case "agg_distinct":
		m.AggDistinct = d.bool()
	case "func_variadic":
		m.FuncVariadic = d.bool()
	case "funcformat":
		m.Funcformat = pgquery.CoercionForm(d.enum(pgquery.CoercionForm_value))
	case "location":
		m.Location = d.int()
	default:
		d.bad = true
	}
}

func decodeListField(d *decoder, m *pgquery.List, name string) {
	switch name {
	case "items":
		m.Items = d.nodes()
	default:
		d.bad = true
	}
}

func decodeSortByField(d *decoder, m *pgquery.SortBy, name string) {
	switch name {
	case "node":
		m.Node = d.node()
	case "sortby_dir":
		m.SortbyDir = pgquery.SortByDir(d.enum(pgquery.SortByDir_value))
	case "sortby_nulls":
		m.SortbyNulls = pgquery.SortByNulls(d.enum(pgquery.SortByNulls_value))
	case "useOp":
		m.UseOp = d.nodes()
	case "location":
		m.Location = d.int()
	default:
		d.bad = true
	}
}

func decodeSubLinkField(d *decoder, m *pgquery.SubLink, name string) {
	switch name {
	case "subLinkType":
		m.SubLinkType = pgquery.SubLinkType(d.enum(pgquery.SubLinkType_value))
	case "subLinkId":
		m.SubLinkId = d.int()
	case "testexpr":
		m.Testexpr = d.node()
	case "operName":
		m.OperName = d.nodes()
	case "subselect":
		m.Subselect = d.node()
	case "location":
		m.Location = d.int()
	default:
		d.bad = true
	}
}

func decodeTypeCastField(d *decoder, m *pgquery.TypeCast, name string) {
	switch name {
	case "arg":
		m.Arg = d.node()
	case "typeName":
		m.TypeName = decodeObject(d, decodeTypeNameField)
	case "location":
		m.Location = d.int()
	default:
		d.bad = true
	}
}

func decodeTypeNameField(d *decoder, m *pgquery.TypeName, name string) {
	switch name {
	case "names":
		m.Names = d.nodes()
	case "setof":
		m.Setof = d.bool()
	case "pct_type":
		m.PctType = d.bool()
	case "typmods":
		m.Typmods = d.nodes()
	case "typemod":
		m.Typemod = d.int()
	case "arrayBounds":
		m.ArrayBounds = d.nodes()
	case "location":
		m.Location = d.int()
	default:
		d.bad = true
	}
}

func decodeNullTestField(d *decoder, m *pgquery.NullTest, name string) {
	switch name {
	case "arg":
		m.Arg = d.node()
	case "nulltesttype":
		m.Nulltesttype = pgquery.NullTestType(d.enum(pgquery.NullTestType_value))
	case "argisrow":
		m.Argisrow = d.bool()
	case "location":
		m.Location = d.int()
	default:
		d.bad = true
	}
}

func decodeCaseExprField(d *decoder, m *pgquery.CaseExpr, name string) {
	switch name {
	case "arg":
		m.Arg = d.node()
	case "args":
		m.Args = d.nodes()
	case "defresult":
		m.Defresult = d.node()
	case "location":
		m.Location = d.int()
	default:
		d.bad = true
	}
}

func decodeCaseWhenField(d *decoder, m *pgquery.CaseWhen, name string) {
	switch name {
	case "expr":
		m.Expr = d.node()
	case "result":
		m.Result = d.node()
	case "location":
		m.Location = d.int()
	default:
		d.bad = true
	}
}

func decodeSetToDefaultField(d *decoder, m *pgquery.SetToDefault, name string) {
	switch name {
	case "typeMod":
		m.TypeMod = d.int()
	case "location":
		m.Location = d.int()
	default:
		d.bad = true
	}
}

func decodeStringField(d *decoder, m *pgquery.String, name string) {
	switch name {
	case "sval":
		m.Sval = d.string()
	default:
		d.bad = true
	}
}

func decodeIntegerField(d *decoder, m *pgquery.Integer, name string) {
	switch name {
	case "ival":
		m.Ival = d.int()
	default:
		d.bad = true
	}
}

func decodeFloatField(d *decoder, m *pgquery.Float, name string) {
	switch name {
	case "fval":
		m.Fval = d.string()
	default:
		d.bad = true
	}
}

func decodeBooleanField(d *decoder, m *pgquery.Boolean, name string) {
	switch name {
	case "boolval":
		m.Boolval = d.bool()
	default:
		d.bad = true
	}
}

func decodeCoalesceExprField(d *decoder, m *pgquery.CoalesceExpr, name string) {
	switch name {
	case "args":
		m.Args = d.nodes()
	case "location":
		m.Location = d.int()
	default:
		d.bad = true
	}
}

func decodeMinMaxExprField(d *decoder, m *pgquery.MinMaxExpr, name string) {
	switch name {
	case "op":
		m.Op = pgquery.MinMaxOp(d.enum(pgquery.MinMaxOp_value))
	case "args":
		m.Args = d.nodes()
	case "location":
		m.Location = d.int()
	default:
		d.bad = true
	}
}
