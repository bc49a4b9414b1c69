package mvcc

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// A modelShard is a store with the rows that it must have.
type modelShard struct {
	*Store
	span meta.Span
	rows map[string]string
}

// A family is the stores of an engine. The current ones divide all keys; the stale ones were replaced, and not destroyed yet.
type family struct {
	*rig
	rng            *rand.Rand
	current, stale []*modelShard
	lastID         meta.ShardID
}

const familyKeys = 60

func (r *rig) view(s *Store) *snapshotView {
	v, err := s.View()
	require.NoError(r.t, err)
	return v.(*snapshotView)
}

// storedVersions counts the versions in all spaces.
func (r *rig) storedVersions() (n int) {
	it, err := dbOf(r.e).pebble.NewIter(&pebble.IterOptions{})
	require.NoError(r.t, err)
	for it.First(); it.Valid(); it.Next() {
		if _, ok := storedTime(it.Key()); ok {
			n++
		}
	}
	require.NoError(r.t, it.Close())
	return n
}

func (f *family) write(s *modelShard) {
	f.s = s.Store
	for i := range familyKeys {
		if s.span.Contains(rowKey(i)) && f.rng.IntN(3) == 0 {
			s.rows[rowKey(i)] = []string{"", fmt.Sprint(f.index)}[f.rng.IntN(2)]
			f.putMany(i, i+1, 1, s.rows[rowKey(i)])
			if key := attachedTo(rowKey(i)); i%2 == 0 {
				s.rows[key] = s.rows[rowKey(i)]
				f.apply(f.put(uint64(f.closed), f.closed+1, key, s.rows[key]))
			}
		}
	}
	maps.DeleteFunc(s.rows, func(_, value string) bool { return value == "" })
}

func (f *family) split(i int) {
	parent, key := f.current[i], rowKey(f.rng.IntN(familyKeys))
	if key <= parent.span.Start || !parent.span.Contains(key) {
		return
	}
	f.lastID++
	child := &modelShard{f.shard(f.lastID), meta.Span{Start: key, End: parent.span.End}, maps.Clone(parent.rows)}
	v := f.view(parent.Store)
	share := func() {
		before := f.storedVersions()
		ok, err := v.Share(child.Store, child.span, child.span.End, v.State())
		require.NoError(f.t, err)
		require.True(f.t, ok)
		require.Equal(f.t, before, f.storedVersions())
	}
	switch f.rng.IntN(5) {
	case 0: // as in an earlier format
		var b bytes.Buffer
		require.NoError(f.t, v.WritePart(&b, key, child.span.End, v.State()))
		install(f.t, child.Store, b.Bytes())
	case 1: // the node crashes before the child has a log
		share()
		require.NoError(f.t, v.Close())
		f.restart()
		require.NoError(f.t, f.shard(f.lastID).Destroy())
		child.Store, v = f.shard(f.lastID), f.view(parent.Store)
		fallthrough
	default:
		share()
	}
	require.NoError(f.t, errors.Join(v.Close(), parent.Drop(key, child.span.End, nil)))
	parent.span.End = key
	for _, s := range []*modelShard{parent, child} {
		maps.DeleteFunc(s.rows, func(key, _ string) bool { return !s.span.Contains(key) })
	}
	f.current = slices.Insert(f.current, i+1, child)
}

func (f *family) merge(i int) {
	left, right := f.current[i], f.current[i+1]
	v := f.view(right.Store)
	f.index++
	require.NoError(f.t, errors.Join(left.Absorb(&consensus.Batch{Index: f.index, Term: 1}, v, right.span.Start, right.span.End), v.Close()))
	left.span.End = right.span.End
	maps.Copy(left.rows, right.rows)
	f.write(left)
	v = f.view(right.Store)
	if _, err := v.WriteTo(io.Discard); err == nil { // a snapshot must not have those writes
		f.check(right)
	}
	require.NoError(f.t, errors.Join(v.Close(), right.Destroy()))
	f.current = slices.Delete(f.current, i+1, i+2)
}

// replace installs a snapshot in a store, in the next replica of its shard, or in another shard that has its keys by now.
func (f *family) replace(s *modelShard) {
	var b bytes.Buffer
	v := f.view(s.Store)
	f.index++
	require.NoError(f.t, errors.Join(v.WritePart(&b, "", "", consensus.State{Index: f.index, Term: 1}), v.Close()))
	switch f.rng.IntN(4) {
	case 0:
		require.NoError(f.t, s.Destroy())
		s.Store = f.shard(s.id)
		f.check(&modelShard{Store: s.Store, rows: map[string]string{}})
	case 1:
		f.stale = append(f.stale, &modelShard{s.Store, s.span, maps.Clone(s.rows)})
		f.lastID++
		s.Store = f.shard(f.lastID)
	case 2: // the first attempt ends after the ingestion
		if s.claim.Load().isStored {
			staged, err := s.Stage(bytes.NewReader(b.Bytes()))
			require.NoError(f.t, err)
			require.NoError(f.t, dbOf(f.e).pebble.Ingest(f.t.Context(), staged.(*stagedSnapshot).files.names))
			f.restart()
		}
	}
	install(f.t, s.Store, b.Bytes())
}

