package mvcc

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

func replicateSize(b []byte) []byte { return AppendReplicateSize(b, "") }

// A sizedVersion is a version as the model of sizes has it.
type sizedVersion struct {
	ts      hlc.Timestamp
	bytes   int64
	deleted bool
}

// A sizedShard has a replica on each node of a sizeWalk.
type sizedShard struct {
	id       meta.ShardID
	span     meta.Span
	replicas [2]*Store
	index    uint64
	log      [][]byte // the commands up to index that a replica may not have flushed
}

// A sizeWalk changes shards at random, and compares their sizes with a model that has all versions. Its nodes batch commands, collect garbage,
// split and crash in different ways.
type sizeWalk struct {
	t            *testing.T
	rng          *rand.Rand
	nodes        [2]*rig
	shards       []*sizedShard
	lastID       meta.ShardID
	now          hlc.Timestamp
	versions     map[string][]sizedVersion // the oldest first
	isReplicated bool
}

const sizedRows = 400

func sizedRow(i int) string { return fmt.Sprintf("row%04d", i) }

// Sizes are the same on all replicas, add up over splits and merges, are exact after a recount, and ask for one when they are far off.
func TestSizesAgreeWithRecount(t *testing.T) {
	first := harness.Seed()
	t.Logf("PHANTOM_SEED=%d repeats the test", first)
	for i := range uint64(4) {
		t.Run(fmt.Sprint("seed=", first+i), func(t *testing.T) {
			w := &sizeWalk{
				t: t, rng: rand.New(rand.NewPCG(first+i, 4)), nodes: [2]*rig{newRig(t), newRig(t)}, lastID: 7, now: 10,
				versions: map[string][]sizedVersion{}, isReplicated: i%2 == 0,
			}
			w.shards = []*sizedShard{{id: 7, replicas: [2]*Store{w.nodes[0].s, w.nodes[1].s}}}
			w.apply(w.shards[0], command(Header{}))
			steps := slowtest.Rounds(80, 200)
			for step := range steps {
				if step == steps/2 && i == 1 { // the format is raised
					w.isReplicated = true
				}
				w.step()
			}
		})
	}
}

func (w *sizeWalk) step() {
	i := w.rng.IntN(len(w.shards))
	s, node := w.shards[i], w.rng.IntN(len(w.nodes))
	if w.isReplicated && !s.replicas[0].IsSizeReplicated() && w.rng.IntN(2) == 0 { // so that shards of both kinds merge
		w.apply(s, AppendReplicateSize(AppendHeader(nil, &Header{}), s.span.End))
	}
	switch w.rng.IntN(16) {
	case 0, 1:
		w.raiseThreshold(s)
	case 2:
		w.clear(s)
	case 3:
		w.split(i)
	case 4:
		w.merge(i)
	case 5:
		w.crash(node)
	case 6:
		w.sendSnapshot(s, node)
	case 7, 8:
		w.recount(s, node)
	case 9, 10, 11:
		w.checkError(s, node)
	default:
		w.write(s)
	}
	for _, s := range w.shards {
		if a, b := &s.replicas[0].size, &s.replicas[1].size; a.isReplicated || b.isReplicated {
			require.Equal(w.t, a.append(nil), b.append(nil), "shard %d", s.id)
			require.Equal(w.t, a.written, b.written, "shard %d", s.id)
		}
	}
}

// apply applies commands one by one on the first node, and as one batch on the second.
func (w *sizeWalk) apply(s *sizedShard, commands ...[]byte) {
	s.log = append(s.log, commands...)
	s.index += uint64(len(commands))
	w.catchUp(s, s.replicas[0], 1)
	w.catchUp(s, s.replicas[1], len(commands))
}

func (w *sizeWalk) catchUp(s *sizedShard, replica *Store, batchCommands int) {
	for commands := range slices.Chunk(s.log[len(s.log)-int(s.index-replica.Applied()):], batchCommands) {
		results := make([]consensus.Result, len(commands))
		require.NoError(w.t, replica.Apply(&consensus.Batch{Index: replica.Applied() + uint64(len(commands)), Term: 1, Commands: commands}, results))
		for _, r := range results {
			require.Equal(w.t, []byte{byte(Done)}, r.Data)
		}
	}
}

// randomWrites returns ordered writes to some neighbouring rows of a shard and to their attachments.
func (w *sizeWalk) randomWrites(s *sizedShard) (list []Write) {
	isDelete := w.rng.IntN(3) == 0
	rows := slices.DeleteFunc(w.rng.Perm(sizedRows), func(i int) bool { return !s.span.Contains(sizedRow(i)) })
	for i := rows[0]; i < min(sizedRows, rows[0]+60) && s.span.Contains(sizedRow(i)); i++ {
		row, attached := sizedRow(i), attachedTo(sizedRow(i))
		switch {
		case isDelete:
			list = append(list, Write{Key: row, Kind: Delete}, Write{Key: attached, Kind: Delete})
		case w.rng.IntN(30) == 0:
			list = append(list, putOf(row, "reference"), putOf(attached, strings.Repeat("a", 1<<w.rng.IntN(17))))
		default:
			list = append(list, putOf(row, strings.Repeat("v", 1+w.rng.IntN(300))))
		}
	}
	return list
}

