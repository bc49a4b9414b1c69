package mvcc

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/harness/slowtest"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/internal/rowcache"
)

// A loggedBatch is a batch with its results.
type loggedBatch struct {
	b       consensus.Batch
	headers []Header
	ops     [][]operation
	answers []Answer
	bytes   int64 // the size of the store after it, 0 until it was applied
}

// A walker generates random operations on a store, and checks their results.
type walker struct {
	*rig
	rng  *rand.Rand
	m    *model
	log  []loggedBatch // from index 1 on
	now  hlc.Timestamp
	seq  uint64
	txns []id.Key // all writers
	seen map[Verdict]int
	obs  *mirror
}

// A store and the model agree after random commands, sweeps, power losses and snapshots.
func TestRandomCommands(t *testing.T) {
	slowtest.Mark(t)
	const steps = 250
	walks := uint64(4)
	if harness.CurrentMode() == harness.ModeStandard {
		walks = 8
	}
	first := harness.Seed()
	t.Logf("seeds %d to %d; PHANTOM_SEED=%d repeats them", first, first+walks-1, first)
	seen := map[Verdict]int{}
	for i := range walks {
		t.Run(fmt.Sprint("seed=", first+i), func(t *testing.T) {
			w := &walker{rig: newRig(t), rng: rand.New(rand.NewPCG(first+i, 3)), m: newModel(), now: 100, seen: seen}
			w.rowCacheBytes = []int64{0, rowcache.MinBytes, 0, -1}[i%4]
			w.crash()
			w.observe()
			w.log = []loggedBatch{{b: consensus.Batch{Index: 1, Term: 1, Commands: [][]byte{command(Header{}, replicateSize)}}, answers: []Answer{{}}}}
			w.applyBatch(&w.log[0])
			for range steps {
				w.step()
			}
			w.checkCollected()
			w.check(w.m)
			w.obs.check(w)
		})
	}
	for v := Done; v <= Ended; v++ {
		require.True(t, v == Malformed || v == Missing || seen[v] > 0, "no command was %v: %v", v, seen)
	}
}

func (w *walker) one(n int) bool { return w.rng.IntN(n) == 0 }

func (w *walker) step() {
	commands := make([]int, 1+w.rng.IntN(4))
	l := loggedBatch{b: consensus.Batch{Index: w.index + 1, Term: w.m.lease + 1}}
	for range commands {
		h, ops := w.command()
		l.headers, l.ops = append(l.headers, h), append(l.ops, ops)
		if puts(ops) && w.one(2) {
			l.b.Commands = append(l.b.Commands, command(h, fill(ops)))
		} else {
			l.b.Commands = append(l.b.Commands, encodeOps(h, ops))
		}
		a := w.m.run(h, ops)
		l.answers = append(l.answers, a)
		w.seen[a.Verdict]++
	}
	if w.one(4) {
		l.b.Rows = []consensus.Row{{Key: []byte("host"), Value: fmt.Append(nil, l.b.Index)}}
	}
	w.log = append(w.log, l)
	w.applyBatch(&w.log[len(w.log)-1])
	for i, key := range w.m.keys() {
		if (i+int(w.index))%3 == 0 {
			w.checkNewest(w.m, key)
		}
	}
	switch w.rng.IntN(24) {
	case 0:
		require.NoError(w.t, w.s.Flush(w.t.Context(), w.index))
	case 1:
		_, err := dbOf(w.e).pebble.AsyncFlush()
		require.NoError(w.t, err)
	case 2, 3, 4:
		_, _, err := w.s.Sweep(1+w.rng.IntN(20), all)
		require.NoError(w.t, err)
	case 5:
		w.losePower()
	case 6:
		w.replace()
	case 7, 8:
		w.check(w.m)
		w.obs.check(w)
	}
}

// applyBatch applies a batch. The results must equal those of the model.
func (w *walker) applyBatch(l *loggedBatch) {
	results := make([]consensus.Result, len(l.b.Commands))
	require.NoError(w.t, w.s.Apply(&l.b, results))
	w.index = l.b.Index
	for i := range results {
		got, err := ParseAnswer(results[i].Data)
		require.NoError(w.t, err)
		require.Equal(w.t, l.answers[i], got, "index %d: %+v %+v", l.b.Index, l.headers, l.ops)
	}
	if l.bytes == 0 {
		l.bytes = w.s.SizeBytes()
	}
	require.Equal(w.t, l.bytes, w.s.SizeBytes(), "the size after the replay of index %d", l.b.Index)
}

