package tune

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/explain/diagnosis"
)

// The schema is empty, so each column may be long.
func TestHarmlessIndexesComeFirst(t *testing.T) {
	table := diagnosis.TableName{SQL: "t"}
	on := func(indexes ...diagnosis.Index) candidate {
		for i := range indexes {
			indexes[i].Table = table
		}
		return candidate{Fix: diagnosis.Fix{Table: table, Indexes: indexes}}
	}
	list := []candidate{
		on(diagnosis.Index{Keys: []string{"url", "(state IS NULL)", "title"}, Equalities: 2}),
		on(diagnosis.Index{Keys: []string{"(a / b)"}, Equalities: 1}),
		on(diagnosis.Index{Keys: []string{"mail"}, Equalities: 1}, diagnosis.Index{Keys: []string{"(phone IS NULL)"}, Equalities: 1}),
	}
	var titles []string
	for _, c := range preferHarmless(&diagnosis.Schema{}, list) {
		titles = append(titles, c.String())
	}
	require.Equal(t, []string{
		"index on t USING hash (url)", "index on t ((state IS NULL))", "index on t USING hash (mail) and index on t ((phone IS NULL))",
		fmt.Sprint(list[0].Fix), fmt.Sprint(list[1].Fix), fmt.Sprint(list[2].Fix),
	}, titles)
}
