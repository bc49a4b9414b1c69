package serve

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
)

// AdminTimeout is the timeout of an HTTP request that upgrades the cluster or removes a node.
const AdminTimeout = 15 * time.Second

// RemainingSteps describes what remains to be done for an upgrade. It is empty if nothing remains.
func RemainingSteps(u *cluster.Upgrade) string {
	switch n := len(u.Missing()); {
	case u.Done():
		return ""
	case n > 0:
		return fmt.Sprintf("The upgrade to format %d is incomplete: %s.", u.Latest, strings.Join(u.Missing(), "; "))
	}
	return fmt.Sprintf("All nodes support format %d: check that the cluster is healthy, then finish the upgrade with phantom upgrade --raise.", u.Latest)
}

// serveUpgrade serves the state of the upgrade as JSON.
func (n *server) serveUpgrade(w http.ResponseWriter, _ *http.Request) {
	if !n.ready.Load() {
		http.Error(w, "the node is starting or stopping", http.StatusServiceUnavailable)
		return
	}
	state, _ := n.node.Cluster().View()
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(cluster.UpgradeOf(state)) // an error means that the reader has gone
}

// serveRaise raises the cluster format to the latest that this version supports. It waits until this node sees the new format,
// and replies as serveUpgrade does.
func (n *server) serveRaise(w http.ResponseWriter, r *http.Request) {
	if !n.ready.Load() {
		http.Error(w, "the node is starting or stopping", http.StatusServiceUnavailable)
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), AdminTimeout)
	defer cancel()
	if err := n.node.Cluster().Raise(ctx, meta.Format); err != nil {
		http.Error(w, err.Error(), http.StatusConflict)
		return
	}
	if err := n.showChanges(ctx); err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	n.serveUpgrade(w, r)
}

// A Removal is the reply to a removal request: the number of replicas that are on the node or moving to it.
type Removal struct {
	Left int `json:"left"`
}

// serveRemove performs the next step of a removal: it decommissions the node, or removes it once it has no replicas.
func (n *server) serveRemove(w http.ResponseWriter, r *http.Request) {
	id, err := strconv.ParseUint(r.FormValue("node"), 10, 64)
	switch {
	case err != nil:
		http.Error(w, "expected the number of a node", http.StatusBadRequest)
		return
	case !n.ready.Load():
		http.Error(w, "the node is starting or stopping", http.StatusServiceUnavailable)
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), AdminTimeout)
	defer cancel()
	left, err := n.advanceRemoval(ctx, consensus.NodeID(id), r.FormValue("cancel") == "true")
	if err != nil {
		http.Error(w, err.Error(), http.StatusConflict)
		return
	}
	if left == 0 {
		if err := n.showChanges(ctx); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(Removal{left}) // an error means that the reader has gone
}

// advanceRemoval decommissions a node and returns how many replicas it still has. If there are none, it removes the
// node from the cluster. With cancel it recommissions the node instead.
func (n *server) advanceRemoval(ctx context.Context, id consensus.NodeID, cancel bool) (left int, err error) {
	at := n.node.Cluster()
	if cancel {
		return 0, at.Recommission(ctx, id)
	}
	if id == at.ID() {
		return 0, errors.New("a node cannot remove itself: use the --http address of another node")
	}
	s, err := at.Latest(ctx)
	if err != nil || s.Removed(id) {
		return 0, err
	}
	if err := at.Decommission(ctx, id); err != nil {
		return 0, err
	}
	for _, sh := range s.Shards() {
		if _, on := sh.On(id); on {
			left++
		}
	}
	if left > 0 {
		return left, nil
	}
	if err := at.Remove(ctx, id); errors.Is(err, meta.ErrHolds) { // a replica is still moving to it
		return 1, nil
	} else if err != nil {
		return 0, err
	}
	return 0, nil
}
