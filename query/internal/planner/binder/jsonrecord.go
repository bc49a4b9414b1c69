package binder

import (
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// The functions that convert a JSON object to a record, and those that return one for each object of an array. The populate
// forms take the type from their first argument, the others from a column definition list.
var (
	jsonRecordFunctions    = []string{"json_to_record", "jsonb_to_record", "json_populate_record", "jsonb_populate_record"}
	jsonRecordSetFunctions = []string{"json_to_recordset", "jsonb_to_recordset", "json_populate_recordset", "jsonb_populate_recordset"}
)

// recordsFromJSON binds a call of one of jsonRecordFunctions, or one of jsonRecordSetFunctions as an array of its records. The domains
// of the fields are not checked yet. defined is the type of a column definition list, with the kind Null if there is none.
func (b *binder) recordsFromJSON(name string, args []*plan.Expr, defined value.Type, at int) (*plan.Expr, error) {
	document := value.Type{Kind: value.JSON}
	if strings.HasPrefix(name, "jsonb_") {
		document.Kind = value.JSONB
	}
	all := args
	if strings.Contains(name, "_to_") {
		all = append([]*plan.Expr{{Op: plan.Constant, Type: value.AnyRecord}}, args...)
	}
	switch {
	case len(all) != 2 || !isUntyped(all[1]) && all[1].Kind() != document.Kind:
		return nil, errNoFunction(name, args, at)
	case isUntyped(all[0]):
		return nil, sqlstate.New(sqlstate.DatatypeMismatch, "could not determine polymorphic type because input has type unknown").At(at)
	case !isRecord(all[0]):
		return nil, sqlstate.New(sqlstate.DatatypeMismatch, "first argument of %s must be a row type", name).At(at)
	}
	t := all[0].Type
	if t == value.AnyRecord && plan.IsNullConstant(all[0]) && defined.Kind != value.Null {
		t = defined
	}
	fields, known := t.Fields()
	if !known {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "could not determine row type for result of %s", name).
			With("", "Provide a non-null record argument, or call the function in the FROM clause using a column definition list.").At(at)
	}
	for i := range fields {
		if fields[i].Type.Kind == value.Null {
			fields[i].Type.Kind = value.Text
		}
	}
	t = t.WithFields(fields)
	source, err := b.coerce(all[1], document, "argument")
	if err != nil {
		return nil, err
	}
	if definition := plan.TextConstant(string(t.Definition)); slices.Contains(jsonRecordSetFunctions, name) {
		return recordCall(function.PopulateRecords, value.ArrayOf(t), at, all[0], source, definition, plan.TextConstant(name)), nil
	}
	return recordCall(function.PopulateRecord, t, at, all[0], source, plan.TextConstant(string(t.Definition))), nil
}

// jsonRecordCall binds a call of one of jsonRecordFunctions, or adds one of jsonRecordSetFunctions to rows. It returns the record, with the
// checks of its domains.
func (b *binder) jsonRecordCall(s *scope, rows *seriesCollector, f *pgquery.FuncCall, defined value.Type) (*plan.Expr, error) {
	args, err := b.arguments(s, functionName(f), f.Args)
	if err != nil {
		return nil, err
	}
	e, err := b.recordsFromJSON(functionName(f), args, defined, b.positionOf(f.Location))
	if err != nil {
		return nil, err
	}
	if isArray(e) {
		e = b.unnestColumn(rows, e)
	}
	if e, err = b.checkFieldDomains(e); err != nil {
		return nil, err
	}
	if cast := f.Args[0].GetTypeCast(); cast != nil && len(args) == 2 && b.domainOf(cast.TypeName) != nil {
		return b.checkDomain(e, b.domainOf(cast.TypeName))
	}
	return e, nil
}

// unnestColumn adds a set function to rows that returns the elements of an array, and returns a reference to the current one.
func (b *binder) unnestColumn(rows *seriesCollector, list *plan.Expr) *plan.Expr {
	return b.addSeriesColumn(rows, plan.SetFunction{Type: list.Type.ElementType(), List: list})
}

// definedRecord returns the anonymous record type of a column definition list.
func (b *binder) definedRecord(list []*pgquery.Node) (value.Type, error) {
	fields, err := b.bindFields(list)
	return value.AnonymousRecord(fields), err
}

