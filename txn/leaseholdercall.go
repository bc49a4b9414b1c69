package txn

import (
	"context"

	"github.com/phantomdb/phantomdb/txn/internal/protocol"
)

// A LeaseholderFunc answers Client.CallLeaseholder. request is valid during the call. If it returns an error of newest, the call is
// repeated at the next leaseholder.
//
// newest is a linearizable read of the call's key, which depends on no timestamp and writes nothing to the log. Its value is nil if the key
// has none, or if a transaction is committing a write of it.
type LeaseholderFunc = func(ctx context.Context, request []byte, newest func() ([]byte, error)) (answer []byte, err error)

// OnLeaseholderCall makes fn answer the calls for the keys whose lease this node holds. It replaces an earlier function.
func (c *Client) OnLeaseholderCall(fn LeaseholderFunc) { c.p.OnLeaseholderCall(fn) }

// CallLeaseholder has the leaseholder of a key answer a request. The answer is empty if that node has no LeaseholderFunc. After a lost
// answer it sends the request again, so repeating it must do no harm. It needs format 7.
func (c *Client) CallLeaseholder(ctx context.Context, key string, request []byte) ([]byte, error) {
	return c.callRead(ctx, protocol.ServiceLeaseholderCall, protocol.Point(key), request)
}
