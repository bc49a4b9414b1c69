package cluster

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/transport"
)

// An error reaches another node as its text and its kind. The kind is the caller's next step: repeat the request
// (consensus.ErrRejected), find out whether it took effect (consensus.ErrUnknown), or give up. The reason does not travel:
// consensus.ErrClosed or context.Canceled would tell the caller that its own node or request has ended.

// kindForRemote returns the kind of a handler's error for a caller on another node: consensus.ErrRejected,
// consensus.ErrUnknown or nil. ctx is the handler's. If the handler was interrupted and does not say how far it got, the
// outcome is unknown.
func (n *Node) kindForRemote(ctx context.Context, err error) error {
	switch {
	case errors.Is(err, consensus.ErrUnknown):
		return consensus.ErrUnknown
	case errors.Is(err, consensus.ErrRejected):
		return consensus.ErrRejected
	case errors.Is(err, consensus.ErrClosed), ctx.Err() != nil, n.ctx.Err() != nil:
		return consensus.ErrUnknown
	}
	return nil
}

// handleNodeService registers the handler of a node service. The transport only carries the text of an error, so the text
// begins with the kind.
func (n *Node) handleNodeService(service string, h NodeHandler) {
	n.handle(nodeService+service, func(ctx context.Context, from consensus.NodeID, req []byte) ([]byte, error) {
		b, err := h(ctx, from, req)
		if err == nil {
			return b, nil
		}
		if kind := n.kindForRemote(ctx, err); kind != nil {
			err = fmt.Errorf("%w: %w", kind, err)
		}
		return nil, err
	})
}

// restoreNodeError makes the error of a node service on another node wrap its kind again.
func (n *Node) restoreNodeError(err error) error {
	var remote *transport.RemoteError
	if !errors.As(err, &remote) {
		return err
	}
	for _, kind := range []error{consensus.ErrUnknown, consensus.ErrRejected} {
		if strings.HasPrefix(remote.Message, kind.Error()+": ") {
			return withKind(err, kind)
		}
	}
	return n.restoreFailure(err)
}

// restoreFailure makes the error of a handler on another node wrap those of Options.Errors that it wrapped there.
func (n *Node) restoreFailure(err error) error {
	text := err.Error()
	for _, known := range n.o.Errors {
		if strings.Contains(text, known.Error()) {
			err = withKind(err, known)
		}
	}
	return err
}

// withKind returns an error with the text of err that also wraps kind.
func withKind(err, kind error) error { return fmt.Errorf("%w%.0w", err, kind) }

// retryError returns why a request is not repeated any more: ctx has ended, or this node has stopped. last is the error
// of the last attempt, and may be nil.
func (n *Node) retryError(ctx context.Context, last error) error {
	if ctx.Err() != nil {
		return errors.Join(context.Cause(ctx), last)
	}
	if last != nil {
		last = errors.New(last.Error()) // it may wrap the cancellation of the node's work, which is not the caller's
	}
	return errors.Join(fmt.Errorf("this node is %w", consensus.ErrClosed), last)
}
