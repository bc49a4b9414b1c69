package admin

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"net/http"
	"strings"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/node/serve"
	"github.com/phantomdb/phantomdb/harness/internal/present/document"
)

// UpgradeCommand returns the command phantom upgrade.
func UpgradeCommand() *cli.Command {
	return &cli.Command{
		Name: "upgrade", Usage: "[ADDRESS] [flags]", Run: runUpgrade,
		Summary: "show the state of an upgrade, and finish it",
		Help: `Upgrade shows which storage formats the nodes of a cluster support. It asks a node at
its --http address. Upgrade the nodes one by one, without downtime. Until the format is
raised, each node can be downgraded to its previous version. --raise raises the format:
this enables new features, and older versions can no longer run. docs/operating/upgrade.md
describes all steps.

Examples:

  {program} upgrade                     # 127.0.0.1:7480
  {program} upgrade 127.0.0.1:7481 --raise

Run --raise on the machine of the node at ADDRESS. A node with --users needs the password
of a superuser for that: set PGUSER and PGPASSWORD.

Exit status: 0 if the cluster has the latest format; 1 if the format can be raised, or
cannot be raised yet; 2 if the node does not answer.
`,
	}
}

// runUpgrade asks a node for the state of the upgrade, raises the format with --raise, and prints the state. It returns the
// exit status.
func runUpgrade(ctx context.Context, c *cli.Console, self *cli.Command, args []string) int {
	fs := flag.NewFlagSet("upgrade", flag.ContinueOnError)
	raise := fs.Bool("raise", false, "raise the format if all nodes support it; this cannot be undone")
	rest, err := self.Parse(c, fs, args)
	if err != nil {
		return cli.StatusOf(err)
	}
	address := append(rest, "127.0.0.1:7480")[0]
	if err = checkAdminAddress(address); len(rest) > 1 {
		err = fmt.Errorf("too many arguments: expected %s", adminAddressHint)
	}
	if err != nil {
		cli.Complain(c, "upgrade", err)
		return cli.StatusBadInput
	}
	u, err := RequestUpgrade(ctx, http.MethodGet, address)
	if err == nil && *raise && !u.Done() {
		if u, err = RequestUpgrade(ctx, http.MethodPost, address); err != nil {
			cli.Complain(c, "upgrade", err)
			return cli.StatusMiss
		}
	}
	if err != nil {
		cli.Complain(c, "upgrade", err)
		return cli.StatusBadInput
	}
	d := upgradeDocument(u)
	d.Print(c)
	return d.Status
}

// RequestUpgrade requests the state of the upgrade from a node. With POST it raises the format.
func RequestUpgrade(ctx context.Context, method, address string) (*cluster.Upgrade, error) {
	u := new(cluster.Upgrade)
	if err := callNode(ctx, method, address, "/upgrade", loginAt(address), u); err != nil {
		return nil, err
	}
	return u, nil
}

// upgradeDocument has the state of an upgrade and the next step.
func upgradeDocument(u *cluster.Upgrade) *document.Document {
	d := &document.Document{Headline: fmt.Sprintf("The cluster has storage format %d. ", u.Format)}
	switch missing := u.Missing(); {
	case !u.Done():
		d.Status = cli.StatusMiss
		d.Headline += serve.RemainingSteps(u)
	case len(missing) > 0:
		d.Tone = document.Open
		d.Headline += "It is up to date, but " + strings.Join(missing, "; ") + "."
	default:
		d.Headline += "It is up to date."
	}
	t := &document.Table{Columns: document.Left("NODE", "ADDRESS", "STATUS", "SUPPORTED FORMATS", "PROBLEM")}
	for _, n := range u.Nodes {
		t.Add(document.Cells(fmt.Sprint(n.ID), n.Address, n.Condition, serve.FormatRange(n.Formats.Min, n.Formats.Max), cmp.Or(n.Missing, "none"))...)
	}
	d.Add(t)
	return d
}
