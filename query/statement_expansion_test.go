package query_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// Each partition is aggregated where its rows are.
func TestPartitionsAreAggregatedInFragments(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		s, _ := partitionsAndExclusions(t)
		r, err := s.Run(t.Context(), "explain select id % 2, count(*) from p group by 1")
		require.NoError(t, err)
		plan := strings.Join(rows(r), "\n")
		require.Len(t, regexp.MustCompile(`gather.*\n.*in part`).FindAllString(plan, -1), 2, plan)
	})
}
