package parse

import pgquery "github.com/pganalyze/pg_query_go/v6"

// Each decode...Field function decodes the value of the JSON field with a name into m, for decodeObject. An unknown field makes
// the decoding fail.

// decodeNodeBody decodes the content of n, whose type has a name such as "ColumnRef". An unknown type makes the
// decoding fail.
func (d *decoder) decodeNodeBody(n *pgquery.Node, name string) {
	switch name {
	case "String":
		n.Node = &pgquery.Node_String_{String_: decodeObject(d, decodeStringField)}
	case "ColumnRef":
		n.Node = &pgquery.Node_ColumnRef{ColumnRef: decodeObject(d, decodeColumnRefField)}
	case "A_Const":
		n.Node = &pgquery.Node_AConst{AConst: decodeObject(d, decodeAConstField)}
	case "A_Expr":
		n.Node = &pgquery.Node_AExpr{AExpr: decodeObject(d, decodeAExprField)}
	case "ParamRef":
		n.Node = &pgquery.Node_ParamRef{ParamRef: decodeObject(d, decodeParamRefField)}
	case "ResTarget":
		n.Node = &pgquery.Node_ResTarget{ResTarget: decodeObject(d, decodeResTargetField)}
	case "RangeVar":
		n.Node = &pgquery.Node_RangeVar{RangeVar: decodeObject(d, decodeRangeVarField)}
	case "BoolExpr":
		n.Node = &pgquery.Node_BoolExpr{BoolExpr: decodeObject(d, decodeBoolExprField)}
	case "FuncCall":
		n.Node = &pgquery.Node_FuncCall{FuncCall: decodeObject(d, decodeFuncCallField)}
	case "SelectStmt":
		n.Node = &pgquery.Node_SelectStmt{SelectStmt: decodeObject(d, decodeSelectStmtField)}
	case "List":
		n.Node = &pgquery.Node_List{List: decodeObject(d, decodeListField)}
	case "SortBy":
		n.Node = &pgquery.Node_SortBy{SortBy: decodeObject(d, decodeSortByField)}
	case "JoinExpr":
		n.Node = &pgquery.Node_JoinExpr{JoinExpr: decodeObject(d, decodeJoinExprField)}
	case "RangeSubselect":
		n.Node = &pgquery.Node_RangeSubselect{RangeSubselect: decodeObject(d, decodeRangeSubselectField)}
	case "SubLink":
		n.Node = &pgquery.Node_SubLink{SubLink: decodeObject(d, decodeSubLinkField)}
	case "TypeCast":
		n.Node = &pgquery.Node_TypeCast{TypeCast: decodeObject(d, decodeTypeCastField)}
	case "NullTest":
		n.Node = &pgquery.Node_NullTest{NullTest: decodeObject(d, decodeNullTestField)}
	case "CaseExpr":
		n.Node = &pgquery.Node_CaseExpr{CaseExpr: decodeObject(d, decodeCaseExprField)}
	case "CoalesceExpr":
		n.Node = &pgquery.Node_CoalesceExpr{CoalesceExpr: decodeObject(d, decodeCoalesceExprField)}
	case "MinMaxExpr":
		n.Node = &pgquery.Node_MinMaxExpr{MinMaxExpr: decodeObject(d, decodeMinMaxExprField)}
	case "CaseWhen":
		n.Node = &pgquery.Node_CaseWhen{CaseWhen: decodeObject(d, decodeCaseWhenField)}
	case "A_Star":
		n.Node = &pgquery.Node_AStar{AStar: decodeObject(d, rejectField[pgquery.A_Star])}
	case "SetToDefault":
		n.Node = &pgquery.Node_SetToDefault{SetToDefault: decodeObject(d, decodeSetToDefaultField)}
	case "Integer":
		n.Node = &pgquery.Node_Integer{Integer: decodeObject(d, decodeIntegerField)}
	case "InsertStmt":
		n.Node = &pgquery.Node_InsertStmt{InsertStmt: decodeObject(d, decodeInsertStmtField)}
	case "UpdateStmt":
		n.Node = &pgquery.Node_UpdateStmt{UpdateStmt: decodeObject(d, decodeUpdateStmtField)}
	case "DeleteStmt":
		n.Node = &pgquery.Node_DeleteStmt{DeleteStmt: decodeObject(d, decodeDeleteStmtField)}
	case "DeclareCursorStmt":
		n.Node = &pgquery.Node_DeclareCursorStmt{DeclareCursorStmt: decodeObject(d, decodeDeclareCursorStmtField)}
	default:
		d.bad = true
	}
}

// rejectField makes the decoding fail: it is the field decoder of nodes that have no fields.
func rejectField[T any](d *decoder, _ *T, _ string) { d.bad = true }

func decodeParseResultField(d *decoder, m *pgquery.ParseResult, name string) {
	switch name {
	case "version":
		m.Version = d.int()
	case "stmts":
		d.bad = d.bad || !d.accept('[')
		for first := true; d.more(&first, ']'); {
			m.Stmts = append(m.Stmts, decodeObject(d, decodeRawStmtField))
		}
	default:
		d.bad = true
	}
}

func decodeRawStmtField(d *decoder, m *pgquery.RawStmt, name string) {
	switch name {
	case "stmt":
		m.Stmt = d.node()
	case "stmt_location":
		m.StmtLocation = d.int()
	case "stmt_len":
		m.StmtLen = d.int()
	default:
		d.bad = true
	}
}

