package consensus_test

import (
	"errors"
	"fmt"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/phantomdb/phantomdb/consensus/raftlog"
)

// grownSegmentBytes is the segment size of a grown log. It is a quarter of the default, because
// each case first writes a few segments.
const grownSegmentBytes = 16 << 20

// newGrownCluster starts a cluster whose durable logs recycle their segments. A new log starts with
// small segments that it must create, and its first hundreds of MiB keep the disk busy filling
// larger ones; a short benchmark would measure the age of the store. Each log is therefore written
// to until it reuses old segments, as a log in long use does. That is not done for many logs on one
// disk, which write too little each for it to matter.
func newGrownCluster(b *testing.B, life testing.TB, s clusterOptions) *cluster {
	b.Helper()
	const manyNodes = 5
	grown := s.disk == "sync" && s.nodes < manyNodes
	if grown {
		s.raftlog = func(o *raftlog.Options) {
			o.MinSegmentBytes, o.MaxSegmentBytes = grownSegmentBytes, grownSegmentBytes
		}
	}
	c := newBenchClusterFor(b, life, s)
	if !grown {
		return c
	}
	var wg sync.WaitGroup
	errs := make([]error, len(c.disks))
	for i, d := range c.disks {
		wg.Go(func() { errs[i] = growLog(d) })
	}
	wg.Wait()
	require.NoError(b, errors.Join(errs...))
	return c
}

// growOwner is the owner of the filling entries. No node has this id.
const growOwner = 1 << 32

// growLog writes to the log until it reuses segments.
func growLog(d *raftlog.Disk) error {
	l, err := d.Log(growOwner)
	if err != nil {
		return err
	}
	g, err := l.Create(1, 1, 0, 0, nil, nil)
	if err != nil {
		return err
	}
	done := make(writeDone, 1)
	data := make([]byte, 1<<20)
	index, term := uint64(0), uint64(1)
	for st := d.Stats(); st.SegmentsRetired < 2 || st.SegmentsRecycled < 2; st = d.Stats() {
		if index++; index > 1<<10 {
			return fmt.Errorf("no segment was used again: %+v", st)
		}
		g.Append(nil, []*pb.Entry{{Index: new(index), Term: &term, Data: data}}, done)
		if err := <-done; err != nil {
			return err
		}
		g.Truncate(index)
	}
	g.Destroy(done)
	if err := <-done; err != nil {
		return err
	}
	return l.Close()
}

// writeDone is a raftlog.Completion to wait for.
type writeDone chan error

func (w writeDone) Written(err error) { w <- err }
