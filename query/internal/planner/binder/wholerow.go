package binder

import (
	"cmp"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// findSource returns the source with a name in the innermost scope that has one, or nil.
func (s *scope) findSource(name string) *source {
	for ; s != nil; s = s.outer {
		if i := slices.IndexFunc(s.sources, func(from *source) bool { return from.isNamed(name) }); i >= 0 {
			return s.sources[i]
		}
	}
	return nil
}

// noteWholeRow records that r refers to the whole row of a source. It returns an error within a table's definition, whose stored SQL
// would not follow a change of the table's name or columns.
func (b *binder) noteWholeRow(s *scope, r *pgquery.ColumnRef, src *source) error {
	if src != nil && slices.Contains(storedPlaces, s.place) {
		return b.unsupported(r, "a whole row in a constraint, an index or a generated column")
	}
	b.names.addWholeRow(r, src)
	return nil
}

// wholeRow binds a whole-row reference, t or t.*, as a record of the source's columns. That of a table or a view has its row
// type. It is null in the rows that an outer join adds.
func (b *binder) wholeRow(s *scope, r *pgquery.ColumnRef, name string) (*plan.Expr, error) {
	src, at := s.findSource(name), b.positionOf(r.Location)
	if err := b.noteWholeRow(s, r, src); err != nil {
		return nil, err
	}
	b.names.end() // the reference is not stored as its columns
	columns, err := b.expandStar(s, name, at)
	if err != nil {
		return nil, err
	}
	if src.single {
		return columns[0].expr, nil
	}
	if err := checkDefinitionSize(len(columns), func(i int) value.Type { return columns[i].expr.Type }); err != nil {
		return nil, err
	}
	parts := make([]*plan.Expr, len(columns))
	for i, c := range columns {
		parts[i] = c.expr
	}
	row := b.anonymousRecord(parts, func(i int) string { return columns[i].name }, at)
	fields, _ := row.Type.Fields()
	named := src.declaredType()
	if declared, ok := named.Fields(); ok && slices.EqualFunc(fields, declared, func(a, b value.Field) bool { return a.Type.Kind == b.Type.Kind }) {
		row.Type = named // not if a view has a regclass, which a record holds as text
	}
	if src.outerJoin == nil {
		return row, nil
	}
	marker, err := b.presenceMarker(s, src, at)
	if err != nil {
		return nil, err
	}
	missing := &plan.Expr{Op: plan.IsNull, Type: plan.Boolean, Args: []*plan.Expr{marker}, At: at}
	return &plan.Expr{Op: plan.Case, Type: row.Type, Args: []*plan.Expr{missing, {Op: plan.Constant, Type: row.Type}, row}, At: at}, nil
}

// declaredType returns the composite type of a source's rows, or the zero type if they have none.
func (s *source) declaredType() value.Type {
	if t := cmp.Or(s.definition, s.table); t != nil {
		return system.RowType(t)
	}
	if s.returns != nil {
		return *s.returns
	}
	return value.Type{}
}

// mapConstructor applies fn to the constructor of a ROW expression or of a whole-row reference, and keeps the test for a
// missing row around it. It returns nil for other expressions.
func mapConstructor(e *plan.Expr, fn func(row *plan.Expr) (*plan.Expr, error)) (*plan.Expr, error) {
	if isRowConstructor(e) {
		return fn(e)
	}
	if e.Op != plan.Case || len(e.Args) != 3 || !plan.IsNullConstant(e.Args[1]) || !isRowConstructor(e.Args[2]) {
		return nil, nil
	}
	row, err := fn(e.Args[2])
	if err != nil {
		return nil, err
	}
	return &plan.Expr{Op: plan.Case, Type: row.Type, Args: []*plan.Expr{e.Args[0], {Op: plan.Constant, Type: row.Type}, row}, At: e.At}, nil
}

// partsOfRow returns the expressions from which a whole-row reference is built, none for other expressions. A query that groups by the row
// groups by them too, because JSON of the row and IS NULL refer to them directly.
func partsOfRow(e *plan.Expr) (parts []*plan.Expr) {
	row, _ := mapConstructor(e, func(row *plan.Expr) (*plan.Expr, error) {
		parts = slices.DeleteFunc(slices.Clone(row.Args), func(a *plan.Expr) bool { return isUntyped(a) || plan.IsVolatile(a) })
		return row, nil
	})
	if row != nil && row.Op == plan.Case {
		parts = append(parts, row.Args[0])
	}
	return parts
}

// columnOfWholeRow binds (t).c as t.c, which needs privileges on that column only. It returns nil if x does not begin so.
func (b *binder) columnOfWholeRow(s *scope, x *pgquery.A_Indirection) (*plan.Expr, error) {
	ref := x.Arg.GetColumnRef()
	if len(ref.GetFields()) != 1 || len(x.Indirection) == 0 || x.Indirection[0].GetString_() == nil {
		return nil, nil
	}
	name := ref.Fields[0].GetString_().GetSval()
	for level := s; level != nil; level = level.outer {
		if hasColumn(level.sources, name) {
			return nil, nil
		}
	}
	src := s.findSource(name)
	if src == nil || src.single {
		return nil, nil
	}
	if err := b.noteWholeRow(s, ref, src); err != nil {
		return nil, err
	}
	b.names.begin(ref)
	defer b.names.end()
	return b.resolveColumn(s, name, x.Indirection[0].GetString_().Sval, b.positionOf(ref.Location))
}

// A nullableSide is the input of an outer join whose columns are null in the rows that the join adds.
type nullableSide struct {
	input *plan.Rel
	// inner are the sources in the input whose marker comes from another join.
	inner []*source
	// above are the projections between the join and its query.
	above []*plan.Project
	// marker is a column that is null in just those rows, 0 until a whole-row reference needs it.
	marker plan.ID
}

// noteNullable records that an outer join adds null rows for the sources of one of its inputs. The innermost such join counts: the
// others make its marker null too.
func noteNullable(input *plan.Rel, sources []*source) {
	side := &nullableSide{input: input}
	for _, src := range sources {
		if src.outerJoin == nil {
			src.outerJoin = side
		} else {
			side.inner = append(side.inner, src)
		}
	}
}

// noteNullableSides calls noteNullable for the sides of an outer join. kind is the join's kind as it is written, and left and right
// are the sources in that order.
func noteNullableSides(join *plan.Join, kind pgquery.JoinType, left, right []*source) {
	switch kind {
	case pgquery.JoinType_JOIN_FULL:
		noteNullable(&join.Left, left)
		noteNullable(&join.Right, right)
	case pgquery.JoinType_JOIN_LEFT:
		noteNullable(&join.Right, right)
	case pgquery.JoinType_JOIN_RIGHT:
		noteNullable(&join.Right, left)
	}
}

// noteProjection records a projection above the outer joins of some sources, which must pass their markers on.
func noteProjection(p *plan.Project, sources []*source) {
	for _, src := range sources {
		if side := src.outerJoin; side != nil && !slices.Contains(side.above, p) {
			side.above = append(side.above, p)
			if side.marker != 0 && !slices.Contains(p.Outputs(), side.marker) {
				p.Columns = append(p.Columns, plan.Computed{ID: side.marker, Expr: plan.ColumnRef(side.marker, plan.Boolean)})
			}
		}
	}
}

// presenceMarker returns a column that is null if an outer join has added the source's row: one that is never null, or else a constant that it
// adds to the join's input, and to the source as a hidden column.
//
// The row's own columns cannot tell: a stored row can consist of nulls, and its whole-row value is then a record of nulls
// and not null.
func (b *binder) presenceMarker(s *scope, src *source, at int) (*plan.Expr, error) {
	if c := src.neverNullColumn(); c != nil {
		return plan.ColumnRef(c.id, c.typ), nil
	}
	side := src.outerJoin
	for ; s != nil && side.marker == 0; s = s.outer {
		switch { // in RETURNING the operators between the join and the clause are complete
		case s.place == "RETURNING" && src.table != nil:
			return src.identity()[0], nil
		case s.place == "RETURNING":
			return nil, sqlstate.New(sqlstate.FeatureNotSupported, "a whole row of an outer join is not supported in RETURNING").At(at)
		}
	}
	if side.marker == 0 {
		side.marker = b.newID()
		p := &plan.Project{Input: *side.input}
		for _, id := range p.Input.Outputs() {
			p.Columns = append(p.Columns, plan.Computed{ID: id, Expr: plan.ColumnRef(id, plan.ColumnType(p.Input, id))})
		}
		p.Columns = append(p.Columns, plan.Computed{ID: side.marker, Expr: &plan.Expr{Op: plan.Constant, Type: plan.Boolean, Value: value.NewBool(true)}})
		*side.input = p
		noteProjection(p, side.inner)
		for _, above := range side.above {
			above.Columns = append(above.Columns, plan.Computed{ID: side.marker, Expr: plan.ColumnRef(side.marker, plan.Boolean)})
		}
	}
	if !slices.ContainsFunc(src.columns, func(c namedColumn) bool { return c.id == side.marker }) {
		src.columns = append(slices.Clip(src.columns), namedColumn{name: "*", id: side.marker, typ: plan.Boolean, hidden: true})
	}
	return plan.ColumnRef(side.marker, plan.Boolean), nil
}