// puts reports whether a command only puts values, as in a bulk load.
func puts(ops []operation) bool {
	return len(ops) > 0 && !slices.ContainsFunc(ops, func(o operation) bool { return o.kind != opWrite || o.write.Kind != Put })
}

// fill encodes Put operations as one Block.
func fill(ops []operation) part {
	ops = slices.SortedFunc(slices.Values(ops), func(a, b operation) int { return strings.Compare(a.write.Key, b.write.Key) })
	var p Packer
	for _, o := range ops {
		p.Add(o.write.Key, o.write.Value)
	}
	return func(b []byte) []byte { return AppendFill(b, p.Pack()) }
}

func encodeOps(h Header, ops []operation) []byte {
	b := AppendHeader(nil, &h)
	for i := range ops {
		switch o := &ops[i]; o.kind {
		case opWrite:
			b = AppendWrite(b, &o.write)
		case opIntent:
			b = AppendIntent(b, o.anchor, &o.write)
		case opResolve:
			b = AppendResolve(b, o.txn.Key, o.write.Key, o.ts)
		case opPreventIntent:
			b = AppendPreventIntent(b, o.txn.Key, o.write.Key)
		case opRecord:
			b = AppendRecord(b, o.record)
		case opDeleteRecord:
			b = AppendDeleteRecord(b, o.txn)
		case opLease:
			b = AppendLease(b, o.n)
		case opFence:
			b = AppendFence(b, o.n, o.m)
		case opThreshold:
			b = AppendThreshold(b, o.ts)
		case opProtect:
			b = AppendProtect(b, o.n, o.ts, hlc.Timestamp(o.m))
		case opUnprotect:
			b = AppendUnprotect(b, o.n)
		case opProvisional:
			var p Packer
			for i, key := range o.block.keys {
				if o.block.value(i) == nil {
					p.Delete(key)
				} else {
					p.Add(key, o.block.value(i))
				}
			}
			b = AppendProvisional(b, o.anchor, p.Pack())
		case opOutcome:
			b = AppendOutcome(b, o.txn.Key, o.ts)
		case opDiscard:
			b = AppendDiscard(b, o.txn.Key, o.write.Key, o.end)
		case opDeleteProvisional:
			b = AppendDeleteProvisional(b, o.txn.Key)
		}
	}
	return b
}

// below returns a random timestamp below now.
func (w *walker) below(most int) hlc.Timestamp { return w.now - hlc.Timestamp(w.rng.IntN(most)) }

// text returns a key for values, and counter one for counters.
func (w *walker) text() string { return string("abcdefgh"[w.rng.IntN(8)]) }
func (w *walker) counter() string {
	return []string{"n", "n\x00", "o"}[w.rng.IntN(3)]
}

func (w *walker) header() Header {
	w.now += hlc.Timestamp(w.rng.IntN(4))
	w.seq++
	h := Header{Lease: w.m.lease, TS: w.below(8), Float: w.one(3)}
	if w.one(20) {
		h.Lease += uint64(w.rng.IntN(3)) - 1
	}
	if w.one(3) {
		h.Closed = w.below(40)
	}
	if w.one(10) {
		h.Reads = w.now + hlc.Timestamp(w.rng.IntN(10))
	}
	node := uint64(1 + w.rng.IntN(3))
	h.Writer = id.Key{Node: node, Epoch: w.m.fences[node] + 1, Seq: w.seq, Start: h.TS - hlc.Timestamp(w.rng.IntN(30))}
	if w.one(20) {
		h.Writer.Epoch -= uint64(w.rng.IntN(2))
	}
	if w.one(20) {
		h.Writer.Start = w.m.threshold + hlc.Timestamp(w.rng.IntN(2))
	}
	return h
}

// command generates a command that a leaseholder could have proposed. At keys with intents of other
// transactions it only writes additions, and it puts no counter below others.
func (w *walker) command() (Header, []operation) {
	h := w.header()
	var ops []operation
	switch n := w.rng.IntN(100); {
	case n < 30:
		ops = w.writes(opWrite)
	case n < 42:
		ops = w.writes(opIntent)
	case n < 52:
		ops = []operation{{kind: opWrite, write: w.addition()}}
	case n < 62:
		ops = []operation{{kind: opIntent, anchor: "a", write: w.addition()}}
	case n < 65:
		key := w.counter()
		if len(w.m.intents[key]) == 0 && len(w.m.versions(key)) > 0 {
			h.TS = max(h.TS, w.m.versions(key)[0].TS+1)
			ops = []operation{{kind: opWrite, write: Write{Key: key, Kind: Delete}}}
			if w.one(2) {
				ops[0].write = Write{Key: key, Kind: Put, Value: AppendCounter(nil, int64(w.rng.IntN(50)))}
			}
		}
	case n < 68:
		if key := w.shared(); !w.m.hasOpenWrite(key, id.Key{}) {
			if list := w.m.versions(key); len(list) > 0 {
				h.TS = max(h.TS, list[0].TS+1)
			}
			ops = []operation{{kind: opWrite, write: Write{Key: key, Kind: Delete}}}
			if !w.one(4) {
				ops[0].write = putOf(key, fmt.Sprint("shared ", w.seq))
			}
		}
	case n < 73:
		h, ops = w.provisional(h)
	case n < 76:
		return Header{}, w.resolveProvisional()
	case n < 87:
		return Header{}, w.resolves()
	case n < 90:
		return Header{Lease: h.Lease, Closed: h.Closed}, w.resolveTransaction()
	default:
		return Header{Lease: h.Lease, Closed: h.Closed}, w.states()
	}
	w.txns = append(w.txns, h.Writer)
	return h, ops
}

