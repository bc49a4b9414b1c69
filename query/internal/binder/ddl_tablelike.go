package binder

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// The bits of the grammar for what LIKE copies in addition to names, types and NOT NULL.
const (
	likeComments    = 1 << 0
	likeConstraints = 1 << 2
	likeDefaults    = 1 << 3
	likeGenerated   = 1 << 4
	likeIdentity    = 1 << 5
	likeIndexes     = 1 << 6
)

// createLike adds the columns of another table, for CREATE TABLE ... (LIKE ...). It returns a function that adds the keys,
// indexes and constraints, which come after all columns.
//
// As in PostgreSQL, foreign keys are never copied, and an identity column gets a new sequence. A copied serial default
// keeps using the original's sequence.
func (b *ddlBinder) createLike(t *catalog.Table, l *pgquery.TableLikeClause) (copyConstraints func() error, err error) {
	from, err := b.table(l.Relation)
	if err != nil {
		return nil, err
	}
	copies := func(part uint32) bool { return l.Options&part != 0 }
	positions := map[int]int{}
	for i, c := range from.Columns {
		if c.Hidden {
			continue
		}
		positions[i] = len(t.Columns)
		next := catalog.Column{Name: c.Name, Type: c.Type, NotNull: c.NotNull, Domain: c.Domain, ASCIICase: c.ASCIICase}
		switch {
		case c.Identity != "" && copies(likeIdentity):
			next.Identity = c.Identity
			if err := b.addColumnSequence(t, len(t.Columns), &next, nil); err != nil {
				return nil, err
			}
		case c.Identity == "" && copies(likeDefaults):
			next.Default = c.Default
		}
		if copies(likeGenerated) {
			next.Generated = c.Generated
		}
		if copies(likeComments) {
			next.Comment = c.Comment
		}
		t.Columns = append(t.Columns, next)
	}
	return func() error {
		if copies(likeIndexes) {
			if err := b.copyIndexes(t, from, positions); err != nil {
				return err
			}
		}
		if copies(likeConstraints) {
			for _, c := range slices.Clone(from.Checks) {
				c.ID = t.AddConstraint()
				t.Checks = append(t.Checks, c)
			}
		}
		t.Dependencies = b.schema.DependenciesOf(t)
		return nil
	}, nil
}

// copyIndexes gives t the primary key and the finished indexes of from. positions maps the columns of from to those of t.
func (b *ddlBinder) copyIndexes(t, from *catalog.Table, positions map[int]int) error {
	move := func(columns []int) []int {
		list := make([]int, len(columns))
		for i, c := range columns {
			if list[i] = positions[c]; c < 0 { // an expression of an index
				list[i] = c
			}
		}
		return list
	}
	if !from.Columns[from.Key[0]].Hidden {
		if t.Key != nil {
			return sqlstate.New(sqlstate.InvalidTableDefinition, "multiple primary keys for table %q are not allowed", t.Name)
		}
		t.Key = move(from.Key)
	}
	for _, x := range from.Indexes {
		if x.Filling {
			continue
		}
		label := "idx"
		if x.Constraint {
			label = "key"
		}
		next := catalog.Index{
			Columns: move(x.Columns), Unique: x.Unique, NullsNotDistinct: x.NullsNotDistinct, Constraint: x.Constraint, HasTokens: x.Inverted(),
			Expressions: x.Expressions, Condition: x.Condition, Reads: move(x.Reads), Form: remapIndexForm(x.Form, move),
		}
		var err error
		if next.Name, err = b.indexName(t, next, label, 0); err != nil {
			return err
		}
		t.AddIndex(next)
	}
	return nil
}
