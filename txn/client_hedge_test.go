package txn

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestHedgeDelayIsBounded(t *testing.T) {
	require.Equal(t, minHedgeDelay, hedgeDelay(time.Microsecond))
	require.Equal(t, hedgeFactor*minHedgeDelay, hedgeDelay(minHedgeDelay))
	require.Equal(t, maxHedgeDelay, hedgeDelay(maxHedgeDelay/2))
}
