package consensus_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness/virtualtime"
)

// Each node crashes once while the others continue, and restarts with its data. In the end all
// replicas are equal.
func TestRestart(t *testing.T) {
	t.Parallel()
	for _, disk := range []string{"none", "sync", "shared"} {
		virtualtime.Run(t, disk, func(t *testing.T) {
			c := newCluster(t, clusterOptions{groups: 3, disk: disk, dir: t.TempDir()})
			n := 0
			write := func(count int) {
				for range count {
					for g := consensus.GroupID(1); g <= 3; g++ {
						c.put(t.Context(), g, fmt.Sprint("k", n), fmt.Sprint(n))
					}
					n++
				}
			}
			write(20)
			for i := range c.hosts {
				c.crash(i)
				write(20)
				c.start(i)
				write(5)
			}
			for i, h := range c.hosts {
				for g := consensus.GroupID(1); g <= 3; g++ {
					require.Eventually(t, func() bool { return h.ReadIndex(t.Context(), g) == nil }, 20*time.Second, time.Millisecond)
					for k := range n {
						v, ok := c.machine(i, g).Get([]byte(fmt.Sprint("k", k)))
						require.True(t, ok, "node %d group %d key %d of %d", i+1, g, k, n)
						require.Equal(t, fmt.Sprint(k), string(v))
					}
				}
			}
		})
	}
}
