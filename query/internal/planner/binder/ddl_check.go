package binder

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/schema/inheritance"
)

// addCheck binds and names a CHECK constraint, adds it to a table as not yet validated, and returns its ID. It also
// updates the table's Dependencies. An equal check that the table only inherits becomes its own instead.
func (b *ddlBinder) addCheck(t *catalog.Table, c *pgquery.Constraint) (uint16, error) {
	at := b.positionOf(c.Location)
	inner := b.exprBinder()
	s := inner.rowScope(t)
	e, err := inner.checkCondition(s, c.RawExpr)
	if err != nil {
		return 0, err
	}
	text, err := inner.storedSQL(c.RawExpr)
	if err == nil {
		text, err = rewriteReferences(text, func(name string) string { return name })
	}
	if err != nil {
		return 0, err
	}
	// PostgreSQL's generated name is table_column_check if the condition has exactly one column, and otherwise
	// table_check.
	words := []string{t.Name}
	if used := columnsOf(s.sources[0], e); len(used) == 1 {
		words = append(words, t.Columns[used[0]].Name)
	}
	if own := inheritance.Check(t, c.Conname); own != nil && own.Inherited && !t.IsPartition() && b.sameCheck(t, own, &catalog.Check{Condition: text}) {
		own.Inherited = false
		return own.ID, nil
	}
	name, err := b.constraintName(t, c.Conname, words, "check", at)
	if err != nil {
		return 0, err
	}
	t.Checks = append(t.Checks, catalog.Check{ID: t.AddConstraint(), Name: name, Condition: text, Unvalidated: true, NoInherit: c.IsNoInherit})
	t.Dependencies = b.schema.DependenciesOf(t)
	return t.LastIndex, nil
}

// dropChecksOf drops the CHECK constraints that refer to a dropped column.
func (a *Alteration) dropChecksOf(column int) error {
	t := a.Table
	var kept []catalog.Check
	for _, c := range t.Checks {
		columns, err := CheckColumns(t, c)
		if err != nil {
			return err
		}
		if !slices.Contains(columns, column) {
			kept = append(kept, c)
		} else {
			a.passDown(releaseCheck(c.Name))
		}
	}
	t.Checks = kept
	return nil
}

// renaming returns a function that replaces one name.
func renaming(from, to string) func(name string) string {
	return func(name string) string {
		if name == from {
			return to
		}
		return name
	}
}

// renameInChecks replaces the name of a column in the CHECK constraints of a table.
func renameInChecks(t *catalog.Table, from, to string) error {
	for i := range t.Checks {
		text, err := rewriteReferences(t.Checks[i].Condition, renaming(from, to))
		if err != nil {
			return err
		}
		t.Checks[i].Condition = text
	}
	return nil
}
