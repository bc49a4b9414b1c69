package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/harness/internal/cli"
)

func upgradeCommand() *cli.Command {
	return &cli.Command{
		Name: "upgrade", Usage: "[ADDRESS] [flags]", Run: runUpgrade,
		Summary: "show the state of an upgrade, and finish it",
		Help: `Upgrade shows which storage formats the nodes of a cluster support. It asks a node at
its --http address. Upgrade the nodes one by one, without downtime. Until the format is
raised, each node can be downgraded to its previous version. --raise raises the format:
this enables new features, and older versions can no longer run. docs/upgrade.md
describes all steps.

Examples:

  {program} upgrade                     # 127.0.0.1:7480
  {program} upgrade 127.0.0.1:7481 --raise

Run --raise on the machine of the node at ADDRESS.

Exit status: 0 if the cluster has the latest format; 1 if the format can be raised, or
cannot be raised yet; 2 if the node does not answer.
`,
	}
}

// adminTimeout is the timeout of an HTTP request that upgrades the cluster or removes a node.
const adminTimeout = 15 * time.Second

func runUpgrade(ctx context.Context, c *cli.Console, self *cli.Command, args []string) int {
	fs := flag.NewFlagSet("upgrade", flag.ContinueOnError)
	raise := fs.Bool("raise", false, "raise the format if all nodes support it; this cannot be undone")
	rest, err := self.Parse(c, fs, args)
	if err != nil {
		return cli.StatusOf(err)
	}
	address := append(rest, "127.0.0.1:7480")[0]
	if err := checkAddress("http", address); err != nil || len(rest) > 1 {
		cli.Complain(c, "upgrade", fmt.Errorf("%q: expected one address, that of a node's --http", rest))
		return cli.StatusBadInput
	}
	u, err := requestUpgrade(ctx, http.MethodGet, address)
	if err == nil && *raise && !u.Done() {
		if u, err = requestUpgrade(ctx, http.MethodPost, address); err != nil {
			cli.Complain(c, "upgrade", err)
			return cli.StatusMiss
		}
	}
	if err != nil {
		cli.Complain(c, "upgrade", err)
		return cli.StatusBadInput
	}
	printUpgrade(c.Out, u)
	if !u.Done() {
		return cli.StatusMiss
	}
	return cli.StatusOK
}

// requestUpgrade requests the state of the upgrade from a node. With POST it raises the format.
func requestUpgrade(ctx context.Context, method, address string) (*cluster.Upgrade, error) {
	u := new(cluster.Upgrade)
	if err := callNode(ctx, method, address, "/upgrade", u); err != nil {
		return nil, err
	}
	return u, nil
}

// callNode sends a request to the --http address of a node, and decodes the JSON reply into answer.
func callNode(ctx context.Context, method, address, path string, answer any) error {
	ctx, cancel := context.WithTimeout(ctx, adminTimeout)
	defer cancel()
	q, err := http.NewRequestWithContext(ctx, method, "http://"+address+path, nil)
	if err != nil {
		return err
	}
	a, err := http.DefaultClient.Do(q)
	if err != nil {
		return err
	}
	defer func() { _ = a.Body.Close() }() // it was read
	text, err := io.ReadAll(io.LimitReader(a.Body, 4<<20))
	switch {
	case err != nil:
	case a.StatusCode == http.StatusNotFound:
		err = errors.New("the node runs a version without this command: upgrade it first, or ask another node")
	case a.StatusCode != http.StatusOK:
		err = errors.New(strings.TrimSpace(string(text)))
	default:
		err = json.Unmarshal(text, answer)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", address, err)
	}
	return nil
}

// printUpgrade prints the state of an upgrade and the next step.
func printUpgrade(w io.Writer, u *cluster.Upgrade) {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "NODE\tADDRESS\tCONDITION\tKNOWS FORMATS\tMISSING")
	for _, n := range u.Nodes {
		fmt.Fprintf(t, "%d\t%s\t%s\t%d to %d\t%s\n", n.ID, n.Address, n.Condition, n.Formats.Min, n.Formats.Max, n.Missing)
	}
	_ = t.Flush() // an error means that the reader has gone
	fmt.Fprintf(w, "\nThe database has format %d. ", u.Format)
	if u.Done() {
		fmt.Fprintln(w, "That is the latest.")
		return
	}
	fmt.Fprintln(w, remainingSteps(u))
}

// remainingSteps describes what remains to be done for an upgrade. It is empty if nothing remains.
func remainingSteps(u *cluster.Upgrade) string {
	switch n := len(u.Missing()); {
	case u.Done():
		return ""
	case n > 0:
		return fmt.Sprintf("The upgrade to format %d is unfinished: %s.", u.Latest, strings.Join(u.Missing(), "; "))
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

// serveRaise raises the cluster format to the latest that this version supports.
func (n *server) serveRaise(w http.ResponseWriter, r *http.Request) {
	if !n.ready.Load() {
		http.Error(w, "the node is starting or stopping", http.StatusServiceUnavailable)
		return
	}
	at := n.node.Cluster()
	ctx, cancel := context.WithTimeout(r.Context(), adminTimeout)
	defer cancel()
	if err := at.Raise(ctx, meta.Format); err != nil {
		http.Error(w, err.Error(), http.StatusConflict)
		return
	}
	if _, err := at.Await(ctx, func(s *meta.State) bool { return s.Format >= meta.Format }); err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	n.serveUpgrade(w, r)
}
