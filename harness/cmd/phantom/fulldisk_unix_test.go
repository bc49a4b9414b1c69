//go:build unix

package main

import (
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/internal/drive/agent"
	"github.com/phantomdb/phantomdb/harness/slowtest"
)

// A node runs out of disk space for rows, and with PHANTOM_MODE=standard for its log. It stops and logs where, the
// other nodes continue, and it recovers once space is freed.
func TestProcessWithFullDisk(t *testing.T) {
	slowtest.Mark(t)
	if testing.Short() {
		t.Skip("this test starts processes")
	}
	f := launchFaulty(t, 3)
	f.query(1, "create table large (id int primary key, body text not null)")
	body, rows := strings.Repeat("x", 100_000), 0
	folders := []string{"stores", "log"}
	if harness.CurrentMode() != harness.ModeStandard {
		folders = folders[:1]
	}
	for _, folder := range folders {
		full := filepath.Join(f.Dir, "node2", folder)
		f.injectFatal(2, "full "+full)
		m, ended := f.Nodes[1], make(chan error, 1)
		var reaping sync.WaitGroup
		process := m.Process
		reaping.Go(func() { ended <- m.Reap() })
		t.Cleanup(func() { // before the cluster ends, which would reap the node too
			_ = process.Signal(agent.Kill)
			reaping.Wait()
		})
		var err error
		for most := rows + 1000; err == nil; rows++ { // until it needs more space
			require.Less(t, rows, most, "the node keeps running without space for its %s", folder)
			f.execWithFailover(fmt.Sprintf("insert into large values (%d, '%s') on conflict do nothing", rows, body)) // which may try again what was done
			select {
			case err = <-ended:
			default:
			}
		}
		require.Regexp(t, "phantom serve: .*"+full+".*: no space left on device", m.Log.String())
		f.Start(2)
		f.Kill(3) // so that the others need what it has
		require.Equal(t, fmt.Sprint(rows), string(f.execWithFailover("select count(*) from large")[0][0]))
		f.Start(3)
	}
}
