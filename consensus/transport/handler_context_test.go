package transport

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
)

// A handler's context ends with the caller's context, with either node and with the call, both with
// a derived context waiting for it and without.
func TestHandlerContext(t *testing.T) {
	for name, end := range map[string]func(t *handlerContext, caller, from, to context.CancelFunc){
		"caller": func(_ *handlerContext, caller, _, _ context.CancelFunc) { caller() },
		"from":   func(_ *handlerContext, _, from, _ context.CancelFunc) { from() },
		"to":     func(_ *handlerContext, _, _, to context.CancelFunc) { to() },
		"call":   func(t *handlerContext, _, _, _ context.CancelFunc) { t.cancel() },
	} {
		for _, waits := range []bool{false, true} {
			t.Run(name, func(t *testing.T) {
				ctx, caller := context.WithCancel(t.Context())
				a, from := context.WithCancel(context.Background())
				b, to := context.WithCancel(context.Background())
				c := &handlerContext{Context: ctx, nodes: [2]context.Context{a, b}}
				below, cancel := context.WithCancel(context.Background())
				defer cancel()
				if waits {
					below, cancel = context.WithCancel(c)
					defer cancel()
				}
				require.NoError(t, c.Err())
				end(c, caller, from, to)
				if waits {
					<-below.Done()
					require.ErrorIs(t, below.Err(), context.Canceled)
				}
				<-c.Done()
				require.ErrorIs(t, c.Err(), context.Canceled)
				c.cancel()
				caller()
				from()
				to()
			})
		}
	}
}
