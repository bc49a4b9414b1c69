package ddl_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/binder"
	"github.com/phantomdb/phantomdb/query/internal/statement/ddl"
	"github.com/phantomdb/phantomdb/query/value"
)

func TestUnrelatedViewsAreNotBound(t *testing.T) {
	allocations := func(unrelated int) float64 {
		read := &catalog.Table{ID: 1, Name: "t", Columns: []catalog.Column{{Name: "k", Type: value.Type{Kind: value.Int4}}}, Key: []int{0}}
		tables := map[string]*catalog.Table{"t": read, "v": {ID: 2, Name: "v", View: &catalog.View{Query: "SELECT 1 FROM public.t"}}}
		for i := range unrelated {
			name := fmt.Sprint("other", i)
			tables[name] = &catalog.Table{Name: name, View: &catalog.View{Query: "SELECT 1 AS total"}}
		}
		return testing.AllocsPerRun(5, func() {
			require.Equal(t, []catalog.StoredSQL{binder.QueryOf(tables["v"])}, ddl.ReadersOf(&catalog.Schema{Tables: tables}, "t"))
		})
	}
	require.Less(t, allocations(1000), allocations(0)+100)
}
