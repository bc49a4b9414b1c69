package binder

import (
	"fmt"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// A record has either a named composite type, from CREATE TYPE or a table, or the anonymous type record. Both carry the
// names and types of their fields in value.Type.Definition, because the values do not. PostgreSQL's records describe
// themselves, so it accepts some expressions whose fields differ from row to row. Those are reported as unsupported here.

// recordTypeNamed returns the type record, or the row type of a table or a view, which it adds to the statement's tables. It reports
// false if the name is neither.
func (b *resolver) recordTypeNamed(n *pgquery.TypeName) (value.Type, bool) {
	if len(n.Typmods) > 0 || n.Setof || n.PctType {
		return value.Type{}, false
	}
	namespace, name := parse.QualifiedName(n.Names)
	if name == "record" && (namespace == "" || namespace == system.Catalog) {
		return value.AnyRecord, true
	}
	t, err := b.relation(&pgquery.RangeVar{Schemaname: namespace, Relname: name, Location: n.Location})
	if err != nil {
		return value.Type{}, false
	}
	b.namesRowType = true
	if b.names != nil { // a view depends on the table and on its columns
		b.names.rowTypes[n.Names[0]] = t
		for i := range t.Columns {
			b.requirePrivilege(t, 0, i)
		}
	}
	return system.RowType(t), true
}

// convertRecord converts a record to the record type t. Only a ROW expression or the whole row of a subquery converts to a composite
// type: field by field, with convertField.
func (b *binder) convertRecord(e *plan.Expr, t value.Type, convertField func(*plan.Expr, value.Type) (*plan.Expr, error)) (*plan.Expr, error) {
	if t.Anonymous() || e.Type == t {
		return e, nil
	}
	errCannotCast := sqlstate.New(sqlstate.CannotCoerce, "cannot cast type %s to %s", typeText(e.Type), typeText(t)).At(e.At)
	if e.Type.OID == t.OID { // two versions of a table's row type
		return plan.Convert(e, t), nil
	}
	if !e.Type.Anonymous() {
		return nil, errCannotCast
	}
	fields, _ := t.Fields()
	converted, err := mapConstructor(e, func(row *plan.Expr) (_ *plan.Expr, err error) {
		switch {
		case len(row.Args) < len(fields):
			return nil, errCannotCast.With("Input has too few columns.", "")
		case len(row.Args) > len(fields):
			return nil, errCannotCast.With("Input has too many columns.", "")
		}
		rowFields, _ := row.Type.Fields()
		parts := slices.Clone(row.Args)
		for i, f := range fields {
			from := parts[i]
			b.rowParams = slices.DeleteFunc(b.rowParams, func(p *plan.Expr) bool { return p == from })
			if !isUntyped(from) {
				if from, err = b.fieldAt(row, i, rowFields[i]); err != nil {
					return nil, err
				}
			}
			parts[i], err = convertField(from, f.Type.Base())
			if code := sqlstate.Of(err); code == sqlstate.CannotCoerce || code == sqlstate.DatatypeMismatch {
				return nil, errCannotCast.With(fmt.Sprintf("Cannot cast type %s to %s in column %d.", typeText(from.Type), typeText(f.Type), i+1), "")
			}
			if d := b.schema.Types[f.Domain]; d != nil && err == nil {
				parts[i], err = b.checkDomain(parts[i], d)
			}
			if err != nil {
				return nil, err
			}
		}
		return b.recordOf(parts, t, row.At), nil
	})
	if converted == nil && err == nil {
		err = errCannotCast
	}
	return converted, err
}

// castRecord binds a cast to a record type, or to an array of one, of an expression that has a type.
func (b *binder) castRecord(e *plan.Expr, t value.Type, at int) (*plan.Expr, error) {
	switch {
	case isRecord(e) && t.Kind == value.Record:
		return b.convertRecord(e, t, func(e *plan.Expr, t value.Type) (*plan.Expr, error) { return b.castTo(e, t, at) })
	case e.Kind() == t.Kind && e.Type.Element == t.Element && (t.Anonymous() || e.Type.OID == t.OID):
		return e, nil
	case e.Kind() == value.Text || (t.Kind == value.Array && plan.IsString(e.Type.ElementType())):
		return b.checkFieldDomains(plan.Convert(e, t))
	}
	return nil, sqlstate.New(sqlstate.CannotCoerce, "cannot cast type %s to %s", typeText(e.Type), typeText(t)).At(at)
}

// assignField converts an expression to the type of a field by an assignment cast.
func (b *binder) assignField(e *plan.Expr, t value.Type) (*plan.Expr, error) {
	return b.assign(e, &catalog.Column{Type: t})
}

// recordLiteral gives the literal of a record its type. Dates and timestamps depend on the session, so with such fields the text is kept
// under a cast.
func (b *binder) recordLiteral(e *plan.Expr, t value.Type) (*plan.Expr, error) {
	v, err := value.Parse(e.Value.Text(), t)
	if err != nil && !(sqlstate.Of(err) == sqlstate.DatetimeOutOfRange && t.Contains(value.Kind.Day)) { // another order may fit
		return nil, atPosition(err, e.At)
	}
	if plan.HasClock(t) {
		return b.checkFieldDomains(&plan.Expr{Op: plan.Cast, Type: t, Args: []*plan.Expr{plan.TextConstant(e.Value.Text())}, At: e.At})
	}
	return b.checkFieldDomains(&plan.Expr{Op: plan.Constant, Type: t, Value: v, At: e.At})
}

// hasConstrainedField reports whether a record type has a field, at any depth, of a domain with constraints.
func (b *binder) hasConstrainedField(t value.Type) bool {
	return t.HasField(func(f value.Field) bool {
		d := b.schema.Types[f.Domain]
		return d != nil && (d.Domain.NotNull || d.Domain.Base.Domain != 0 || len(d.Domain.Checks) > 0)
	})
}

// checkFieldDomains wraps a record that was read from text or from JSON in the checks of its fields' domains.
func (b *binder) checkFieldDomains(e *plan.Expr) (*plan.Expr, error) {
	if !e.Type.OfRecords() || !b.hasConstrainedField(e.Type) {
		return e, nil
	}
	if isArray(e) {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "input of an array of %s, which has a field of a domain, is not supported", typeText(e.Type.ElementType())).At(e.At)
	}
	id := b.newID()
	record := plan.ColumnRef(id, e.Type)
	fields, _ := e.Type.Fields()
	parts, err := b.allFields(record)
	for i := 0; err == nil && i < len(parts); i++ {
		parts[i], err = b.checkFieldDomains(parts[i])
		if d := b.schema.Types[fields[i].Domain]; d != nil && err == nil {
			parts[i], err = b.checkDomain(parts[i], d)
		}
	}
	if err != nil {
		return nil, err
	}
	checked := b.recordOf(parts, e.Type, e.At)
	unlessNull := &plan.Expr{Op: plan.Case, Type: e.Type, Args: []*plan.Expr{{Op: plan.IsNull, Type: plan.Boolean, Args: []*plan.Expr{record}}, record, checked}, At: e.At}
	return &plan.Expr{Op: plan.Let, Type: e.Type, ID: id, Args: []*plan.Expr{e, unlessNull}, At: e.At}, nil
}

