package query_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/query"
)

// BenchmarkMixed asks how much slower sums over all accounts become while other clients transfer money:
// 1,000 accounts in 4 shards, and each transfer changes two of them. The line shows the readers, and
// writes/s the transfers committed meanwhile. Each sum is verified: the total never changes.
//
//	PHANTOM_MATRIX=full go test -run='^$' -bench=Mixed -count=10 ./query
func BenchmarkMixed(b *testing.B) {
	const accounts, each, want = 1_000, 100, "100000|1000"
	for _, readers := range harness.Points([]int{4}, []int{1, 4, 16}) {
		for _, writers := range harness.Points([]int{4}, []int{0, 4, 16}) {
			b.Run(harness.Name("readers", readers, "writers", writers), func(b *testing.B) {
				harness.Begin(b)
				w := boot(b, 4, 4)
				w.load(b, []string{"create table accounts (id int primary key, balance bigint not null)"}, func(yield func(string, []string) bool) {
					for i := 0; i < accounts && yield("accounts", []string{strconv.Itoa(i), strconv.Itoa(each)}); i++ {
					}
				})
				var work sync.WaitGroup
				var moved atomic.Int64
				ctx, cancel := context.WithCancel(b.Context())
				defer cancel()
				for i := range writers {
					s, rng := w.Engines[i%len(w.Engines)].Session(), rand.New(rand.NewPCG(harness.Seed(), uint64(i)))
					work.Go(func() { transfers(ctx, b, s, rng, accounts, &moved) })
				}
				var list []*query.Session
				for i := range readers {
					list = append(list, w.Engines[i%len(w.Engines)].Session())
				}
				var sums atomic.Int64
				var before int64
				var began time.Time
				start := func() {
					sums.Store(0)
					before, began = moved.Load(), time.Now()
				}
				harness.Run(b, harness.Spec{Clients: readers, Start: start}, func(c *harness.Client) error {
					r, err := list[c.ID].Run(c.Context, "select sum(balance), count(*) from accounts")
					if err != nil {
						return err
					}
					if got := rows(r)[0]; got != want {
						return fmt.Errorf("all accounts have %s, expected %s", got, want)
					}
					sums.Add(1)
					return nil
				})
				b.ReportMetric(float64(moved.Load()-before)/time.Since(began).Seconds(), "writes/s")
				b.ReportMetric(float64(sums.Load()), "verified-ops")
				cancel()
				work.Wait()
			})
		}
	}
}
