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
	for _, c := range from.Columns {
		if c.Hidden {
			continue
		}
		next := catalog.Column{Name: c.Name, Type: c.Type, NotNull: c.NotNull, Domain: c.Domain, ASCIICase: c.ASCIICase}
		switch {
		case c.Identity != "" && copies(likeIdentity):
			next.Identity = c.Identity
		case c.Identity == "" && copies(likeDefaults):
			next.Default = c.Default
		}
		if copies(likeGenerated) {
			next.Generated = c.Generated
		}
		if copies(likeComments) {
			next.Comment = c.Comment
		}
		err := declareColumn(t, c.Name, func(*catalog.Column) (err error) {
			if t.Column(c.Name) >= 0 {
				return sqlstate.New(sqlstate.DuplicateColumn, "column %q specified more than once", c.Name)
			}
			if next.Identity != "" {
				err = b.addColumnSequence(t, len(t.Columns), &next, nil)
			}
			t.Columns = append(t.Columns, next)
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return func() error {
		if copies(likeIndexes) {
			if err := b.copyIndexes(t, from); err != nil {
				return err
			}
		}
		if copies(likeConstraints) {
			for _, c := range slices.Clone(from.Checks) {
				c.ID, c.Inherited = t.AddConstraint(), false
				t.Checks = append(t.Checks, c)
			}
		}
		t.Dependencies = b.schema.DependenciesOf(t)
		return nil
	}, nil
}

// copyIndexes gives t the primary key and the finished indexes of from.
func (b *ddlBinder) copyIndexes(t, from *catalog.Table) (err error) {
	if from.HasPrimaryKey() {
		if t.Key != nil {
			return sqlstate.New(sqlstate.InvalidTableDefinition, "multiple primary keys for table %q are not allowed", t.Name)
		}
		t.Key = t.ColumnsOf(from, from.Key)
	}
	for _, x := range from.Indexes {
		if err == nil && !x.Filling {
			err = b.copyIndex(t, from, x)
		}
	}
	return err
}

// copyIndex gives t an index of from, under a new name.
func (b *ddlBinder) copyIndex(t, from *catalog.Table, x catalog.Index) (err error) {
	x.Name, x.Parent, x.HasTokens = "", 0, x.Inverted()
	x.Columns, x.Reads = t.ColumnsOf(from, x.Columns), t.ColumnsOf(from, x.Reads)
	if x.Form != nil {
		x.Form = new(*x.Form)
		x.Form.Include = t.ColumnsOf(from, x.Form.Include)
	}
	x.Name, err = b.indexName(t, x, 0)
	t.AddIndex(x)
	return err
}