func (f *family) restart() {
	require.NoError(f.t, f.e.flush(f.t.Context()))
	index := f.index
	f.crash()
	f.index = index
	for _, s := range slices.Concat(f.current, f.stale) {
		s.Store = f.shard(s.id)
	}
}

func (f *family) check(s *modelShard) {
	rd, err := s.Reader()
	require.NoError(f.t, err)
	rd.IncludeAttachments(true)
	found := map[string]string{}
	_, err = rd.Scan("", "", hlc.Max, 0, func(key string, v *Version) bool {
		found[key] = string(v.Value)
		return true
	})
	require.NoError(f.t, errors.Join(err, rd.Close()))
	require.Equal(f.t, s.rows, found, "shard %d %v", s.id, s.span)
}

// Stores that share spaces keep exactly their own rows through splits, merges, snapshots, removals and restarts, and leave no version behind.
func TestSharedSpaces(t *testing.T) {
	seed := harness.Seed()
	t.Logf("seed %d (PHANTOM_SEED)", seed)
	f := &family{rig: newRig(t), rng: rand.New(rand.NewPCG(seed, 1)), lastID: 10}
	f.current = []*modelShard{{f.shard(f.lastID), meta.Span{}, map[string]string{}}}
	f.write(f.current[0])
	for range slowtest.Rounds(150, 300) {
		i := f.rng.IntN(len(f.current))
		switch step := f.rng.IntN(20); {
		case step < 9:
			f.split(i)
		case step < 12 && i+1 < len(f.current):
			f.merge(i)
		case step < 15:
			f.replace(f.current[i])
		case step == 15:
			f.restart()
		case step == 16 && len(f.stale) > 2:
			require.NoError(t, f.stale[0].Destroy())
			f.stale = f.stale[1:]
		default:
			f.s = f.current[i].Store
			f.age()
			f.checkCollected()
		}
		stores := slices.Concat(f.current, f.stale)
		f.write(stores[f.rng.IntN(len(stores))])
		for _, s := range stores {
			f.check(s)
		}
	}
	for _, s := range slices.Concat(f.current, f.stale) {
		f.check(s)
		require.NoError(t, s.Destroy())
	}
	require.Zero(t, f.storedVersions())
	require.Empty(t, f.e.claims.byShard)
}

// A store does not share versions that it has lost, or that a staged snapshot is about to delete.
func TestShareDeclines(t *testing.T) {
	for name, meanwhile := range map[string]func(r *rig){
		"destroyed": func(r *rig) { require.NoError(r.t, r.s.Destroy()) },
		"staged": func(r *rig) {
			_, err := r.s.Stage(bytes.NewReader(snapshot(r.t, r.s)))
			require.NoError(r.t, err)
		},
	} {
		r := newRig(t)
		r.putMany(0, 10, 1, "x")
		v := r.view(r.s)
		meanwhile(r)
		ok, err := v.Share(r.shard(8), meta.Span{Start: rowKey(5)}, "", v.State())
		require.NoError(t, err)
		require.False(t, ok, name)
	}
}

// splitOff shares the keys from one on with a new store, and leaves the split pending.
func (r *rig) splitOff(parent *Store, id meta.ShardID, from int) *Store {
	v, child := r.view(parent), r.shard(id)
	ok, err := v.Share(child, meta.Span{Start: rowKey(from)}, "", v.State())
	require.NoError(r.t, errors.Join(err, v.Close()))
	require.True(r.t, ok)
	return child
}

func TestMergeKeepsPendingSplitOfRightShard(t *testing.T) {
	r := newRig(t)
	r.putMany(0, 30, 1, "x")
	right := r.splitOff(r.s, 8, 10)
	require.NoError(t, r.s.Drop(rowKey(10), "", nil))
	require.NoError(t, r.s.Absorb(&consensus.Batch{Index: r.index + 1}, r.view(right), rowKey(10), rowKey(20)))
	r.s = r.splitOff(right, 9, 20)
	require.NoError(t, right.Destroy())
	require.Equal(t, "x", r.get(rowKey(25), hlc.Max))
	require.Equal(t, 30, r.storedVersions())
}

func TestOfflineResolutionAddsOnce(t *testing.T) {
	r := newRig(t)
	r.must(r.header(1, 5), writeIntent(add(rowKey(20), 3, 0, 100)))
	parent := r.s
	r.s = r.splitOff(parent, 8, 10)
	require.NoError(t, errors.Join(parent.ResolveOffline(txn(1), 5), r.s.ResolveOffline(txn(1), 5)))
	require.EqualValues(t, 3, r.count(rowKey(20), hlc.Max))
}
