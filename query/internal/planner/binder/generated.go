package binder

import (
	"fmt"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// The domains of a table's columns test the values that a statement assigns. PL/pgSQL tests what a trigger assigns. A new row is
// completed after its BEFORE triggers: its generated columns are computed.

const generatedPlace = "column generation expressions"

// A generation is a GENERATED ALWAYS AS clause. It is bound when the table has all its columns.
type generation struct {
	column int
	expr   *pgquery.Node
}

// bindGenerations binds the generation expressions in b.generations, stores their SQL in the new columns of t, and updates its
// Dependencies. It refuses an expression that reads another generated column.
func (b *ddlBinder) bindGenerations(t *catalog.Table) error {
	for _, g := range b.generations {
		t.Columns[g.column].Generated = "null" // so that the others cannot refer to it
	}
	for _, g := range b.generations {
		c, inner := &t.Columns[g.column], b.exprBinder()
		s := inner.rowScope(t)
		e, err := inner.generationExpr(s, g.expr, c)
		if err != nil {
			return err
		}
		if addsDaysInZone(e) {
			return errGenerationNotImmutable()
		}
		for _, i := range columnsOf(s.sources[0], e) {
			if t.Columns[i].Generated != "" {
				return sqlstate.New(sqlstate.InvalidObjectDefinition, "cannot use generated column %q in column generation expression", t.Columns[i].Name).
					With("A generated column cannot reference another generated column.", "")
			}
		}
		if err := b.setGenerated(t, c, g.expr); err != nil {
			return err
		}
	}
	b.generations, t.Dependencies = nil, b.schema.DependenciesOf(t)
	return nil
}

// setGenerated stores the generation expression of a column as PostgreSQL shows it.
func (b *ddlBinder) setGenerated(t *catalog.Table, c *catalog.Column, n *pgquery.Node) (err error) {
	inner := b.exprBinder()
	c.Generated, err = inner.indexText(t, inner.rowScope(t), n, func(s *scope, n *pgquery.Node) (*plan.Expr, error) { return inner.generationExpr(s, n, c) })
	return err
}

// generationExpr binds the generation expression of column c and converts it to c's type. It must be immutable.
func (b *binder) generationExpr(s *scope, n *pgquery.Node, c *catalog.Column) (*plan.Expr, error) {
	defer b.withoutParameters()()
	s.place = generatedPlace
	e, err := b.expr(s, n)
	switch {
	case err != nil:
		return nil, err
	case plan.ContainsSubquery(e):
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "cannot use subquery in column generation expression").At(e.At)
	case len(b.params) > 0 && len(b.facts) == 0:
		return nil, sqlstate.New(sqlstate.UndefinedParameter, "there is no parameter $%d", len(b.params)).At(e.At)
	}
	if e, err = b.assign(e, c); err == nil && (len(b.facts) > 0 || plan.VolatilityOf(e) != plan.ImmutableClass) {
		err = errGenerationNotImmutable()
	}
	return e, err
}

func errGenerationNotImmutable() error {
	return sqlstate.New(sqlstate.InvalidObjectDefinition, "generation expression is not immutable")
}

// generatedValue binds the expression of a generated column for a row of expressions. It also returns the columns that it reads.
func (b *binder) generatedValue(t *catalog.Table, column int, row []*plan.Expr) (*plan.Expr, []int, error) {
	n, err := parseExpr(t.Columns[column].Generated)
	if err != nil {
		return nil, nil, err
	}
	inner := &binder{resolver: resolver{schema: t.Scope(), stored: true}, lastID: b.lastID}
	s := inner.rowScope(t)
	e, err := inner.generationExpr(s, n, &t.Columns[column])
	if err != nil {
		return nil, nil, err
	}
	b.lastID, b.needs, b.procedures = inner.lastID, append(b.needs, inner.needs...), b.procedures || inner.procedures
	substitution := map[plan.ID]*plan.Expr{}
	for i, v := range row {
		substitution[s.sources[0].columns[i].id] = v
	}
	return plan.Substitute(withoutPositions(e), substitution), columnsOf(s.sources[0], e), nil
}

// completeRow returns a new row with its generated columns computed and the checks of domains applied. It skips columns
// that have not changed, and generated columns that read only those. The expressions of the row are copied, so they
// must not be volatile.
func (b *binder) completeRow(t *catalog.Table, row []*plan.Expr, changed func(column int) bool) ([]*plan.Expr, error) {
	out, err := b.generateColumns(t, row, changed)
	if err != nil {
		return nil, err
	}
	return out, b.checkAssigned(t, out, changed)
}

