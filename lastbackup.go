package phantomdb

import (
	"context"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/folder"
)

// lastBackupName is the file in Options.Dir with the result of LastBackup. A row of the cluster would change with each backup, so that the
// next one would never find its data unchanged.
const lastBackupName = "last-backup"

// serviceLastBackup exchanges the results of LastBackup, and both nodes keep the later one.
const serviceLastBackup = "phantomdb.lastbackup"

// lastBackupTimeout is how long a node that hangs can delay the end of a backup.
const lastBackupTimeout = 2 * time.Second

type lastBackup struct {
	mu sync.Mutex
	at time.Time // guarded by mu
}

// LastBackup returns the time of the snapshot of the latest backup of the whole cluster that this node knows to be complete. It is
// zero if there is none. A node learns of a backup when that ends, or else at its own next start.
func (n *Node) LastBackup() time.Time {
	n.lastBackup.mu.Lock()
	defer n.lastBackup.mu.Unlock()
	return n.lastBackup.at
}

// loadLastBackup reads the file. If that is missing or damaged, the node knows of no backup.
func (n *Node) loadLastBackup() {
	b, _ := folder.ReadFile(n.o.FS, filepath.Join(n.o.Dir, lastBackupName))
	n.lastBackup.at, _ = time.Parse(time.RFC3339Nano, strings.TrimSpace(string(b)))
}

// noteBackup records a complete backup, unless a later one is known.
func (n *Node) noteBackup(at time.Time) {
	n.lastBackup.mu.Lock()
	defer n.lastBackup.mu.Unlock()
	if !at.After(n.lastBackup.at) {
		return
	}
	n.lastBackup.at = at
	if err := folder.ReplaceFile(n.o.FS, n.o.Dir, lastBackupName, []byte(at.Format(time.RFC3339Nano)+"\n")); err != nil {
		n.o.Logger.Warn("phantomdb: cannot store the time of the last backup", "err", err)
	}
}

// announceBackup records a backup that a client has completed here on all nodes, so that the loss of this node does not lose its time.
func (n *Node) announceBackup(at time.Time) {
	n.noteBackup(at)
	n.exchangeLastBackup()
}

// exchangeLastBackup calls serviceLastBackup on the other nodes. It does not retry: the status takes the latest time of all nodes.
func (n *Node) exchangeLastBackup() {
	ctx, cancel := context.WithTimeout(n.ctx, lastBackupTimeout)
	defer cancel()
	request := n.LastBackup().AppendFormat(nil, time.RFC3339Nano)
	state, _ := n.cluster.View()
	var work sync.WaitGroup
	for _, other := range state.Nodes() {
		if other.ID == n.cluster.ID() || other.Condition == meta.Dead {
			continue
		}
		work.Go(func() {
			var at time.Time
			reply, err := n.cluster.CallNode(ctx, other.ID, serviceLastBackup, request)
			if err == nil && at.UnmarshalText(reply) == nil {
				n.noteBackup(at)
			}
		})
	}
	work.Wait()
}

func (n *Node) serveLastBackup(_ context.Context, _ consensus.NodeID, request []byte) ([]byte, error) {
	var at time.Time
	if err := at.UnmarshalText(request); err != nil {
		return nil, err
	}
	n.noteBackup(at)
	return n.LastBackup().MarshalText()
}
