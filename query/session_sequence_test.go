package query_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/virtualtime"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
)

// No number of a sequence is given out twice, by however many sessions on however many nodes, also while it is set to
// later numbers. A number that setval has returned for is not followed by an earlier one.
func TestSequenceNumbersAreUnique(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := boot(t, 3, 1)
		play(t, w.Engines[0].Session(), []step{{"create sequence q cache 100", nil}, {"create sequence strict", nil}})
		const each = 60
		var mu sync.Mutex
		seen := map[string][]int{}
		least := 0 // by setval
		var work sync.WaitGroup
		for i := range 6 {
			work.Go(func() {
				s := w.Engines[i%3].Session()
				random := rand.New(rand.NewPCG(1, uint64(i)))
				for j := range each {
					name := []string{"q", "strict"}[j%2]
					if i == 0 && j%20 == 0 {
						to := 10_000 * (j + 1)
						_, err := s.Run(t.Context(), fmt.Sprintf("select setval('q', %d)", to))
						if !assert.NoError(t, err) {
							return
						}
						mu.Lock()
						least = to
						mu.Unlock()
						continue
					}
					mu.Lock()
					low := least
					mu.Unlock()
					r, err := s.Run(t.Context(), fmt.Sprintf("select nextval('%s') from generate_series(1, %d)", name, 1+random.IntN(5)))
					if !assert.NoError(t, err) {
						return
					}
					mu.Lock()
					for _, text := range rows(r) {
						n, _ := strconv.Atoi(text)
						seen[name] = append(seen[name], n)
						assert.True(t, name == "strict" || n > low, "%d after setval(%d)", n, low)
					}
					mu.Unlock()
				}
			})
		}
		work.Wait()
		for name, list := range seen {
			slices.Sort(list)
			require.Len(t, slices.Compact(slices.Clone(list)), len(list), name)
		}
		last := seen["strict"][len(seen["strict"])-1]
		require.Len(t, seen["strict"], last, "gaps")
	})
}

// On one node, a sequence has no gaps, and ALTER SEQUENCE continues after the last number that was given out.
func TestSequenceOnOneNode(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := boot(t, 1, 1).Engines[0]
		s := e.Session()
		play(t, s, []step{{"create sequence q", nil}})
		for i := range 50 {
			play(t, s, []step{{"select nextval('q')", []string{strconv.Itoa(i + 1)}}, {"select last_value, is_called from q", []string{fmt.Sprintf("%d|t", i+1)}}})
		}
		play(t, s, []step{{"alter sequence q increment 10", nil}, {"select nextval('q')", []string{"60"}}})
		require.Less(t, e.NumberBlocks(10_000), 5_000, "of dropped sequences")
		play(t, s, []step{{"select nextval('q')", []string{"70"}}})
	})
}

// A statement can be canceled while another one of its node waits to reserve numbers of the same sequence.
func TestNextvalBehindAWaiterIsCanceled(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		w := bootWaiting(t, 1, 1)
		owner, first, second := w.Sessions(t)[0], w.Sessions(t)[0], w.Sessions(t)[0]
		play(t, owner, []step{{"create sequence q", nil}, {"begin", nil}, {"alter sequence q restart with 7", nil}})
		waiting := sqltest.Later(t, first, "select nextval('q')")
		sqltest.RequireWaits(t, waiting)
		play(t, second, []step{{"set statement_timeout = '20ms'", nil}, {"select nextval('q')", []string{"!57014"}}})
		play(t, owner, []step{{"commit", nil}})
		require.Equal(t, []string{"7"}, <-waiting)
	})
}
