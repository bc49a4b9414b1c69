package ddl_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
	"github.com/phantomdb/phantomdb/txn"
)

// REINDEX computes the entries of an index again after the results of its expression or condition have changed.
func TestReindexComputesEntriesAgain(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := sqltest.Boot(t, 1, 1)
		s, ctx := w.Engines[0].Session(), t.Context()
		defer s.Close(ctx)
		// Another definition stands for other time zone rules, or a corrected function.
		changeRules := func(from, to string) {
			require.NoError(t, w.Clients[0].Run(ctx, txn.TxOptions{}, func(tx *txn.Tx) error {
				schema, err := catalog.Load(ctx, tx, nil)
				if err != nil {
					return err
				}
				c := schema.Table("t").Copy()
				x := &c.Indexes[0]
				x.Expressions = slices.Clone(x.Expressions)
				for i := range x.Expressions {
					x.Expressions[i].Text = strings.Replace(x.Expressions[i].Text, from, to, 1)
				}
				x.Condition = strings.Replace(x.Condition, from, to, 1)
				_, err = schema.Alter(tx, schema.Table("t"), c)
				return err
			}))
		}
		for _, index := range []string{"(floor(f))", "(f) where floor(f) = 2"} {
			play(t, s, []step{{"create table t (f float8)", nil}, {"create unique index x on t " + index, nil}, {"insert into t values (1.5)", nil}})
			changeRules("floor", "ceil")
			play(t, s, []step{{"reindex index x", nil}, {"insert into t values (1.5)", []string{"!23505"}}, {"drop table t", nil}})
		}
		for _, object := range []string{"index x", "table t", "schema public", "database"} {
			play(t, s, []step{
				{"create table t (id int primary key, at timestamptz)", nil},
				{"create unique index x on t ((at at time zone 'Asia/Tokyo'))", nil},
				{"comment on index x is 'local'", nil},
				{"insert into t values (1, '2024-01-01 00:00+00')", nil},
			})
			changeRules("Asia/Tokyo", "Asia/Manila")
			play(t, s, []step{
				{"reindex " + object, nil},
				{"insert into t values (2, '2024-01-01 00:00+00')", []string{"!23505"}},
				{"insert into t values (3, '2024-01-01 01:00+00')", nil}, // which has the key of the old entry
				{"select obj_description('x'::regclass, 'pg_class')", []string{"local"}},
				{"drop table t", nil},
			})
		}
	})
}
