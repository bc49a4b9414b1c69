package main

import (
	"bufio"
	"context"
	"errors"
	"os/exec"
	"path/filepath"
	"strings"
)

// playProbe starts a node on the loopback interface, and probes it as a deployment would.
func playProbe(ctx context.Context, r *repository) error {
	program := filepath.Join(r.dir, "phantom")
	if out, err := exec.CommandContext(ctx, "go", "build", "-o", program, "./harness/cmd/phantom").CombinedOutput(); err != nil {
		return errors.Join(err, errors.New(string(out)))
	}
	serving, stop := context.WithCancel(ctx)
	defer stop()
	node := exec.CommandContext(serving, program, "serve", "--data", filepath.Join(r.dir, "data"), "--listen", "127.0.0.1:0", "--sql", "127.0.0.1:0", "--http", "none")
	out, err := node.StdoutPipe()
	if err == nil {
		err = node.Start()
	}
	if err != nil {
		return err
	}
	defer func() {
		stop()
		_ = node.Wait() // it was killed
	}()
	address := ""
	for lines := bufio.NewScanner(out); lines.Scan() && !strings.HasPrefix(lines.Text(), "ready"); {
		if rest, ok := strings.CutPrefix(lines.Text(), "sql "); ok {
			address = rest
		}
	}
	r.env = append(r.env, "PHANTOMDB_P99=1h", "PHANTOMDB_LAG=1h") // the machine is shared
	_, err = r.expect(ctx, event{name: "workflow_dispatch", ref: mainBranch, commit: r.main, payload: scope{"inputs.nodes": address, "inputs.for": "5s", "inputs.rate": "20"}})
	return err
}
