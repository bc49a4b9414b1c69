package serve

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"
)

const (
	// catchUpTimeout bounds how long a started node waits for its replicas to catch up before it is ready. A shard
	// without a quorum must not delay it forever.
	catchUpTimeout = 5 * time.Minute
	// readyTimeout is the time limit of a readiness check. Probes usually time out after a second or two.
	readyTimeout = 900 * time.Millisecond
)

// readinessError returns the reason why clients should use other nodes, nil if the node is ready.
func (n *server) readinessError(ctx context.Context) error {
	if !n.ready.Load() {
		return errNotServing
	}
	if err := n.node.Participant().CheckClock(); err != nil {
		return err
	}
	if !n.caughtUp.Load() {
		return errors.New("the node's replicas are catching up with writes since its last run")
	}
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	return n.node.Ready(ctx)
}

// serveReady answers the HTTP readiness check: "ready", or status 503 with the reason from readinessError. With the parameter
// "cluster" it also fails unless the whole cluster is healthy, so that a script can wait for that before it stops another node.
func (n *server) serveReady(w http.ResponseWriter, r *http.Request) {
	if err := n.readinessError(r.Context()); err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	if r.URL.Query().Has("cluster") {
		if verdict := assess(n.poll.status(context.WithoutCancel(r.Context()), n.node.Cluster())); verdict.State != "kept" {
			http.Error(w, strings.TrimSpace(verdict.Sentence+" "+verdict.Detail), http.StatusServiceUnavailable)
			return
		}
	}
	fmt.Fprintln(w, "ready")
}

// catchUp waits up to catchUpTimeout for the node's replicas to catch up, and then lets the readiness check pass. A
// rolling update waits for that: otherwise it could stop all replicas with the latest writes.
func (n *server) catchUp(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	if err := n.node.Cluster().CatchUp(ctx); errors.Is(err, context.DeadlineExceeded) {
		n.logger.Warn("ready for clients, but some replicas have not caught up", "err", err, "after", catchUpTimeout)
	}
	n.caughtUp.Store(true)
}
