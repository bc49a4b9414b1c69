package plan

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/function"
	"github.com/phantomdb/phantomdb/query/value"
)

// jsonRecordFunctions are the functions that return a row of the columns that the statement defines, or one for each element of an
// array.
var jsonRecordFunctions = map[string]string{
	"json_to_record": "record", "jsonb_to_record": "record", "json_to_recordset": "recordset", "jsonb_to_recordset": "recordset",
}

// bindJSONToRecord binds a call of json_to_record or one of its variants in FROM. Each column is the JSON member
// with its name. of is "record" for one row, or "recordset" for a row per element of an array.
func (b *binder) bindJSONToRecord(s *scope, r *pgquery.RangeFunction, of string) (Rel, []*source, error) {
	f := r.Functions[0].GetList().GetItems()[0].GetFuncCall()
	at := b.positionOf(f.Location)
	document, err := b.bindSoleDocument(s, f)
	if err != nil {
		return nil, nil, err
	}
	var in Rel = &Values{Rows: [][]*Expr{{}}}
	if of == "recordset" {
		rows := seriesCollector{}
		if document, err = b.documentValues(&rows, document, functionName(f), jsonSetFunction{listFunction: function.JSONElements}, at); err != nil {
			return nil, nil, err
		}
		in = rows.addSeries(nil)
	}
	if document, err = b.callFunction(function.JSONRecord, []*Expr{document, textConstant(functionName(f))}, at); err != nil {
		return nil, nil, err
	}
	p := &Project{Input: in}
	var out []namedColumn
	for _, n := range r.Coldeflist {
		d := n.GetColumnDef()
		t, _, err := b.typeName(d.TypeName)
		if err != nil {
			return nil, nil, err
		}
		operator := "->>"
		if t.Kind == value.JSON || t.Kind == value.JSONB {
			operator = "->"
		}
		e, err := b.callFunction(operator, []*Expr{document, textConstant(d.Colname)}, at)
		if err != nil {
			return nil, nil, err
		}
		if isArray(&Expr{Type: t}) {
			return nil, nil, b.unsupported(f, "a column of an array from JSON")
		}
		c := namedColumn{name: d.Colname, id: b.newID(), typ: t}
		out, p.Columns = append(out, c), append(p.Columns, Computed{c.id, convert(e, t)})
	}
	src, err := b.aliasedSource(out, functionName(f), r.Alias, nil, at)
	return p, []*source{src}, err
}