// shared returns a key that is also written with provisional versions.
func (w *walker) shared() string { return string("pqrs"[w.rng.IntN(4)]) }

// provisional makes a transaction, often one that has done so before, write where no other open one
// has written.
func (w *walker) provisional(h Header) (Header, []operation) {
	for _, txn := range slices.SortedFunc(maps.Keys(w.m.provisional), id.Key.Compare) {
		if w.one(2) {
			h.Writer = txn
		}
	}
	for _, txn := range slices.SortedFunc(maps.Keys(w.m.ended), id.Key.Compare) {
		if w.one(20) {
			h.Writer = txn
		}
	}
	var p Packer
	for _, key := range []string{"p", "q", "r", "s"} {
		if w.one(2) || w.m.hasOpenWrite(key, h.Writer) {
			continue
		}
		if list := w.m.versions(key); len(list) > 0 {
			h.TS = max(h.TS, list[0].TS+1)
		}
		if w.one(4) {
			p.Delete(key)
		} else {
			p.Add(key, fmt.Append(nil, "provisional ", w.seq))
		}
	}
	for _, e := range w.m.provisional[h.Writer] {
		h.TS = max(h.TS, e.ts+hlc.Timestamp(w.rng.IntN(2)))
	}
	if p.rows == 0 {
		return h, nil
	}
	block, err := ParseBlock(p.Pack())
	require.NoError(w.t, err)
	return h, []operation{{kind: opProvisional, anchor: "a", block: block}}
}

// resolveProvisional ends a transaction with provisional versions, or removes the rest of one.
func (w *walker) resolveProvisional() []operation {
	open := slices.SortedFunc(maps.Keys(w.m.provisional), id.Key.Compare)
	ended := slices.SortedFunc(maps.Keys(w.m.ended), id.Key.Compare)
	if len(open) > 0 && (len(ended) == 0 || w.one(2)) {
		o := operation{kind: opOutcome, txn: id.Txn{Key: open[w.rng.IntN(len(open))]}}
		if !w.one(3) {
			for _, e := range w.m.provisional[o.txn.Key] {
				o.ts = max(o.ts, e.ts)
			}
			if w.one(2) {
				o.ts = max(o.ts, w.now) + hlc.Timestamp(w.rng.IntN(4))
			}
			o.ts = max(o.ts, w.m.threshold+1)
		}
		return []operation{o}
	}
	if len(ended) == 0 {
		return []operation{{kind: opOutcome, txn: id.Txn{Key: txn(2)}, ts: 7}}
	}
	at := id.Txn{Key: ended[w.rng.IntN(len(ended))]}
	if w.m.ended[at.Key].Status == Aborted && !w.one(4) {
		return []operation{{kind: opDiscard, txn: at, write: Write{Key: ""}, end: "z"}, {kind: opDeleteProvisional, txn: at}}
	}
	if w.m.ended[at.Key].Status == Aborted {
		return []operation{{kind: opDiscard, txn: at, write: Write{Key: "p"}, end: "r"}}
	}
	return []operation{{kind: opDeleteProvisional, txn: at}}
}

func (w *walker) writes(kind byte) (ops []operation) {
	for i, key := range []string{w.text(), w.text()} {
		if i > 0 && (w.one(2) || ops[0].write.Key == key) {
			continue
		}
		o := operation{kind: kind, write: Write{Key: key, Kind: Delete}}
		if !w.one(4) {
			o.write.Kind, o.write.Value = Put, fmt.Appendf(nil, "some text %d", w.seq) // longer than a counter
			if w.one(20) {                                                             // so that files are written
				o.write.Value = []byte(strings.Repeat(string(o.write.Value), 5000))
			}
		}
		if kind == opIntent {
			o.anchor = key
		}
		ops = append(ops, o)
	}
	return ops
}

