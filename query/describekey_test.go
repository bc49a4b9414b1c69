package query_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/value"
)

// The description of an index entry has the values of its columns. An entry of an inverted index has a token instead, and shows none.
func TestDescribeIndexEntry(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 1, 1)
		s := w.Engines[0].Session()
		for _, sql := range []string{
			"create extension btree_gist", "create extension btree_gin", "create extension pg_trgm",
			"create table t (k int primary key, n int, r int4range, m int4multirange, a int[], j jsonb, s text)",
		} {
			run(t, s, sql)
		}
		indexes := []struct{ name, sql, want string }{
			{"btree_range", "create index btree_range on t (n, r)", "(n, r)=(7, [1,5))"},
			{"btree_multirange", "create index btree_multirange on t (m)", "(m)=({[1,2),[4,9)})"},
			{"btree_array", "create index btree_array on t (a)", "(a)=({1,2})"},
			{"deferrable_unique", "alter table t add constraint deferrable_unique unique (n) deferrable", "(n)=(7)"},
			{"exclude_equal", "alter table t add constraint exclude_equal exclude (s with =)", "(s)=(word)"},
			{"exclude_range", "alter table t add constraint exclude_range exclude using gist (n with =, r with &&)", ""},
			{"gist_range", "create index gist_range on t using gist (n, r)", ""},
			{"gist_multirange", "create index gist_multirange on t using gist (n, m)", ""},
			{"gin_array", "create index gin_array on t using gin (n, a)", ""},
			{"gin_jsonb", "create index gin_jsonb on t using gin (j)", ""},
			{"gin_trigram", "create index gin_trigram on t using gin (n, s gin_trgm_ops)", ""},
		}
		for _, x := range indexes {
			run(t, s, x.sql)
		}
		table := w.Table(t, "t")
		schema, computed := &catalog.Schema{Tables: map[string]*catalog.Table{"t": table}}, table.Computed()
		values := make([]value.Value, len(computed.Columns))
		for i := range values {
			values[i] = value.NewBool(true) // in the hidden columns: the row has an entry
		}
		for i, text := range []string{"1", "7", "[1,5)", "{[1,2),[4,9)}", "{1,2}", `{"a": 1}`, "word"} {
			var err error
			values[i], err = value.Parse(text, table.Columns[i].Type)
			require.NoError(t, err)
		}
		require.Len(t, computed.Indexes, len(indexes))
		for i, c := range indexes {
			x := &computed.Indexes[i]
			var keys []string
			if x.Inverted() {
				for key := range computed.TokenEntries(x, values, nil) {
					keys = append(keys, key)
				}
			} else {
				keys = append(keys, computed.IndexEntry(x, values).Key)
			}
			require.NotEmpty(t, keys, c.name)
			for _, key := range keys {
				assert.NotPanics(t, func() {
					_, index, columns := schema.Describe(key)
					assert.Equal(t, [2]string{c.name, c.want}, [2]string{index, columns})
				}, c.name)
			}
		}
	})
}