// write commits or aborts writes, in one of the ways that a leaseholder has.
func (w *sizeWalk) write(s *sizedShard) {
	w.now++
	who, writes := uint64(w.now), w.randomWrites(s)
	way := w.rng.IntN(4)
	if way == 2 { // a fill only adds keys
		writes = slices.DeleteFunc(writes, func(one Write) bool { return one.Kind == Delete || len(w.versions[one.Key]) > 0 })
	}
	if len(writes) == 0 {
		return
	}
	h := Header{Writer: txn(who), TS: w.now, Closed: w.now - 1, Lazy: true}
	var direct, intents, resolves []part
	var packer Packer
	commitAt := w.now * hlc.Timestamp(min(1, w.rng.IntN(4)))
	for _, one := range writes {
		direct, intents = append(direct, write(one)), append(intents, writeIntent(one))
		resolves = append(resolves, resolve(who, one.Key, commitAt))
		if one.Kind == Delete {
			packer.Delete(one.Key)
		} else {
			packer.Add(one.Key, one.Value)
		}
	}
	switch way {
	case 0:
		w.apply(s, command(h, intents...), command(Header{Lazy: true}, resolves...))
	case 1:
		commands := [][]byte{AppendProvisional(AppendHeader(nil, &h), "a", packer.Pack()), command(Header{}, conclude(who, commitAt))}
		if commitAt == 0 {
			commands = append(commands, AppendDiscard(AppendHeader(nil, &Header{}), txn(who), writes[0].Key, writes[len(writes)-1].Key+"\x00"))
		}
		w.apply(s, commands...)
	case 2:
		commitAt = w.now
		w.apply(s, AppendFill(AppendHeader(nil, &h), packer.Pack()))
	default:
		commitAt = w.now
		w.apply(s, command(h, direct...))
	}
	if commitAt == 0 {
		return
	}
	for _, one := range writes {
		w.versions[one.Key] = append(w.versions[one.Key], sizedVersion{w.now, int64(len(one.Key) + len(one.Value) + 12), one.Kind == Delete})
	}
}

func (w *sizeWalk) raiseThreshold(s *sizedShard) {
	ts := w.now - hlc.Timestamp(w.rng.IntN(4))
	w.apply(s, command(Header{Closed: w.now}), command(Header{}, threshold(ts)))
}

func (w *sizeWalk) clear(s *sizedShard) {
	first := w.rng.IntN(sizedRows)
	span, ok := intersect(s.span, meta.Span{Start: sizedRow(first), End: sizedRow(first + 1<<w.rng.IntN(9))})
	if ok {
		w.apply(s, command(Header{}, clearing(span.Start, span.End, 0)))
		maps.DeleteFunc(w.versions, func(key string, _ []sizedVersion) bool { return span.Contains(key) })
	}
}

// modelBytes returns the bytes of the versions in a span of a shard that a reader may still see.
func (w *sizeWalk) modelBytes(s *sizedShard, span meta.Span) (total int64) {
	threshold := s.replicas[0].State().Threshold
	for key, list := range w.versions {
		for i, v := range list {
			isReplaced := i+1 < len(list) && list[i+1].ts <= threshold
			if span.Contains(key) && !isReplaced && (!v.deleted || v.ts > threshold) {
				total += v.bytes
			}
		}
	}
	return total
}

// recount lets a node recount a shard, during which the shard may get more writes.
func (w *sizeWalk) recount(s *sizedShard, node int) {
	replica, isQuiet := s.replicas[node], true
	ok, err := replica.Recount(w.t.Context(), s.span, func(command []byte) bool {
		if w.rng.IntN(2) == 0 {
			isQuiet = false
			w.writeOnce(s)
		}
		w.apply(s, command)
		return true
	})
	require.NoError(w.t, err)
	require.True(w.t, ok)
	require.Equal(w.t, w.modelBytes(s, s.span), replica.SizeBytes())
	require.False(w.t, replica.NeedsRecount(s.span))
	keys := replica.RowKeys()
	require.LessOrEqual(w.t, len(keys), maxCells)
	for _, key := range keys {
		require.Positive(w.t, w.modelBytes(s, meta.Span{Start: key, End: attachedTo(key) + "\x00"}), "%q is no row", key)
		require.False(w.t, IsAttachment(key))
		if isQuiet {
			require.Equal(w.t, w.modelBytes(s, meta.Span{Start: s.span.Start, End: key}), replica.BytesIn(s.span.Start, key))
			require.Equal(w.t, w.modelBytes(s, meta.Span{Start: key, End: s.span.End}), replica.BytesIn(key, s.span.End))
		}
	}
	if part, ok := intersect(s.span, meta.Span{Start: sizedRow(w.rng.IntN(sizedRows)), End: sizedRow(w.rng.IntN(sizedRows))}); ok {
		require.GreaterOrEqual(w.t, replica.BytesIn(part.Start, part.End), w.modelBytes(s, part))
	}
}