// commonRecordType returns the type of a result that is one of several records, or arrays of records. commonKind has found that they
// have one name or none.
func commonRecordType(list []*plan.Expr) (t value.Type) {
	for _, e := range list {
		t = mergeTypes(t, e.Type)
	}
	return t
}

// mergeTypes returns a type that describes the values of two others without a conversion. For anonymous records with different
// fields that is value.AnyRecord. For other types that differ it has the kind Null.
func mergeTypes(a, b value.Type) value.Type {
	switch {
	case a == b || b.Kind == value.Null:
		return a
	case a.Kind == value.Null:
		return b
	case a.Kind != b.Kind || a.Element != b.Element || differentEnums(a, b) || a.Fixed || b.Fixed: // the length of a char(n) is part of its value
		return value.Type{}
	case !a.Anonymous():
		return a.Bare()
	}
	x, known := a.Fields()
	y, alsoKnown := b.Fields()
	known = known && alsoKnown && len(x) == len(y)
	for i := 0; known && i < len(x); i++ {
		if x[i].Name != y[i].Name {
			x[i].Name = "" // each value has its own in PostgreSQL
		}
		p, q := x[i].Type.Base(), y[i].Type.Base()
		t := mergeTypes(p, q)
		known, x[i].Type = t.Kind != value.Null || p == q, plan.Collated(t, max(x[i].Type.Collation, y[i].Type.Collation))
	}
	if !known {
		a.Definition = value.AnyRecord.Definition
		return a
	}
	return a.WithFields(x)
}