// addition adds to a counter, or to a text, which is an error.
func (w *walker) addition() Write {
	key := w.counter()
	if v, _ := w.m.at("a", hlc.Max, 0); w.one(10) && v.Exists() {
		key = "a"
	}
	return add(key, int64(w.rng.IntN(41)-20), -60, 60)
}

func (w *walker) resolves() (ops []operation) {
	for _, key := range slices.Sorted(maps.Keys(w.m.intents)) {
		for _, i := range w.m.intents[key] {
			if len(ops) == 3 || !w.one(3) {
				continue
			}
			o := operation{kind: opResolve, txn: id.Txn{Key: i.Txn.Key}, write: Write{Key: key}}
			if !w.one(3) {
				o.ts = i.TS + hlc.Timestamp(w.rng.IntN(6))
			}
			ops = append(ops, o)
		}
	}
	return append(ops, operation{kind: opResolve, txn: id.Txn{Key: txn(1)}, write: Write{Key: "none"}, ts: 5})
}

// resolveTransaction resolves a transaction.
func (w *walker) resolveTransaction() []operation {
	key := id.Key{Node: 1, Epoch: 1, Seq: uint64(w.rng.IntN(6)), Start: w.below(40)}
	if len(w.m.records) > 0 && w.one(2) {
		all := slices.SortedFunc(maps.Keys(w.m.records), func(a, b id.Txn) int { return a.Key.Compare(b.Key) })
		at := all[w.rng.IntN(len(all))]
		if w.one(2) && w.m.records[at].Status != Aborted {
			return []operation{{kind: opDeleteRecord, txn: at}}
		}
		key = at.Key
	}
	rec := &Record{Txn: id.Txn{Key: key, Anchor: "a"}, Status: Committed, TS: w.now, Promised: []string{"a", "b"}}
	if w.one(2) {
		rec.Status, rec.Promised = Aborted, nil
	}
	if w.one(3) {
		return []operation{{kind: opPreventIntent, txn: id.Txn{Key: key}, write: Write{Key: w.text()}}}
	}
	return []operation{{kind: opRecord, record: rec}, {kind: opPreventIntent, txn: id.Txn{Key: key}, write: Write{Key: "b"}}}
}

func (w *walker) states() []operation {
	switch w.rng.IntN(8) {
	case 0:
		return []operation{{kind: opLease, n: max(1, w.m.lease+uint64(w.rng.IntN(4))) - 1}}
	case 1:
		node := uint64(1 + w.rng.IntN(3))
		return []operation{{kind: opFence, n: node, m: max(2, w.m.fences[node]+uint64(w.rng.IntN(5))) - 2}}
	case 2:
		return []operation{{kind: opProtect, n: uint64(w.rng.IntN(3)), ts: w.below(60), m: uint64(w.now + 50)}}
	case 3, 4:
		return []operation{{kind: opUnprotect, n: uint64(w.rng.IntN(3))}}
	}
	ts := min(w.below(60), w.m.oldest()) // as a leaseholder ensures
	for !w.one(4) && !w.m.mayGoUp(ts) {
		ts -= 5
	}
	return []operation{{kind: opThreshold, ts: ts}}
}

// losePower simulates a power loss. The store must be at some index that is at least the
// one reported as durable. The log from there on restores its state.
func (w *walker) losePower() {
	durable, applied := w.s.Durable(), w.index
	require.LessOrEqual(w.t, durable, applied)
	lost := w.fs.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: w.rng.IntN(101), RNG: w.rng})
	require.NoError(w.t, w.e.Close())
	w.fs = lost
	w.open()
	require.GreaterOrEqual(w.t, w.index, durable)
	require.LessOrEqual(w.t, w.index, applied)
	require.Equal(w.t, w.index, w.s.Durable(), "all that a crash left")
	then := newModel()
	for i := range w.log[:w.index] {
		for j := range w.log[i].ops {
			then.run(w.log[i].headers[j], w.log[i].ops[j])
		}
	}
	w.check(then)
	w.observe()
	for w.index < applied {
		w.applyBatch(&w.log[w.index])
	}
	w.check(w.m)
}

// replace continues with another store, which installs a snapshot of this one.
func (w *walker) replace() {
	other := newRig(w.t)
	w.obs.stop()
	b := snapshot(w.t, w.s)
	w.rig = other
	w.observe()
	install(w.t, other.s, b)
	other.index = other.s.Applied()
	require.Equal(w.t, w.log[w.index-1].bytes, w.s.SizeBytes())
	w.check(w.m)
}