// writeOnce puts a row, which leaves no garbage.
func (w *sizeWalk) writeOnce(s *sizedShard) {
	w.now++
	key := max(s.span.Start, sizedRow(0))
	w.apply(s, command(Header{Writer: txn(uint64(w.now)), TS: w.now, Closed: w.now - 1}, write(putOf(key, "late"))))
	w.versions[key] = append(w.versions[key], sizedVersion{w.now, int64(len(key) + len("late") + 12), false})
}

// checkError requires that a replica that has collected its garbage either has about the right size, or knows that it has not.
func (w *sizeWalk) checkError(s *sizedShard, node int) {
	replica := s.replicas[node]
	for ended := false; !ended; {
		var err error
		_, ended, err = replica.Sweep(1000, func() meta.Span { return s.span })
		require.NoError(w.t, err)
	}
	isPaused := replica.stats.pausedUntil > replica.State().Threshold
	if size := replica.SizeBytes(); !isPaused && !replica.NeedsRecount(s.span) {
		require.InDelta(w.t, w.modelBytes(s, s.span), size, float64(max(size/errorDivisor, minErrorBytes)))
	}
}

// flush ends the log of a shard, after a change that is no command.
func (w *sizeWalk) flush(s *sizedShard) {
	for _, replica := range s.replicas {
		require.NoError(w.t, replica.Flush(w.t.Context(), s.index))
		require.NoError(w.t, replica.e.flush(w.t.Context())) // Drop does not change the index
	}
	s.log = nil
}

// split shares the rows on the first node, and copies them on the second.
func (w *sizeWalk) split(i int) {
	parent, key := w.shards[i], sizedRow(1+w.rng.IntN(sizedRows-1))
	if key <= parent.span.Start || !parent.span.Contains(key) {
		return
	}
	w.lastID++
	parent.index++
	child := &sizedShard{id: w.lastID, span: meta.Span{Start: key, End: parent.span.End}, index: parent.index}
	for node, left := range parent.replicas {
		whole, before := left.size, w.nodes[node].view(left)
		held, err := before.Held()
		require.NoError(w.t, errors.Join(err, before.Close(), left.ApplySplit(&consensus.Batch{Index: parent.index, Term: 1}, key)))
		right, v := w.nodes[node].shard(child.id), w.nodes[node].view(left)
		require.NoError(w.t, v.Hold(held))
		if node == 0 {
			ok, err := v.Share(right, child.span, child.span.End, v.State())
			require.NoError(w.t, err)
			require.True(w.t, ok)
		} else {
			var b bytes.Buffer
			require.NoError(w.t, v.WritePart(&b, key, child.span.End, v.State()))
			install(w.t, right, b.Bytes())
		}
		require.NoError(w.t, errors.Join(v.Close(), left.Drop(key, child.span.End, nil)))
		if whole.isReplicated && whole.isKnown {
			require.Equal(w.t, whole.bytes(), left.SizeBytes()+right.SizeBytes())
		}
		child.replicas[node] = right
	}
	parent.span.End = key
	w.shards = slices.Insert(w.shards, i+1, child)
	w.flush(parent)
	w.flush(child)
}

func (w *sizeWalk) merge(i int) {
	if i+1 == len(w.shards) {
		return
	}
	left, right := w.shards[i], w.shards[i+1]
	left.index++
	for node, into := range left.replicas {
		from := right.replicas[node]
		a, b, v := into.size, from.size, w.nodes[node].view(from)
		require.NoError(w.t, into.Absorb(&consensus.Batch{Index: left.index, Term: 1}, v, right.span.Start, right.span.End))
		require.NoError(w.t, errors.Join(v.Close(), from.Destroy()))
		if a.isKnown && b.isKnown && a.isReplicated == b.isReplicated {
			require.Equal(w.t, a.bytes()+b.bytes(), into.SizeBytes())
		}
	}
	left.span.End = right.span.End
	w.shards = slices.Delete(w.shards, i+1, i+2)
	w.flush(left)
}