// generateColumns is completeRow for the generated columns.
func (b *binder) generateColumns(t *catalog.Table, row []*plan.Expr, changed func(column int) bool) ([]*plan.Expr, error) {
	out := slices.Clone(row)
	for i, c := range t.Columns {
		if c.Generated == "" {
			continue
		}
		needs := b.needs
		e, reads, err := b.generatedValue(t, i, row)
		if err == nil && !changed(i) && !slices.ContainsFunc(reads, changed) {
			b.needs = needs // its functions are not called
			continue
		}
		if d := b.schema.Types[c.Domain]; d != nil && err == nil {
			e, err = b.checkDomain(e, d)
		}
		if err != nil {
			return nil, err
		}
		out[i] = e
	}
	return out, nil
}

// checkAssigned is completeRow for the other columns, in place.
func (b *binder) checkAssigned(t *catalog.Table, row []*plan.Expr, changed func(column int) bool) (err error) {
	for i := 0; err == nil && i < len(t.Columns); i++ {
		if d := b.assignedDomain(&t.Columns[i]); d != nil && changed(i) {
			row[i], err = b.checkDomain(row[i], d)
		}
	}
	return err
}

// assignedDomain returns the domain of a column, nil if it has none or is generated.
func (b *binder) assignedDomain(c *catalog.Column) *catalog.Type {
	if c.Generated != "" {
		return nil
	}
	return b.schema.Types[c.Domain]
}

// computeNewRow returns a projection over rel that computes the changed columns of next once, and the row that refers to it. It keeps old,
// which is nil for an INSERT, and the columns of others, the statement's other tables.
func (b *binder) computeNewRow(t *catalog.Table, rel plan.Rel, old []namedColumn, next []*plan.Expr, others []*source) (*plan.Project, []*plan.Expr) {
	p, row := keepColumns(rel, old, others), slices.Clone(next)
	for i, e := range next {
		if isChanged(old, next, i) {
			row[i] = plan.ColumnRef(b.newID(), t.Columns[i].Type)
			p.Columns = append(p.Columns, plan.Computed{ID: row[i].ID, Expr: e})
		}
	}
	return p, row
}

func isChanged(old []namedColumn, next []*plan.Expr, column int) bool {
	return old == nil || next[column].Op != plan.Column || next[column].ID != old[column].id
}

// withDomainTests adds the domains' tests of next, the row that a change proposes, to its verdict. It is like computeNewRow.
func (b *binder) withDomainTests(c *Change, rel plan.Rel, old []namedColumn, next []*plan.Expr, others []*source) (plan.Rel, []*plan.Expr, error) {
	t := c.Table
	if next == nil || !slices.ContainsFunc(t.Columns, func(c catalog.Column) bool { return b.assignedDomain(&c) != nil }) {
		return rel, next, nil
	}
	p, row := b.computeNewRow(t, rel, old, next, others)
	tested := keepColumns(p, old, others)
	var tests []ruleTest
	for i, e := range row {
		if !isChanged(old, next, i) {
			continue
		}
		tested.Columns = append(tested.Columns, plan.Computed{ID: e.ID, Expr: plan.ColumnRef(e.ID, e.Type)})
		if d := b.assignedDomain(&t.Columns[i]); d != nil {
			more, err := b.domainTests(e, d)
			if err != nil {
				return nil, nil, err
			}
			tests = append(tests, more...)
		}
	}
	if len(tests) == 0 {
		return rel, next, nil
	}
	b.addTests(&c.verdict, tested, tests)
	return tested, row, nil
}

// withCompletedRow completes next, the new row of a change after its triggers. It is like computeNewRow.
func (b *binder) withCompletedRow(c *Change, rel plan.Rel, old []namedColumn, next []*plan.Expr, others []*source) (plan.Rel, []*plan.Expr, error) {
	t := c.Table
	if next == nil || !t.CompletesRows() {
		return rel, next, nil
	}
	changed := func(i int) bool { return isChanged(old, next, i) }
	p, row := b.computeNewRow(t, rel, old, next, others)
	row, err := b.generateColumns(t, row, changed)
	for i := 0; err == nil && i < len(row); i++ {
		row[i] = c.verdict.guard(row[i])
	}
	return p, row, err
}

