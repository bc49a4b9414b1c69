package query_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/query/internal/executor/exec"
	"github.com/phantomdb/phantomdb/query/internal/sqltest"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
)

var errEnded = errors.New("the join ended before it was canceled")

// BenchmarkCancel asks how soon a canceled statement ends: a join that would have 10 billion rows, and is running in all
// shards. The time is from the cancellation of its context until the call has returned and all fragments have stopped. All
// of its memory must be released by then.
//
//	go test -run='^$' -bench=Cancel -count=10 ./query
func BenchmarkCancel(b *testing.B) {
	const rows, keys = 10_000, 100
	for _, shards := range harness.Points([]int{4}, []int{1, 4, 20}) {
		b.Run(harness.Name("shards", shards), func(b *testing.B) {
			harness.Begin(b)
			memory := exec.NewMemory(1 << 30)
			var busy sync.RWMutex // read-locked by each fragment
			w := boot(b, 4, shards, func(o *txn.Options) { o.Programs = sqltest.ProgramsOf(memory) },
				around(func(work func() ([]byte, error)) ([]byte, error) {
					busy.RLock()
					defer busy.RUnlock()
					return work()
				}))
			w.load(b, []string{"create table entry (k int, i int, primary key (k, i)) shard by hash (k)"}, func(yield func(string, []string) bool) {
				for i := 0; i < rows && yield("entry", []string{strconv.Itoa(i % keys), strconv.Itoa(i)}); i++ {
				}
			})
			e := w.Engines[0]
			harness.Events(b, harness.Spec{}, func(int) (harness.Event, error) {
				ctx, cancel := context.WithCancel(b.Context())
				defer cancel()
				ended := make(chan error, 1)
				go func() {
					_, err := e.Session().Run(ctx, "select count(*) from entry a join entry b using (k) join entry c using (k) join entry d using (k)")
					ended <- err
				}()
				for memory.Used() == 0 {
					select {
					case err := <-ended:
						return harness.Event{}, cmp.Or(err, errEnded)
					case <-time.After(time.Millisecond):
					}
				}
				began := time.Now()
				cancel()
				err := <-ended
				busy.Lock() // when all fragments have returned
				took := time.Since(began)
				busy.Unlock()
				if sqlstate.Of(err) != sqlstate.QueryCanceled {
					return harness.Event{}, cmp.Or(err, errEnded)
				}
				if kept := memory.Used() + e.Memory().Used(); kept != 0 {
					return harness.Event{}, fmt.Errorf("%d bytes are kept", kept)
				}
				return harness.Event{Took: took}, nil
			})
		})
	}
}