// crash loses what a node has not flushed, which may be the checkpoint of flushed versions, and replays the logs.
func (w *sizeWalk) crash(node int) {
	r := w.nodes[node]
	if w.rng.IntN(2) == 0 {
		require.NoError(w.t, r.e.flush(w.t.Context()))
	}
	r.crash()
	for _, s := range w.shards {
		s.replicas[node] = r.s
		if s.id != r.s.id {
			s.replicas[node] = r.shard(s.id)
		}
		w.catchUp(s, s.replicas[node], 1+w.rng.IntN(3))
	}
}

// sendSnapshot replaces a replica by a snapshot of the other.
func (w *sizeWalk) sendSnapshot(s *sizedShard, node int) {
	require.NoError(w.t, s.replicas[node].Destroy())
	s.replicas[node] = w.nodes[node].shard(s.id)
	if w.rng.IntN(2) == 0 {
		install(w.t, s.replicas[node], snapshot(w.t, s.replicas[1-node]))
		return
	}
	// While a split is pending, a snapshot is the part of the store that the shard still has.
	var b bytes.Buffer
	v := w.nodes[1-node].view(s.replicas[1-node])
	require.NoError(w.t, errors.Join(v.WritePart(&b, s.span.Start, s.span.End, v.State()), v.Close()))
	install(w.t, s.replicas[node], b.Bytes())
	w.flush(s)
}

// recount recounts the store of a rig, and returns its row keys.
func (r *rig) recount() []string {
	r.t.Helper()
	ok, err := r.s.Recount(r.t.Context(), all(), func(command []byte) bool { return r.apply(command)[0].Verdict == Done })
	require.NoError(r.t, err)
	require.True(r.t, ok)
	return r.s.RowKeys()
}

func TestRowKeysKeepAttachmentsWithTheirRow(t *testing.T) {
	large, long := strings.Repeat("v", 1000), strings.Repeat("k", maxCellKeyBytes)
	for name, c := range map[string]struct{ written, want []string }{
		"two attachments":             {[]string{"a", "b", attachedTo("b"), AttachmentKey("b", [16]byte{2}, 0), "c"}, []string{"a", "b", "c"}},
		"an owner that is collected":  {[]string{"a", attachedTo("b"), "c"}, []string{"a", "b", "c"}},
		"a row before the attachment": {[]string{"a", "b", "b\x00", attachedTo("b"), "c"}, []string{"a", "b", "c"}},
		"long keys":                   {[]string{"a", long + "1", long + "2", "z"}, []string{"a", long, "z"}},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			for _, key := range c.written {
				r.apply(r.put(1, 10, key, large))
			}
			require.Equal(t, c.want, r.recount())
		})
	}
}

func TestSplitAmongAttachmentsCostsARecount(t *testing.T) {
	r := newRig(t)
	r.apply(r.put(1, 10, "a", "reference"), r.put(1, 10, attachedTo("a"), strings.Repeat("v", 4*minErrorBytes)))
	r.recount()
	require.NoError(t, r.s.ApplySplit(&consensus.Batch{Index: r.index + 1, Term: 1}, "a\x00"))
	require.True(t, r.s.NeedsRecount(meta.Span{End: "a\x00"}))
}

func TestOvertakenRecountIsRefused(t *testing.T) {
	r := newRig(t)
	r.must(Header{}, replicateSize)
	r.apply(r.put(1, 10, "a", "left"), r.put(1, 10, "z", "right"))
	ok, err := r.s.Recount(t.Context(), all(), func(command []byte) bool {
		r.index++
		require.NoError(t, r.s.ApplySplit(&consensus.Batch{Index: r.index, Term: 1}, "m"))
		return r.apply(command)[0].Verdict == Done
	})
	require.NoError(t, err)
	require.False(t, ok)
}

// Before the size is replicated, a restart does not cost a recount either, and the replicated rows are those that 0.5.0 reads.
func TestLocalSizeOutlivesARestart(t *testing.T) {
	r := newRig(t)
	r.apply(r.put(1, 10, "a", "value"))
	before := snapshot(t, r.s)
	r.recount()
	require.Equal(t, before, snapshot(t, r.s))
	want := r.s.SizeBytes()
	r.flush()
	r.crash()
	require.False(t, r.s.NeedsRecount(all()))
	require.Equal(t, want, r.s.SizeBytes())
}

func TestClearOfFewRowsCostsNoRecount(t *testing.T) {
	r := newRig(t)
	r.must(Header{}, replicateSize)
	for i := range sizedRows {
		r.apply(r.put(1, 10, sizedRow(i), strings.Repeat("v", 1000)))
	}
	r.must(Header{}, clearing(sizedRow(0), sizedRow(10), 0))
	require.False(t, r.s.NeedsRecount(all()))
	r.must(Header{}, clearing(sizedRow(10), sizedRow(sizedRows/2), 0))
	require.True(t, r.s.NeedsRecount(all()))
}
