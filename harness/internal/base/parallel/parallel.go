package parallel

import (
	"errors"
	"sync"
)

// Do calls do for the numbers below n, and waits for all calls.
func Do(n int, do func(i int) error) error {
	errs := make([]error, n)
	var work sync.WaitGroup
	for i := range n {
		work.Go(func() { errs[i] = do(i) })
	}
	work.Wait()
	return errors.Join(errs...)
}
