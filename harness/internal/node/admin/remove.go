package admin

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/node/serve"
)

// RemoveCommand returns the command phantom remove.
func RemoveCommand() *cli.Command {
	return &cli.Command{
		Name: "remove", Usage: "NODE [ADDRESS] [flags]", Run: runRemove,
		Summary: "remove a node from a cluster permanently",
		Help: `Remove moves all replicas off a node, without downtime, and then removes the node from
the cluster: its process exits with status 0, and its directory cannot be used again. The
remaining nodes must be enough for all replicas. A dead node can be removed too.

NODE is the node's number, as shown on the status page. ADDRESS is the --http address of
another node. Run the command on that node's machine. A node with --users needs the
password of a superuser: set PGUSER and PGPASSWORD.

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
		_, err = requestRemovalStep(ctx, rest[1], loginAt(rest[1]), node, true)
	} else {
		progress := cli.StartProgress(c, fmt.Sprintf("removing node %d,", node))
		err = RemoveNode(ctx, rest[1], loginAt(rest[1]), node, progress.SetText)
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

// RemoveNode asks one node to remove another, and waits until it is removed.
func RemoveNode(ctx context.Context, address string, login *url.Userinfo, node uint64, onProgress func(string)) error {
	for {
		left, err := requestRemovalStep(ctx, address, login, node, false)
		if err != nil || left == 0 {
			return err
		}
		onProgress(fmt.Sprintf("removing node %d: %s left to move,", node, textfmt.Plural(left, "replica")))
		select {
		case <-time.After(200 * time.Millisecond):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// requestRemovalStep asks a node for the next step of a removal, or to cancel it.
func requestRemovalStep(ctx context.Context, address string, login *url.Userinfo, node uint64, cancel bool) (left int, err error) {
	var r serve.Removal
	err = callNode(ctx, http.MethodPost, address, fmt.Sprintf("/remove?node=%d&cancel=%t", node, cancel), login, &r)
	return r.Left, err
}
