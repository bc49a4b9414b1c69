package raftlog_test

import (
	"errors"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/phantomdb/phantomdb/consensus/raftlog"
)

// A commit index alone causes no sync, but its Completion is called only when the entries before it
// are durable.
func TestCommitIndexNeedsNoSync(t *testing.T) {
	fs := &hookFS{FS: vfs.NewMem()}
	o := raftlog.Options{Inline: true}
	d := open(t, fs, "log", o)
	l := logOf(t, d, 1)
	g := create(t, l, 1, 1)
	syncs := func() int64 { return d.Stats().Syncs }
	entries, commit := make(writeDone, 1), make(writeDone, 1)
	add := func(index uint64) {
		g.Append(hard(1, 1, index-1), []*pb.Entry{entry(index, 1, "e")}, entries)
	}

	// After durable entries it waits for nothing.
	add(1)
	require.NoError(t, d.Flush())
	require.NoError(t, <-entries)
	before := syncs()
	g.Append(hard(1, 1, 1), nil, commit)
	require.Len(t, commit, 1)
	require.NoError(t, <-commit)
	require.NoError(t, d.Flush())
	require.Equal(t, before, syncs())
	g.Append(nil, nil, commit) // an empty append neither
	require.Len(t, commit, 1)
	require.NoError(t, <-commit)

	// After buffered entries it waits for them.
	add(2)
	g.Append(hard(1, 1, 2), nil, commit)
	require.Empty(t, commit)
	require.NoError(t, d.Flush())
	require.NoError(t, <-entries)
	require.NoError(t, <-commit)
	require.Equal(t, before+1, syncs())

	// While they are being synced it waits for that sync.
	add(3)
	fs.before = func() {
		if len(entries)+len(commit) == 0 && d.Stats().Syncs == before+1 && g.HardState().GetCommit() == 2 {
			g.Append(hard(1, 1, 3), nil, commit)
			require.Empty(t, commit, "nothing is durable yet")
		}
	}
	require.NoError(t, d.Flush())
	fs.before = nil
	require.NoError(t, <-entries)
	require.NoError(t, d.Flush())
	require.NoError(t, <-commit)
	require.Equal(t, before+2, syncs())

	// A term or vote needs a sync, and so does a commit index after it.
	g.Append(hard(2, 1, 3), nil, commit)
	require.Empty(t, commit)
	g.Append(hard(2, 3, 3), nil, entries)
	require.Empty(t, entries)
	require.NoError(t, d.Flush())
	require.NoError(t, <-commit)
	require.NoError(t, <-entries)
	require.Equal(t, before+3, syncs())
	g.Reset(hard(2, 3, 9), 9, 2, nil)
	g.Append(hard(2, 3, 10), nil, commit)
	require.Empty(t, commit)
	require.NoError(t, d.Flush())
	require.NoError(t, <-commit)
	require.Equal(t, before+4, syncs())

	// It is written nevertheless.
	g.Append(hard(2, 3, 11), nil, nil)
	require.NoError(t, d.Close())
	require.EqualValues(t, 11, groupOf(t, logOf(t, open(t, fs, "log", o), 1), 1).HardState().GetCommit())
}

// After entries without a Completion, which are not synced, a commit index with one causes their
// sync.
func TestCommitIndexBehindUnsyncedEntries(t *testing.T) {
	d := open(t, vfs.NewMem(), "log", raftlog.Options{Inline: true})
	g := create(t, logOf(t, d, 1), 1, 1)
	done := make(writeDone, 1)
	for _, flushed := range []bool{false, true} {
		last, err := g.LastIndex()
		require.NoError(t, err)
		g.Append(nil, []*pb.Entry{entry(last+1, 1, "e")}, nil)
		if flushed {
			require.NoError(t, d.Flush())
		}
		before := d.Stats().Syncs
		g.Append(hard(1, 1, last+1), nil, done)
		require.Empty(t, done)
		require.NoError(t, d.Flush())
		require.NoError(t, <-done)
		require.Equal(t, before+1, d.Stats().Syncs)
	}
}

