package hlc

import "context"

// Take is Allocate.
//
// Deprecated: Use Allocate.
func (o *Oracle) Take(ctx context.Context, count int) (Timestamp, error) {
	return o.Allocate(ctx, count)
}

// Trip is RoundTrip.
//
// Deprecated: Use RoundTrip.
type Trip = RoundTrip
