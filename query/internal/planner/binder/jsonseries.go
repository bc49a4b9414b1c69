package binder

import (
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// The set-returning functions of JSON need no operator support of their own. A scalar function turns the document into a
// JSON array of the wanted keys or values, and a ProjectSet returns its elements. json_each runs two of them in lockstep.

// A jsonSetFunction describes how a set-returning function of json and jsonb finds its values.
type jsonSetFunction struct {
	listFunction string // the function that returns them as one array
	asText       bool   // they are returned as text
	keyValue     bool   // it returns two columns, key and value, as json_each does
}

// documentSeries are the set-returning functions of json and jsonb.
var documentSeries = func() map[string]jsonSetFunction {
	all := map[string]jsonSetFunction{}
	for _, prefix := range []string{"json_", "jsonb_"} {
		all[prefix+"array_elements"] = jsonSetFunction{listFunction: function.JSONElements}
		all[prefix+"array_elements_text"] = jsonSetFunction{listFunction: function.JSONElements, asText: true}
		all[prefix+"object_keys"] = jsonSetFunction{listFunction: function.JSONKeys, asText: true}
		all[prefix+"each"] = jsonSetFunction{listFunction: function.JSONValues, keyValue: true}
		all[prefix+"each_text"] = jsonSetFunction{listFunction: function.JSONValues, asText: true, keyValue: true}
	}
	all["jsonb_path_query"] = jsonSetFunction{listFunction: function.JSONPathValues}
	all["jsonb_path_query_tz"] = jsonSetFunction{listFunction: function.JSONPathValues + function.WithZone}
	return all
}()

// elementName is the column of functions such as jsonb_array_elements, even if they have an alias.
const elementName = "value"

// bindSoleDocument binds the only argument of a function such as json_each or jsonb_object_keys. The prefix of the
// function's name decides whether the argument must be json or jsonb.
func (b *binder) bindSoleDocument(s *scope, f *pgquery.FuncCall) (*plan.Expr, error) {
	name, at := functionName(f), b.positionOf(f.Location)
	args := make([]*plan.Expr, len(f.Args))
	for i, n := range f.Args {
		var err error
		if args[i], err = b.expr(s, n); err != nil {
			return nil, err
		}
	}
	document := value.Type{Kind: value.JSON}
	if strings.HasPrefix(name, "jsonb_") {
		document.Kind = value.JSONB
	}
	if len(args) != 1 || !isUntyped(args[0]) && args[0].Kind() != document.Kind {
		return nil, errNoFunction(name, args, at)
	}
	return b.coerce(args[0], document, "argument")
}

// documentSeriesColumn binds one of documentSeries that returns a single column, adds it to rows, and returns a reference
// to its current value. jsonb_path_query takes a document, a path and optional arguments; the others take only a document.
func (b *binder) documentSeriesColumn(s *scope, rows *seriesCollector, f *pgquery.FuncCall, setFunction jsonSetFunction) (*plan.Expr, error) {
	at := b.positionOf(f.Location)
	if strings.HasPrefix(setFunction.listFunction, function.JSONPathValues) {
		args, err := b.arguments(s, functionName(f), f.Args)
		if err != nil {
			return nil, err
		}
		if ok, err := b.documentArguments(setFunction.listFunction, args); err != nil {
			return nil, err
		} else if !ok {
			return nil, errNoFunction(functionName(f), args, at)
		}
		list, err := b.callFunction(setFunction.listFunction, args, at)
		if sqlstate.Of(err) == sqlstate.UndefinedFunction {
			err = errNoFunction(functionName(f), args, at)
		}
		if err != nil {
			return nil, err
		}
		return b.elementsColumn(rows, list), nil
	}
	document, err := b.bindSoleDocument(s, f)
	if err != nil {
		return nil, err
	}
	return b.documentValues(rows, document, functionName(f), setFunction, at)
}

// elementsColumn adds a set function to rows that returns the elements of list, a json or jsonb array. It returns a
// reference to the current element.
func (b *binder) elementsColumn(rows *seriesCollector, list *plan.Expr) *plan.Expr {
	return b.addSeriesColumn(rows, plan.SetFunction{Type: list.Type, List: list})
}

// documentValues adds a set function to rows that returns the elements, keys or values of a document, as setFunction selects. It
// returns a reference to the current one. name is the SQL function, for errors.
func (b *binder) documentValues(rows *seriesCollector, document *plan.Expr, name string, setFunction jsonSetFunction, at int) (*plan.Expr, error) {
	list, err := b.callFunction(setFunction.listFunction, []*plan.Expr{document, plan.TextConstant(name)}, at)
	if err != nil {
		return nil, err
	}
	e := b.elementsColumn(rows, list)
	if setFunction.asText {
		return b.callFunction(function.PlainJSON, []*plan.Expr{e}, at)
	}
	return e, nil
}

// memberColumns binds json_each, jsonb_each and their _text forms, adds them to rows, and returns the current key and value.
func (b *binder) memberColumns(s *scope, rows *seriesCollector, f *pgquery.FuncCall) (key, val *plan.Expr, err error) {
	name, at := functionName(f), b.positionOf(f.Location)
	document, err := b.bindSoleDocument(s, f)
	if err == nil {
		key, err = b.documentValues(rows, document, name, jsonSetFunction{listFunction: function.JSONKeys, asText: true}, at)
	}
	if err == nil {
		val, err = b.documentValues(rows, document, name, documentSeries[name], at)
	}
	return key, val, err
}

// memberRecord is memberColumns for a call outside of FROM, which returns one record.
func (b *binder) memberRecord(s *scope, rows *seriesCollector, f *pgquery.FuncCall) (*plan.Expr, error) {
	key, val, err := b.memberColumns(s, rows, f)
	if err != nil {
		return nil, err
	}
	return b.anonymousRecord([]*plan.Expr{key, val}, func(i int) string { return [...]string{"key", elementName}[i] }, b.positionOf(f.Location)), nil
}

// addMembers adds the columns key and value of memberColumns.
func (c *functionColumns) addMembers(f *pgquery.FuncCall) error {
	key, val, err := c.binder.memberColumns(c.scope, &c.rows, f)
	if err == nil {
		c.addColumn("key", key)
		c.addColumn(elementName, val)
	}
	return err
}
