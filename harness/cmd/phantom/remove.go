package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness/internal/cli"
)

func removeCommand() *cli.Command {
	return &cli.Command{
		Name: "remove", Usage: "NODE [ADDRESS] [flags]", Run: runRemove,
		Summary: "remove a node from a cluster permanently",
		Help: `Remove moves all replicas off a node, without downtime, and then removes the node from
the cluster: its process exits with status 0, and its folder cannot be used again. The
remaining nodes must be enough for all replicas. A dead node can be removed too.

NODE is the node's number, as shown on the status page. ADDRESS is the --http address of
another node. Run the command on that node's machine.

Examples:

  {program} remove 4                    # asks 127.0.0.1:7480
  {program} remove 4 127.0.0.1:7481
  {program} remove 4 --cancel           # keep the node; it gets replicas again

An interrupt does not stop the removal. Run the same command to wait for its end.

Exit status: 0 if the node was removed, or kept with --cancel; 1 if the cluster refused;
2 for invalid arguments; 130 after an interrupt.
`,
	}
}

// runRemove runs phantom remove: it removes a node and waits for that, or cancels a removal. It returns the exit status.
func runRemove(ctx context.Context, c *cli.Console, self *cli.Command, args []string) int {
	fs := flag.NewFlagSet("remove", flag.ContinueOnError)
	cancel := fs.Bool("cancel", false, "cancel the removal of a node")
	rest, err := self.Parse(c, fs, args)
	if err != nil {
		return cli.StatusOf(err)
	}
	if len(rest) == 1 {
		rest = append(rest, "127.0.0.1:7480")
	}
	var node uint64
	if len(rest) == 2 {
		node, _ = strconv.ParseUint(rest[0], 10, 64) // 0 is no node
	}
	if node == 0 {
		err = errors.New("expected the number of a node, and optionally the --http address of another node: phantom remove 4 127.0.0.1:7480")
	} else {
		err = checkAdminAddress(rest[1])
	}
	if err != nil {
		cli.Complain(c, "remove", err)
		return cli.StatusBadInput
	}
	if *cancel {
		_, err = requestRemovalStep(ctx, rest[1], node, true)
	} else {
		progress := cli.StartProgress(c, fmt.Sprintf("removing node %d,", node))
		err = removeNode(ctx, rest[1], node, progress.SetText)
		progress.Close()
	}
	switch {
	case ctx.Err() != nil:
		cli.Complain(c, "remove", errors.New("interrupted: the removal continues in the cluster; run the same command to wait for it, or --cancel to keep the node"))
		return cli.StatusInterrupted
	case err != nil:
		cli.Complain(c, "remove", err)
		return cli.StatusMiss
	case *cancel:
		fmt.Fprintf(c.Out, "removal of node %d canceled\n", node)
	default:
		fmt.Fprintf(c.Out, "node %d removed\n", node)
	}
	return cli.StatusOK
}

// removeNode asks one node to remove another, and waits until it is removed.
func removeNode(ctx context.Context, address string, node uint64, onProgress func(string)) error {
	for {
		left, err := requestRemovalStep(ctx, address, node, false)
		if err != nil || left == 0 {
			return err
		}
		onProgress(fmt.Sprintf("removing node %d: %s left to move,", node, plural(left, "replica", "replicas")))
		select {
		case <-time.After(200 * time.Millisecond):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// A removal is the reply to a removal request: the number of replicas that are on the node or moving to it.
type removal struct {
	Left int `json:"left"`
}

// requestRemovalStep asks a node for the next step of a removal, or to cancel it.
func requestRemovalStep(ctx context.Context, address string, node uint64, cancel bool) (left int, err error) {
	var r removal
	err = callNode(ctx, http.MethodPost, address, fmt.Sprintf("/remove?node=%d&cancel=%t", node, cancel), &r)
	return r.Left, err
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
	ctx, cancel := context.WithTimeout(r.Context(), adminTimeout)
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
	_ = json.NewEncoder(w).Encode(removal{left}) // an error means that the reader has gone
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
