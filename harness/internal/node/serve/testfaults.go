package serve

import (
	"context"
	"fmt"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/node/nodefault"
)

// TestFaultsFlag makes a node lose data on purpose. It can only be set on the command line, because variables and
// configuration files outlive the test that they were written for.
const TestFaultsFlag = "test-faults"

// TestLoadFlag makes a node serve package nodeload, which leaves shards behind. It too can only be set on the command line.
const TestLoadFlag = "test-load"

// injectFaults marks the node's directory as one for tests, and configures a file system and a clock that can fail. A
// goroutine controls them by commands on standard input. The returned context ends at the end of the input, which is
// the end of the test.
func (n *server) injectFaults(ctx context.Context, c *cli.Console) (context.Context, error) {
	if err := nodefault.Mark(n.config.node.Dir); err != nil {
		return ctx, fmt.Errorf("--%s: %w", TestFaultsFlag, err)
	}
	n.faults = nodefault.New(vfs.Default, n.logger)
	n.config.node.FS, n.config.node.Wall = n.faults.FS, n.faults.Wall
	n.logger.Warn("this node is for tests: it loses data when it is killed, and its disk and clock fail by commands on standard input", "flag", "--"+TestFaultsFlag)
	ctx, end := context.WithCancel(ctx)
	go func() { // or the process ends first
		defer end()
		n.faults.Serve(c.In, c.Out)
	}()
	return ctx, nil
}

// describeFaults returns the warning at the top of the status page.
func (n *server) describeFaults() string {
	text := fmt.Sprintf("This node is for tests (--%s): it loses data when it is killed.", TestFaultsFlag)
	if now := n.faults.Active(); now != "" {
		text += " Now " + now + "."
	}
	return text
}