// A RowCompletion completes the rows of a COPY. Places are the positions of the generated and domain columns, and List
// has their new values.
type RowCompletion struct {
	Places  []int
	List    []*plan.Expr
	Columns []plan.ID // of the table
	Types   []value.Type
}

// BindRowCompletion binds the generated columns of a table, and the checks of its domains.
func BindRowCompletion(t *catalog.Table) (*RowCompletion, error) {
	return BindCompletionParts(t, DomainChecks|GeneratedColumns)
}

// CompletionParts selects what a RowCompletion does.
type CompletionParts byte

// The parts. GeneratedColumns includes the checks of their domains.
const (
	DomainChecks CompletionParts = 1 << iota
	GeneratedColumns
)

// BindCompletionParts is BindRowCompletion for some parts.
func BindCompletionParts(t *catalog.Table, parts CompletionParts) (out *RowCompletion, err error) {
	b, out := &binder{resolver: resolver{schema: t.Scope(), stored: true}}, new(RowCompletion)
	var row []*plan.Expr
	for _, c := range t.Columns {
		row = append(row, plan.ColumnRef(b.newID(), c.Type))
		out.Columns, out.Types = append(out.Columns, b.lastID), append(out.Types, c.Type)
	}
	completed, all := slices.Clone(row), func(int) bool { return true }
	if parts&GeneratedColumns != 0 {
		completed, err = b.generateColumns(t, row, all)
	}
	if parts&DomainChecks != 0 && err == nil {
		err = b.checkAssigned(t, completed, all)
	}
	for i, e := range completed {
		if e != row[i] {
			out.Places, out.List = append(out.Places, i), append(out.List, e)
		}
	}
	return out, err
}

// generatedReaders returns the generated columns that read a column.
func generatedReaders(t *catalog.Table, column int) (list []int, err error) {
	for i, c := range t.Columns {
		if c.Generated == "" {
			continue
		}
		_, reads, err := new(binder).generatedValue(t, i, nil)
		if err != nil {
			return nil, err
		}
		if slices.Contains(reads, column) {
			list = append(list, i)
		}
	}
	return list, nil
}

// dropGeneratedReaders drops the generated columns that read a column which is about to be dropped. It refuses without CASCADE.
func (b *ddlBinder) dropGeneratedReaders(a *Alteration, column int, r *pgquery.RangeVar, cascade bool) error {
	t := a.Table
	list, err := generatedReaders(t, column)
	if len(list) > 0 && !cascade {
		what := fmt.Sprintf("column %s of table %s", t.Columns[column].Name, t.Name)
		return sqlstate.New(sqlstate.DependentObjects, "cannot drop %s because other objects depend on it", what).
			With(fmt.Sprintf("column %s of table %s depends on %s", t.Columns[list[0]].Name, t.Name, what), "Use DROP ... CASCADE to drop the dependent objects too.")
	}
	for i := 0; err == nil && i < len(list); i++ {
		err = b.dropColumn(a, list[i], r, cascade)
	}
	return err
}

// renameInGenerated replaces the name of a column in the generation expressions of a table.
func renameInGenerated(t *catalog.Table, from, to string) error {
	for i, c := range t.Columns {
		if c.Generated == "" {
			continue
		}
		n, err := renamedExpr(c.Generated, renaming(from, to))
		if err == nil {
			err = (&ddlBinder{resolver: resolver{schema: t.Scope(), stored: true}}).setGenerated(t, &t.Columns[i], n)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// errGenerated returns the error for assigning a column that is GENERATED ALWAYS. text is the message, with a %q for
// the column's name.
func errGenerated(text string, c *catalog.Column) *sqlstate.Error {
	what := "an identity column defined as GENERATED ALWAYS"
	if c.Generated != "" {
		what = "a generated column"
	}
	return sqlstate.New(sqlstate.GeneratedAlways, text, c.Name).With(fmt.Sprintf("Column %q is %s.", c.Name, what), "")
}

// errInsertGenerated returns the error for a value that an INSERT gives to a generated or identity column.
func errInsertGenerated(c *catalog.Column) error {
	err := errGenerated("cannot insert a non-DEFAULT value into column %q", c)
	if c.Generated == "" {
		err.Hint = "Use OVERRIDING SYSTEM VALUE to override."
	}
	return err
}
