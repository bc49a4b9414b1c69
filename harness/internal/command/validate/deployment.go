package validate

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/machineload"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
)

const connectTimeout = 10 * time.Second

// reachNodes returns the host and port of each address, without its password, if all of them answer.
func reachNodes(ctx context.Context, addresses []string) (nodes []string, _ error) {
	for i, address := range addresses {
		config, err := sqladdress.ParseNode(address, "phantom validate")
		if err != nil {
			return nil, fmt.Errorf("address %d: %w", i+1, err)
		}
		within, cancel := context.WithTimeout(ctx, connectTimeout)
		conn, err := sqladdress.Connect(within, config)
		if err == nil {
			err = conn.Close(within)
		}
		cancel()
		if _, hasAnswered := errors.AsType[*pgconn.PgError](err); hasAnswered {
			return nil, err
		}
		if err != nil {
			return nil, fmt.Errorf("%w\nan argument is the SQL address of a running node; without any, validate starts its own clusters", err)
		}
		nodes = append(nodes, sqladdress.NodeName(config.Host, config.Port))
	}
	return nodes, nil
}

// markBusy marks all samples as disturbed if other programs took that share before the run. During the run, nodes on this
// machine cannot be told from other programs, so the benchmarks of a deployment do not mark their samples.
func markBusy(text string, share float64) string {
	if share < machineload.Busy {
		return text
	}
	return regexp.MustCompile(`(?m)^Benchmark.*`).ReplaceAllString(text, fmt.Sprintf("$0\t%.3g %s", share, machineload.Unit))
}
