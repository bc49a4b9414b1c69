package serve

import (
	"context"
	"log/slog"
	"time"
)

const (
	// settingTimeout is how long a starting node waits for a clusterSetting to take effect.
	settingTimeout = 5 * time.Second
	// settingRetryInterval is the interval between retries.
	settingRetryInterval = 5 * time.Second
)

// A clusterSetting is a flag that changes the whole cluster. That is not possible without a quorum, or before an upgrade is finished.
type clusterSetting struct {
	flag    string
	apply   func(context.Context) error
	logger  *slog.Logger
	lastErr string
}

// clusterSettings returns those that the node was started with.
func (n *server) clusterSettings() (list []*clusterSetting) {
	if replicas := n.config.replicas; replicas != 0 {
		list = append(list, &clusterSetting{flag: "--replicas", logger: n.logger, apply: func(ctx context.Context) error {
			return n.node.Cluster().SetReplicas(ctx, replicas)
		}})
	}
	return list
}

// try applies the setting, and reports whether it could.
func (s *clusterSetting) try(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, settingTimeout)
	defer cancel()
	err := s.apply(ctx)
	if err != nil && err.Error() != s.lastErr { // logged once: it may persist during an upgrade
		s.lastErr = err.Error()
		s.logger.Warn("cannot apply "+s.flag+" yet; retrying", "err", err, "retry-after", settingRetryInterval)
	}
	return err == nil
}

// retry calls try at intervals until it succeeds or ctx ends.
func (s *clusterSetting) retry(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(settingRetryInterval):
		}
		if s.try(ctx) {
			return
		}
	}
}