// bindFields binds the names and types of a column definition list, or of CREATE TYPE ... AS.
func (b *resolver) bindFields(list []*pgquery.Node) (fields []value.Field, err error) {
	if len(list) > maxColumns {
		return nil, sqlstate.New(sqlstate.TooManyColumns, "column definition lists can have at most %d entries", maxColumns)
	}
	for _, n := range list {
		d := n.GetColumnDef()
		if slices.ContainsFunc(fields, func(f value.Field) bool { return f.Name == d.Colname }) {
			return nil, sqlstate.New(sqlstate.DuplicateColumn, "column %q specified more than once", d.Colname)
		}
		var c catalog.Column
		if err = b.setFieldType(&c, d.TypeName); err == nil && d.CollClause != nil {
			c.ASCIICase, err = b.asciiCase(d.CollClause, c.Type)
		}
		if err != nil {
			return nil, err
		}
		if c.ASCIICase {
			c.Type.Collation = plan.ImplicitC
		}
		fields = append(fields, value.Field{Name: d.Colname, Type: c.Type, Domain: c.Domain})
	}
	return fields, checkDefinitionSize(len(fields), func(i int) value.Type { return fields[i].Type })
}

// addDefinedColumns binds a function of FROM that returns anonymous records, and adds the columns of its column definition list.
func (c *functionColumns) addDefinedColumns(n *pgquery.Node, list []*pgquery.Node) error {
	defined, err := c.binder.definedRecord(list)
	if err != nil {
		return err
	}
	var e *plan.Expr
	f, name := n.GetFuncCall(), defaultName(n)
	switch {
	case f != nil && slices.Contains(jsonRecordSetFunctions, name):
		e, err = c.binder.jsonRecordCall(c.scope, &c.rows, f, defined)
	case f != nil && slices.Contains(seriesNames, name):
		e, err = c.binder.seriesColumn(c.scope, &c.rows, f)
	case f != nil && slices.Contains(jsonRecordFunctions, name):
		e, err = c.binder.jsonRecordCall(c.scope, nil, f, defined)
		e = c.oneRow(e)
	case f != nil:
		e, err = c.binder.builtInCall(c.scope, f)
		e = c.oneRow(e)
	default:
		e, err = c.binder.expr(c.scope, n)
		e = c.oneRow(e)
	}
	if err == nil {
		err = checkDefinedColumns(e, defined)
	}
	if err != nil {
		return err
	}
	returned, _ := e.Type.Fields()
	fields, _ := defined.Fields()
	for i := range returned {
		if fields[i].Type == value.AnyRecord || fields[i].Type == value.ArrayOf(value.AnyRecord) {
			fields[i].Type = returned[i].Type
		}
	}
	typed := *e
	typed.Type = defined.WithFields(fields)
	return c.addRecordFields(&typed)
}

// checkDefinedColumns returns an error unless a function's result is an anonymous record that fits a column definition list.
// If its fields are unknown, their kinds are checked when they are read.
func checkDefinedColumns(e *plan.Expr, defined value.Type) error {
	returned, known := e.Type.Fields()
	fields, _ := defined.Fields()
	switch {
	case !isRecord(e):
		return atPosition(errNeedlessDefinitions(), e.At)
	case !e.Type.Anonymous():
		return sqlstate.New(sqlstate.SyntaxError, "a column definition list is redundant for a function returning a named composite type").At(e.At)
	case known && !slices.EqualFunc(returned, fields, func(a, b value.Field) bool {
		return a.Type.Kind == value.Null || a.Type.Kind == b.Type.Kind && a.Type.Element == b.Type.Element && !differentEnums(a.Type, b.Type)
	}):
		return sqlstate.New(sqlstate.DatatypeMismatch, "function return row and query-specified return row do not match")
	}
	return nil
}

// oneRow adds a set function that returns just the record e, and returns a reference to it. So it is computed once for all
// its columns. It returns nil and other values unchanged.
func (c *functionColumns) oneRow(e *plan.Expr) *plan.Expr {
	if e == nil || !isRecord(e) {
		return e
	}
	list := &plan.Expr{Op: plan.Call, Type: value.ArrayOf(e.Type), Func: function.Scalars(function.ArrayOf)[1], Args: []*plan.Expr{e}, At: e.At}
	return c.binder.unnestColumn(&c.rows, list)
}

// addRecord adds a column for each field of the record that a function of FROM returns without a column definition list.
func (c *functionColumns) addRecord(record *plan.Expr) error {
	if record.Type.Anonymous() {
		return sqlstate.New(sqlstate.SyntaxError, `a column definition list is required for functions returning "record"`).At(record.At)
	}
	return c.addRecordFields(record)
}

// addRecordFields adds a column for each field of a record.
func (c *functionColumns) addRecordFields(record *plan.Expr) error {
	c.binder.collation = plan.DefaultCollation // each field has its own
	fields, _ := record.Type.Fields()
	parts, err := c.binder.allFields(record)
	for i, e := range parts {
		c.addColumn(fields[i].Name, c.binder.withFieldDomain(e, fields[i]))
	}
	c.rowType = record.Type
	return err
}