// recordOperands returns the operands of a comparison of records, or of arrays of records. Their types need not have the same name, but their
// fields must have the same types.
func (b *binder) recordOperands(x, y *plan.Expr, operator string, at int) (_, _ *plan.Expr, err error) {
	typed := func(e, other *plan.Expr) *plan.Expr {
		if t := other.Type; isUntyped(e) && err == nil {
			if isRecord(other) { // the operators take any record, so a literal needs a cast
				t = value.AnyRecord
			}
			e, err = b.setType(e, t)
		}
		return e
	}
	x, y = typed(x, y), typed(y, x)
	switch {
	case err != nil:
		return nil, nil, err
	case x.Kind() != y.Kind() || x.Type.Element != y.Type.Element || isArray(x) && x.Type.OID != y.Type.OID:
		return nil, nil, errNoOperator(operator, x, y, at)
	case plan.IsNullConstant(x) || plan.IsNullConstant(y):
		return x, y, nil
	}
	if hasChar := func(f value.Field) bool { return f.Type.Fixed }; x.Type != y.Type && (x.Type.HasField(hasChar) || y.Type.HasField(hasChar)) {
		x, y = withCharFields(x), withCharFields(y)
	}
	return x, y, atPosition(checkSimilar(x.Type, y.Type), at)
}

// checkComparableFields returns an error if an expression has records that cannot be sorted or grouped.
func checkComparableFields(e *plan.Expr) error {
	if !e.Type.OfRecords() || plan.IsNullConstant(e) {
		return nil
	}
	return atPosition(checkSimilar(e.Type, e.Type), e.At)
}

// checkSimilar returns an error unless the values of two record types can be compared with each other.
func checkSimilar(a, b value.Type) error {
	x, known := a.Fields()
	y, alsoKnown := b.Fields()
	if !known || !alsoKnown {
		return sqlstate.New(sqlstate.FeatureNotSupported, "a comparison of records whose fields differ from row to row is not supported")
	}
	for i := range min(len(x), len(y)) {
		switch p, q := x[i].Type, y[i].Type; {
		case p.Kind == value.Null || q.Kind == value.Null:
		case p.Kind != q.Kind || p.Element != q.Element || p.Kind != value.Record && differentEnums(p, q):
			return sqlstate.New(sqlstate.DatatypeMismatch, "cannot compare dissimilar column types %s and %s at record column %d", typeText(p), typeText(q), i+1)
		case p.OfRecords():
			if err := checkSimilar(p, q); err != nil {
				return err
			}
		case isUnordered(p):
			return sqlstate.New(sqlstate.UndefinedFunction, "could not identify a comparison function for type %s", typeText(p))
		}
	}
	if len(x) != len(y) {
		return sqlstate.New(sqlstate.DatatypeMismatch, "cannot compare record types with different numbers of columns")
	}
	return nil
}

// checkStorable returns an error if a table cannot have a column of a record type. The catalog tracks neither a column's dependency
// on another table, nor the domains within its values.
func checkStorable(column string, t value.Type) error {
	switch {
	case t.Anonymous():
		return errPseudoType(column, t)
	case system.IsRowType(t):
		return sqlstate.New(sqlstate.FeatureNotSupported, "a column of the row type of table %s is not supported", typeText(t)).
			With("", "Create a composite type with CREATE TYPE ... AS.")
	case t.HasField(func(f value.Field) bool { return f.Domain != "" }):
		return sqlstate.New(sqlstate.FeatureNotSupported, "a column of type %s, which has a field of a domain, is not supported", typeText(t))
	}
	return nil
}

func errPseudoType(column string, t value.Type) error {
	return sqlstate.New(sqlstate.InvalidTableDefinition, "column %q has pseudo-type %s", column, typeText(t))
}

// localeArguments returns the last arguments of a function for which function.TakesLocale holds. InDateOrder and InTimeZone replace them.
func localeArguments() []*plan.Expr {
	return []*plan.Expr{plan.TextConstant(""), plan.IntegerConstant(int(value.MonthDayYear)), plan.TextConstant("")}
}

// recordCall returns a call of a function for which function.TakesLocale holds, with a result of type t.
func recordCall(name string, t value.Type, at int, args ...*plan.Expr) *plan.Expr {
	f := function.Scalars(name)[0]
	if plan.HasClock(t) {
		f, args = function.Scalars(name)[1], append(args, plan.TransactionStart())
	}
	return &plan.Expr{Op: plan.Call, Type: t, Func: f, Args: append(args, localeArguments()...), At: at}
}
