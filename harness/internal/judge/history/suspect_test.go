package history

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSlowdownOfTheLastRunsIsSuspect(t *testing.T) {
	r := random()
	for _, c := range []struct {
		unit   string
		levels []int
		want   []string
	}{
		{"ns/op", []int{37, 100, 3, 300}, []string{"suspect +200 36..37"}},
		{"ns/op", []int{20, 100, 2, 130}, []string{"suspect +30 19..20"}},
		{"score", []int{20, 100, 2, 40}, []string{"changed -60 19..20"}},
		{"ops/s", []int{20, 100, 2, 40}, []string{"suspect -60 19..20"}},
		{"ns/op", []int{7, 100, 4, 200}, []string{"suspect +100 6..7"}},                                                                            // too few runs for a test
		{"ns/op", []int{10, 100, 1, 300, 10, 100, 3, 200}, []string{"suspect +100 20..21"}},                                                        // despite a spike
		{"ns/op", []int{10, 100, 1, 300, 10, 100, 2, 200}, []string{}},                                                                             // two more spikes
		{"ns/op", []int{14, 200, 14, 100, 2, 150}, []string{"suspect +50 27..28", "improved -50 13..14"}},                                          // against the current level
		{"ns/op", []int{20, 100, 3, 300, 1, 100}, []string{}},                                                                                      // cleared
		{"ns/op", []int{20, 100, 4, 200}, []string{"regressed +100 19..20"}},                                                                       // confirmed
		{"ns/op", []int{24, 100, 1, 300, 1, 100, 1, 300, 1, 100, 1, 300, 2, 100, 1, 300, 1, 100, 1, 300, 1, 100}, []string{"suspect +200 23..24"}}, // every second run
		{"ns/op", []int{24, 100, 1, 300, 1, 100, 1, 300, 1, 100, 1, 300, 2, 100, 1, 300, 1, 100, 1, 300, 4, 100}, []string{}},                      // and no longer
	} {
		require.Equal(t, c.want, describeChanges(history(levels(r, c.levels...), c.unit)), "%s %v", c.unit, c.levels)
	}

	slow, steady := levels(r, 20, 100, 3, 200), levels(r, 23, 100)
	require.Equal(t, []string{"machine +100 19..20"}, describeChanges(measured(history(slow, "ns/op"), levels(r, 20, 100, 3, 250), steady)))

	runs := history(levels(random(), 14, 100, 8, 150, 3, 300), "ns/op")
	accepted := Annotation{Time: day(20), Verdict: StateAccepted, Reason: "r", Changes: Analyse(runs[:20], nil, Choice{}).Changes}
	require.Equal(t, []string{"suspect +100 21..22", "accepted +50 13..14"}, describeChanges(runs, accepted), "soon after an annotation")
}
