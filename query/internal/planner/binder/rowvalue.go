package binder

import (
	"slices"
	"strconv"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// isRecord reports whether an expression is a record.
func isRecord(e *plan.Expr) bool { return e.Kind() == value.Record }

// isRowConstructor reports whether an expression builds a record from its arguments.
func isRowConstructor(e *plan.Expr) bool {
	return e.Op == plan.Call && e.Func.Name == function.RecordOf
}

// rowExpr binds ROW(...), whose fields are named f1, f2 and so on.
func (b *binder) rowExpr(s *scope, x *pgquery.RowExpr) (*plan.Expr, error) {
	parts, err := b.expandedList(s, x.Args)
	if err != nil {
		return nil, err
	}
	return b.constructRow(parts, b.positionOf(x.Location))
}

// constructRow returns the record of a ROW with the given fields.
func (b *binder) constructRow(parts []*plan.Expr, at int) (*plan.Expr, error) {
	if len(parts) > maxColumns {
		return nil, sqlstate.New(sqlstate.TooManyColumns, "ROW expressions can have at most %d entries", maxColumns).At(at)
	}
	if err := checkDefinitionSize(len(parts), func(i int) value.Type { return parts[i].Type }); err != nil {
		return nil, err
	}
	return b.anonymousRecord(parts, func(i int) string { return "f" + strconv.Itoa(i+1) }, at), nil
}

// maxDefinitionBytes limits the definitions of a record's field types. A record type has a copy of each, so two fields of the
// previous type double the size with every level.
const maxDefinitionBytes = 4 << 20

// checkDefinitionSize returns an error if the types of a record's n fields exceed maxDefinitionBytes.
func checkDefinitionSize(n int, field func(i int) value.Type) error {
	size := 0
	for i := range n {
		if size += len(field(i).Definition); size > maxDefinitionBytes {
			return sqlstate.New(sqlstate.ProgramLimit, "a row type has too many nested fields")
		}
	}
	return nil
}

// anonymousRecord returns a record of some expressions. name returns the name of field i.
func (b *binder) anonymousRecord(parts []*plan.Expr, name func(i int) string, at int) *plan.Expr {
	fields := make([]value.Field, len(parts))
	for i, e := range parts {
		if fields[i] = (value.Field{Name: name(i), Type: b.objectName(e).Type.Base()}); isUntyped(e) && !plan.IsNullConstant(e) {
			fields[i].Type.Kind = value.Text
		}
		if isUntyped(e) && e.Op == plan.Param {
			b.rowParams = append(b.rowParams, e)
		}
	}
	return b.recordOf(parts, value.AnonymousRecord(fields), at)
}

// checkRowParams returns an error if a parameter has type text in a row, but another part of the statement has given it
// another type.
func (b *binder) checkRowParams() error {
	for _, e := range b.rowParams {
		if k := b.params[e.N-1].Kind; k != value.Null && k != value.Text {
			return sqlstate.New(sqlstate.IndeterminateDatatype, "could not determine data type of parameter $%d", e.N).At(e.At)
		}
	}
	return nil
}

// recordOf returns a record of type t, whose fields the parts must fit. Literals and parameters stay untyped, so that a cast of the record
// can still give them types: see convertRecord.
func (b *binder) recordOf(parts []*plan.Expr, t value.Type, at int) *plan.Expr {
	args := plan.MapExprs(parts, b.outputForm)
	return &plan.Expr{Op: plan.Call, Type: t, Func: function.Scalars(function.RecordOf)[min(len(args), 1)], Args: args, At: at}
}

// expandedList binds the items of a ROW or of VALUES, in which t.* and (x).* stand for their columns.
func (b *binder) expandedList(s *scope, list []*pgquery.Node) (out []*plan.Expr, err error) {
	for _, n := range list {
		var columns []target
		switch source, star := parseStar(n); {
		case star:
			if err = b.noteWholeRow(s, n.GetColumnRef(), s.findSource(source)); err == nil {
				b.names.begin(n.GetColumnRef())
				columns, err = b.expandStar(s, source, b.positionOf(n.GetColumnRef().Location))
				b.names.end()
			}
		case isFieldStar(n):
			columns, err = b.expandFields(s, n.GetAIndirection())
		default:
			var e *plan.Expr
			e, err = b.wholeExpr(s, n)
			out = append(out, e)
		}
		if err != nil {
			return nil, err
		}
		for _, c := range columns {
			out = append(out, c.expr)
		}
	}
	return out, nil
}

// isFieldStar reports whether an item is (x).*.
func isFieldStar(n *pgquery.Node) bool {
	path := n.GetAIndirection().GetIndirection()
	return len(path) > 0 && path[len(path)-1].GetAStar() != nil
}

// isStar reports whether an item is t.* or (x).*.
func isStar(n *pgquery.Node) bool {
	_, ok := parseStar(n)
	return ok || isFieldStar(n)
}

// expandFields binds (x).* as the fields of x.
func (b *binder) expandFields(s *scope, x *pgquery.A_Indirection) (out []target, err error) {
	record, err := b.bindIndirection(s, &pgquery.A_Indirection{Arg: x.Arg, Indirection: x.Indirection[:len(x.Indirection)-1]})
	if err != nil {
		return nil, err
	}
	fields, known := record.Type.Fields()
	for _, c := range system.FieldsOf(record.Type) {
		e, err := b.recordField(record, c.Name)
		if err != nil {
			return nil, err
		}
		out = append(out, target{name: c.Name, expr: e})
	}
	switch {
	case out != nil:
	case !isRecord(record):
		return nil, sqlstate.New(sqlstate.WrongObjectType, "type %s is not composite", typeText(record.Type)).At(record.At)
	case !known:
		return nil, sqlstate.New(sqlstate.WrongObjectType, "record type has not been registered").At(record.At)
	}
	for i, f := range fields {
		e, err := b.fieldAt(record, i, f)
		if err != nil {
			return nil, err
		}
		out = append(out, target{name: f.Name, expr: b.withFieldDomain(e, f)})
	}
	b.names.addFields(x, out)
	return out, nil
}

// selectField binds (record).name.
func (b *binder) selectField(record *plan.Expr, name string) (*plan.Expr, error) {
	if system.FieldsOf(record.Type) != nil {
		return b.recordField(record, name)
	}
	if !isRecord(record) {
		return nil, sqlstate.New(sqlstate.WrongObjectType, "column notation .%s applied to type %s, which is not a composite type", name, typeText(record.Type)).At(record.At)
	}
	fields, _ := record.Type.Fields()
	named := func(f value.Field) bool { return f.Name == name }
	switch i := slices.IndexFunc(fields, named); {
	case i >= 0 && slices.ContainsFunc(fields[i+1:], named):
		return nil, sqlstate.New(sqlstate.AmbiguousColumn, "column reference %q is ambiguous", name).At(record.At)
	case i >= 0:
		e, err := b.fieldAt(record, i, fields[i])
		if err != nil {
			return nil, err
		}
		b.collation = plan.MergeCollations(b.collation, plan.Implicit(e.Type.Collation)) // for the subscripts that may follow
		return b.withFieldDomain(e, fields[i]), nil
	case record.Type.Anonymous():
		return nil, sqlstate.New(sqlstate.UndefinedColumn, "could not identify column %q in record data type", name).At(record.At)
	}
	return nil, sqlstate.New(sqlstate.UndefinedColumn, "column %q not found in data type %s", name, typeText(record.Type)).At(record.At)
}

// withFieldDomain returns e, the value of a field, with the field's domain.
func (b *binder) withFieldDomain(e *plan.Expr, f value.Field) *plan.Expr {
	if d := b.schema.Types[f.Domain]; d != nil {
		return retyped(e, plan.Collated(domainType(d, isArray(e)), e.Type.Collation))
	}
	return e
}

// fieldAt returns field i of a record, which its type describes as f.
func (b *binder) fieldAt(record *plan.Expr, i int, f value.Field) (e *plan.Expr, err error) {
	stored := f.Type.Base()
	if stored.Kind == value.Text && stored.Fixed || stored.Kind == value.Null { // in a record, a char(n) has its trailing blanks
		stored = value.Type{Kind: value.Text}
	}
	if isRowConstructor(record) {
		e = b.unknownAsText(record.Args[i])
	} else if err = b.countCopies(record, 1); err == nil {
		e, err = b.callTyped(function.FieldOf, []*plan.Expr{record, plan.IntegerConstant(i), plan.IntegerConstant(int(stored.Kind))}, stored, record.At)
	}
	if err == nil && f.Type.Kind == value.Text && f.Type.Fixed {
		e = plan.Convert(e, f.Type.Base())
	}
	if err == nil && f.Type.Collation != plan.DefaultCollation && !b.formerTypes {
		e = retyped(e, plan.Collated(e.Type, f.Type.Collation))
	}
	return e, err
}

// allFields returns the fields of a record whose type has them.
func (b *binder) allFields(record *plan.Expr) (parts []*plan.Expr, err error) {
	fields, _ := record.Type.Fields()
	parts = make([]*plan.Expr, len(fields))
	for i, f := range fields {
		if parts[i], err = b.fieldAt(record, i, f); err != nil {
			return nil, err
		}
	}
	return parts, nil
}

// bindIndirection binds an expression with the fields and subscripts that follow it, as in (x).list[1].name.
func (b *binder) bindIndirection(s *scope, x *pgquery.A_Indirection) (e *plan.Expr, err error) {
	path := x.Indirection
	if e, err = b.columnOfWholeRow(s, x); e != nil {
		path = path[1:]
	} else if err == nil {
		if e, err = b.wholeExpr(s, x.Arg); err == nil {
			e = retyped(e, plan.Collated(e.Type, plan.DefaultCollation))
		}
	}
	for err == nil && len(path) > 0 {
		n := leadingSubscripts(path)
		switch {
		case n > 0:
			domain := b.elementDomain(e.Type)
			if e, err = b.bindSubscripts(s, withDomain(e, 0), &pgquery.A_Indirection{Arg: x.Arg, Indirection: path[:n]}); err == nil {
				e = withDomain(e, domain)
			}
		case path[0].GetAStar() != nil:
			err = sqlstate.New(sqlstate.FeatureNotSupported, `row expansion via "*" is not supported here`).At(e.At)
		default:
			b.noteField(e.Type, path[0])
			e, err = b.selectField(withDomain(e, 0), path[0].GetString_().GetSval())
		}
		path = path[max(n, 1):]
	}
	return e, err
}

// leadingSubscripts returns the number of subscripts before the first field of a path.
func leadingSubscripts(path []*pgquery.Node) (n int) {
	for n < len(path) && path[n].GetAIndices() != nil {
		n++
	}
	return n
}

// recordNullTest binds IS NULL of a record, which is true if all its fields are null. With null false it binds IS NOT NULL, which
// is true if none is.
//
// So a record with some null fields passes neither test, as the SQL standard requires.
func (b *binder) recordNullTest(record *plan.Expr, null bool, at int) (*plan.Expr, error) {
	if !isRowConstructor(record) || len(record.Args) == 0 {
		return b.callFunction(function.FieldsAreNull, []*plan.Expr{record, {Op: plan.Constant, Type: plan.Boolean, Value: value.NewBool(null)}}, at)
	}
	return plan.Conjunction(plan.MapExprs(record.Args, func(a *plan.Expr) *plan.Expr {
		e := &plan.Expr{Op: plan.IsNull, Type: plan.Boolean, Args: []*plan.Expr{b.unknownAsText(a)}, At: at}
		if !null {
			return plan.Negation(e)
		}
		return e
	})), nil
}

// lastName returns the last name of a path that may also have subscripts and a star, empty if there is none.
func lastName(path []*pgquery.Node) string {
	for _, n := range slices.Backward(path) {
		if name := n.GetString_(); name != nil {
			return name.Sval
		}
	}
	return ""
}
