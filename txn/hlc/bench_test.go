package hlc_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// BenchmarkClock asks what it costs to get a timestamp, and to observe a past one.
//
//	go test -run='^$' -bench=Clock ./txn/hlc
func BenchmarkClock(b *testing.B) {
	c, err := hlc.NewClock(nil, 0)
	require.NoError(b, err)
	b.Run("op=now", func(b *testing.B) {
		harness.Micro(b, func() error { c.Now(); return nil })
	})
	b.Run("op=observe", func(b *testing.B) {
		past := c.Now()
		harness.Micro(b, func() error { return c.Observe(past) })
	})
}

// BenchmarkOracle asks what a timestamp costs that clients request in batches from an oracle in the
// same process, whose reservations cost nothing.
//
//	go test -run='^$' -bench=Oracle ./txn/hlc
func BenchmarkOracle(b *testing.B) {
	for _, clients := range harness.Axis("clients", 1, 64) {
		b.Run(harness.Name("clients", clients), func(b *testing.B) {
			o, err := hlc.NewOracle(hlc.OracleOptions{
				Reserve: func(context.Context, hlc.Timestamp) error { return nil },
				Lease:   func(context.Context) error { return nil },
			})
			require.NoError(b, err)
			c := hlc.NewOracleClient(o.Allocate)
			harness.Run(b, harness.Spec{Clients: clients}, func(cl *harness.Client) error {
				_, err := c.Timestamp(cl.Context)
				return err
			})
		})
	}
}