// A reopened owner acknowledges what it finds, so that must survive a power failure.
func TestReopenedOwnerIsDurable(t *testing.T) {
	fs := &hookFS{FS: vfs.NewMem()}
	d := open(t, fs, "log", raftlog.Options{Inline: true})
	l := logOf(t, d, 1)
	create(t, l, 1, 1).Append(hard(1, 1, 0), []*pb.Entry{entry(1, 1, "e")}, nil)
	require.NoError(t, d.Flush()) // written, but not synced
	l.Crash()
	before := d.Stats().Syncs
	g := groupOf(t, logOf(t, d, 1), 1)
	require.Equal(t, before+1, d.Stats().Syncs)
	done := make(writeDone, 1)
	g.Append(hard(1, 1, 1), nil, done)
	require.NoError(t, <-done)
	require.NoError(t, d.Flush())
	require.Equal(t, before+1, d.Stats().Syncs)

	logOf(t, d, 2).Crash() // if that sync fails, the owner cannot be opened
	create(t, logOf(t, d, 3), 1, 1)
	broken := errors.New("broken")
	fs.fail("sync", broken)
	_, err := d.Log(2)
	require.ErrorIs(t, err, broken)
}

// A failed log acknowledges nothing more, and a crashed owner gets no Completion.
func TestCommitIndexAfterFailure(t *testing.T) {
	fs := &hookFS{FS: vfs.NewMem()}
	d := open(t, fs, "log", raftlog.Options{Inline: true})
	l := logOf(t, d, 1)
	g, other := create(t, l, 1, 1), create(t, logOf(t, d, 2), 1, 1)
	done := make(writeDone, 1)
	g.Append(hard(1, 1, 0), []*pb.Entry{entry(1, 1, "e")}, done)
	require.NoError(t, d.Flush())
	require.NoError(t, <-done)
	l.Crash()
	g.Append(hard(1, 1, 1), nil, done)
	require.Empty(t, done)

	other.Append(hard(1, 1, 0), []*pb.Entry{entry(1, 1, "e")}, done)
	require.NoError(t, d.Flush())
	require.NoError(t, <-done)
	broken := errors.New("broken")
	fs.fail("sync", broken)
	create(t, logOf(t, d, 3), 1, 1).Append(nil, []*pb.Entry{entry(1, 1, "e")}, done)
	require.ErrorIs(t, d.Flush(), broken)
	require.ErrorIs(t, <-done, broken)
	other.Append(hard(1, 1, 1), nil, done)
	require.ErrorIs(t, d.Flush(), broken)
	require.ErrorIs(t, <-done, broken)
}

// A completionFunc is a function as a Completion.
type completionFunc func()

func (f completionFunc) Written(error) { f() }

// A write that needs no sync arrives when the earlier write of its group is durable, but not yet reported. If it completed first, Raft
// would take the entries after a snapshot for stable before the snapshot, and lose sight of entries that it has acknowledged.
func TestCompletionsOfGroupKeepOrder(t *testing.T) {
	for name, write := range map[string]func(*raftlog.Group, raftlog.Completion){
		"snapshot": func(g *raftlog.Group, done raftlog.Completion) { g.Reset(hard(1, 1, 9), 9, 1, done) },
		"entries":  func(g *raftlog.Group, done raftlog.Completion) { g.Append(nil, []*pb.Entry{entry(1, 1, "e")}, done) },
		"vote":     func(g *raftlog.Group, done raftlog.Completion) { g.Append(hard(2, 2, 0), nil, done) },
	} {
		t.Run(name, func(t *testing.T) {
			d := open(t, vfs.NewMem(), "log", raftlog.Options{Inline: true})
			l := logOf(t, d, 1)
			g, other := create(t, l, 1, 1), create(t, l, 2, 1)
			var order []int
			note := func(n int) completionFunc { return func() { order = append(order, n) } }
			other.Append(hard(1, 1, 0), nil, completionFunc(func() { g.Append(nil, nil, note(2)) }))
			write(g, note(1))
			require.NoError(t, d.Flush())
			syncs := d.Stats().Syncs
			g.Append(nil, nil, note(3))
			require.NoError(t, d.Flush())
			require.Equal(t, []int{1, 2, 3}, order)
			require.Equal(t, syncs, d.Stats().Syncs)
		})
	}
}
