package regression

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestOrderIsRandomAndFair(t *testing.T) {
	p := DefaultPlan()
	orders := map[string]int{}
	for benchmark := range 40 {
		text, first := "", 0
		for pair := range 12 {
			if p.HeadFirst(Screening, pair, benchmark) {
				text, first = text+"h", first+1
			} else {
				text += "b"
			}
			require.Equal(t, p.HeadFirst(Screening, pair, benchmark), p.HeadFirst(Screening, pair, benchmark))
		}
		require.Equal(t, 6, first, "%s", text)
		orders[text]++
	}
	require.Greater(t, len(orders), 10)
	require.Len(t, p.Order(Screening, 0, 10), 10)
	require.NotEqual(t, p.Order(Screening, 0, 10), p.Order(Screening, 1, 10))
	require.NotEqual(t, p.RunSeed(Screening, 0), p.RunSeed(Screening, 1))
}

func TestTimeDecidesThePairs(t *testing.T) {
	p, err := DefaultPlan().Within(15*time.Minute, 50*time.Second)
	require.NoError(t, err)
	require.Equal(t, 12, p.Screen)
	_, err = DefaultPlan().Within(5*time.Minute, 50*time.Second)
	require.ErrorContains(t, err, "a pair of every benchmark takes 50s, and 5m0s are left: expected 10m0s or more, or fewer benchmarks")
	require.False(t, p.MustStop(5, time.Second, time.Minute, time.Second), "so few have no verdict")
	require.False(t, p.MustStop(6, 2*time.Minute, time.Minute, time.Second))
	require.True(t, p.MustStop(6, time.Minute-1, time.Minute, time.Second))
	require.True(t, p.MustStop(6, time.Minute, time.Second, 5*time.Second), "time for 12 pairs is not enough for 12 and a cause")
	require.True(t, canConfirm(enoughConfirm, 8))

	for _, c := range []struct {
		left           time.Duration
		flagged        []int
		confirm, again int
	}{
		{10 * time.Minute, []int{1, 1}, 24, 2},
		{100 * time.Second, []int{1, 1}, 10, 2},
		{99 * time.Second, []int{1, 1}, 19, 1}, // 9 pairs are not sure of two rows
		{5 * time.Minute, []int{3, 3, 3, 3, 3, 3, 3, 3}, 15, 4},
		{45 * time.Second, []int{3, 3}, 9, 1}, // enough to find that it was chance
	} {
		p, err := DefaultPlan().ConfirmWithin(c.left, 5*time.Second, c.flagged)
		require.NoError(t, err)
		require.Equal(t, Plan{Seed: 1, Screen: 12, Confirm: c.confirm, Again: c.again}, p, "%v for %v", c.left, c.flagged)
	}
	_, err = DefaultPlan().ConfirmWithin(44*time.Second, 5*time.Second, []int{1})
	require.ErrorContains(t, err, "44s are left to confirm flagged results: expected 45s, for 9 pairs")
	p, err = Plan{Confirm: 9}.ConfirmWithin(time.Hour, 5*time.Second, []int{1, 1})
	require.NoError(t, err)
	require.Equal(t, 2, p.Again, "no more pairs were requested")
	p = DefaultPlan()
	require.NoError(t, p.Check())
	require.ErrorContains(t, Plan{Screen: 5, Confirm: 24}.Check(), "5 pairs of every benchmark: expected 6 to 200")
	require.ErrorContains(t, Plan{Screen: 6, Confirm: 3}.Check(), "3 pairs to confirm flagged results: expected 9 to 200")
}