func decodeResTargetField(d *decoder, m *pgquery.ResTarget, name string) {
	switch name {
	case "name":
		m.Name = d.string()
	case "indirection":
		m.Indirection = d.nodes()
	case "val":
		m.Val = d.node()
	case "location":
		m.Location = d.int()
	default:
		d.bad = true
	}
}

func decodeRangeVarField(d *decoder, m *pgquery.RangeVar, name string) {
	switch name {
	case "catalogname":
		m.Catalogname = d.string()
	case "schemaname":
		m.Schemaname = d.string()
	case "relname":
		m.Relname = d.string()
	case "inh":
		m.Inh = d.bool()
	case "relpersistence":
		m.Relpersistence = d.string()
	case "alias":
		m.Alias = decodeObject(d, decodeAliasField)
	case "location":
		m.Location = d.int()
	default:
		d.bad = true
	}
}

func decodeAliasField(d *decoder, m *pgquery.Alias, name string) {
	switch name {
	case "aliasname":
		m.Aliasname = d.string()
	case "colnames":
		m.Colnames = d.nodes()
	default:
		d.bad = true
	}
}

func decodeSelectStmtField(d *decoder, m *pgquery.SelectStmt, name string) {
	switch name {
	case "distinctClause":
		m.DistinctClause = d.nodes()
	case "targetList":
		m.TargetList = d.nodes()
	case "fromClause":
		m.FromClause = d.nodes()
	case "whereClause":
		m.WhereClause = d.node()
	case "groupClause":
		m.GroupClause = d.nodes()
	case "groupDistinct":
		m.GroupDistinct = d.bool()
	case "havingClause":
		m.HavingClause = d.node()
	case "valuesLists":
		m.ValuesLists = d.nodes()
	case "sortClause":
		m.SortClause = d.nodes()
	case "limitOffset":
		m.LimitOffset = d.node()
	case "limitCount":
		m.LimitCount = d.node()
	case "limitOption":
		m.LimitOption = pgquery.LimitOption(d.enum(pgquery.LimitOption_value))
	case "op":
		m.Op = pgquery.SetOperation(d.enum(pgquery.SetOperation_value))
	case "all":
		m.All = d.bool()
	case "larg":
		m.Larg = decodeObject(d, decodeSelectStmtField)
	case "rarg":
		m.Rarg = decodeObject(d, decodeSelectStmtField)
	default:
		d.bad = true
	}
}

func decodeJoinExprField(d *decoder, m *pgquery.JoinExpr, name string) {
	switch name {
	case "jointype":
		m.Jointype = pgquery.JoinType(d.enum(pgquery.JoinType_value))
	case "isNatural":
		m.IsNatural = d.bool()
	case "larg":
		m.Larg = d.node()
	case "rarg":
		m.Rarg = d.node()
	case "usingClause":
		m.UsingClause = d.nodes()
	case "join_using_alias":
		m.JoinUsingAlias = decodeObject(d, decodeAliasField)
	case "quals":
		m.Quals = d.node()
	case "alias":
		m.Alias = decodeObject(d, decodeAliasField)
	case "rtindex":
		m.Rtindex = d.int()
	default:
		d.bad = true
	}
}

func decodeRangeSubselectField(d *decoder, m *pgquery.RangeSubselect, name string) {
	switch name {
	case "lateral":
		m.Lateral = d.bool()
	case "subquery":
		m.Subquery = d.node()
	case "alias":
		m.Alias = decodeObject(d, decodeAliasField)
	default:
		d.bad = true
	}
}

func decodeInsertStmtField(d *decoder, m *pgquery.InsertStmt, name string) {
	switch name {
	case "relation":
		m.Relation = decodeObject(d, decodeRangeVarField)
	case "cols":
		m.Cols = d.nodes()
	case "selectStmt":
		m.SelectStmt = d.node()
	case "returningList":
		m.ReturningList = d.nodes()
	case "override":
		m.Override = pgquery.OverridingKind(d.enum(pgquery.OverridingKind_value))
	default:
		d.bad = true
	}
}

func decodeUpdateStmtField(d *decoder, m *pgquery.UpdateStmt, name string) {
	switch name {
	case "relation":
		m.Relation = decodeObject(d, decodeRangeVarField)
	case "targetList":
		m.TargetList = d.nodes()
	case "whereClause":
		m.WhereClause = d.node()
	case "fromClause":
		m.FromClause = d.nodes()
	case "returningList":
		m.ReturningList = d.nodes()
	default:
		d.bad = true
	}
}

func decodeDeleteStmtField(d *decoder, m *pgquery.DeleteStmt, name string) {
	switch name {
	case "relation":
		m.Relation = decodeObject(d, decodeRangeVarField)
	case "usingClause":
		m.UsingClause = d.nodes()
	case "whereClause":
		m.WhereClause = d.node()
	case "returningList":
		m.ReturningList = d.nodes()
	default:
		d.bad = true
	}
}

func decodeDeclareCursorStmtField(d *decoder, m *pgquery.DeclareCursorStmt, name string) {
	switch name {
	case "portalname":
		m.Portalname = d.string()
	case "options":
		m.Options = d.int()
	case "query":
		m.Query = d.node()
	default:
		d.bad = true
	}
}
