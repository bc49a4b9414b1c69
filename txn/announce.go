package txn

import (
	"context"

	"github.com/phantomdb/phantomdb/txn/hlc"
)

// An AnnounceFunc is called with the subject and the timestamp of an announcement. The subject is
// empty for Announce. The function returns the highest timestamp at which transactions on this node
// may still rely on the state before the announcement, or 0 if none does.
type AnnounceFunc func(subject string, at hlc.Timestamp) (until hlc.Timestamp)

// OnAnnounce registers fn to run on this node for each announcement. Announce and AnnounceSubject, called on any node,
// return only after fn has returned.
func (c *Client) OnAnnounce(fn AnnounceFunc) {
	c.p.Monitor().OnAnnounce(fn)
}

// Announce makes all transactions that begin after it, on any node, read above at, and calls the functions of OnAnnounce
// on all nodes. It returns the highest of their results. It fails if a node does not answer, or if this node's list of
// nodes is out of date.
func (c *Client) Announce(ctx context.Context, at hlc.Timestamp) (until hlc.Timestamp, err error) {
	return c.AnnounceSubject(ctx, "", at)
}

// AnnounceSubject is Announce with a subject, which tells the functions what has changed.
func (c *Client) AnnounceSubject(ctx context.Context, subject string, at hlc.Timestamp) (until hlc.Timestamp, err error) {
	return c.p.Monitor().AnnounceSubject(ctx, subject, at)
}
