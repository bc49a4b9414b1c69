package mvcc

import (
	"bytes"
	"fmt"
	"runtime"
	"testing"
	"weak"

	"github.com/klauspost/compress/s2"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

func packed(rows ...string) []byte {
	var p Packer
	for i := 0; i < len(rows); i += 2 {
		p.Add(rows[i], []byte(rows[i+1]))
	}
	return p.Pack()
}

func fillWith(block []byte) part { return func(b []byte) []byte { return AppendFill(b, block) } }

func clearing(start, end string, ts hlc.Timestamp) part {
	return func(b []byte) []byte { return AppendClear(b, start, end, ts) }
}

// A block writes the same rows as single commands, and later commands of its batch see them.
func TestFill(t *testing.T) {
	one, two := newRig(t), newRig(t)
	block := packed("a", "1", "b", "", "c", string(AppendCounter(nil, 5)))
	one.apply(
		command(one.header(1, 10), fillWith(block)),
		command(one.header(2, 11), write(add("c", 3, 0, 100))),
		command(one.header(3, 12), after("a", 10, txn(1)), write(putOf("a", "2"))),
	)
	two.apply(
		command(two.header(1, 10), write(putOf("a", "1")), write(putOf("b", "")), write(Write{Key: "c", Kind: Put, Value: AppendCounter(nil, 5)})),
		command(two.header(2, 11), write(add("c", 3, 0, 100))),
		command(two.header(3, 12), after("a", 10, txn(1)), write(putOf("a", "2"))),
	)
	require.Equal(t, two.contents(), one.contents())
	require.EqualValues(t, 8, one.count("c", 11))
	require.Equal(t, "2", one.get("a", 12))
}

func TestBadBlocks(t *testing.T) {
	r := newRig(t)
	var large Packer
	large.Add("a", bytes.Repeat([]byte{1}, MaxBlockBytes))
	whole := packed("a", "1", "b", "2")
	for name, block := range map[string][]byte{
		"empty": nil, "no rows": packed(), "order": packed("b", "1", "a", "2"), "twice": packed("a", "1", "a", "2"), "no key": packed("", "1"),
		"cut": whole[:len(whole)-1], "not compressed": []byte("what is this"), "too large": large.Pack(), "half a row": s2.Encode(nil, []byte{0, 0, 0, 1, 1, 'a', 3, 'b'}), "fewer rows": s2.Encode(nil, []byte{0, 0, 0, 2, 1, 'a', 2, 'b'}),
	} {
		t.Run(name, func(t *testing.T) {
			require.Equal(t, Malformed, r.do(r.header(1, 10), fillWith(block)).Verdict)
		})
	}
	require.Equal(t, Malformed, r.do(Header{TS: 10}, fillWith(whole)).Verdict, "without a writer")
	require.Equal(t, Done, r.do(r.header(1, 10), fillWith(whole)).Verdict)
	r.closed = 20
	r.must(Header{Closed: 20})
	require.Equal(t, Answer{TooLow, 20}, r.do(r.header(2, 15), fillWith(packed("c", "1"))))
}

// Clear removes exactly a span, once no reader can see it.
func TestClear(t *testing.T) {
	r := newRig(t)
	for i, key := range []string{"a", "b", "b\x00", "bz", "c"} {
		r.must(r.header(uint64(i+1), 10), write(putOf(key, "1")))
		r.must(r.header(uint64(i+1), 20), write(putOf(key, "2")))
	}
	require.Equal(t, Protected, r.do(Header{}, clearing("b", "c", 25)).Verdict)
	require.Equal(t, "2", r.get("b", 30))
	r.must(Header{Closed: 30})
	r.must(Header{}, threshold(25))
	r.must(Header{}, clearing("b", "c", 25))
	for key, want := range map[string]string{"a": "2", "b": "", "b\x00": "", "bz": "", "c": "2"} {
		require.Equal(t, want, r.get(key, 30), fmt.Sprintf("%q", key))
	}
	r.must(r.header(40, 41), write(putOf("b", "new")))
	require.Equal(t, "new", r.get("b", 50))
	require.NoError(t, r.s.Flush(t.Context(), r.index))
	r.crash()
	require.Equal(t, []string{"2", "new", ""}, []string{r.get("a", 50), r.get("b", 50), r.get("bz", 50)})
	r.must(Header{}, clearing("", "", 25))
	require.Equal(t, []string{"", ""}, []string{r.get("a", 50), r.get("b", 50)})
}

// The timestamp cache keeps the span of each block of a load, which must not keep its rows in memory.
func TestSpanDoesNotKeepBlockAlive(t *testing.T) {
	b, err := ParseBlock(largeBlock("a"))
	require.NoError(t, err)
	span, raw := b.span(), weak.Make(&b.raw[0])
	runtime.GC()
	require.Nil(t, raw.Value())
	require.Equal(t, meta.Span{Start: "a0", End: "a7\x00"}, span)
}

// A large block resets the observers of its own rows, and not those of the keys between its runs.
func TestFillLeavesOtherObserversAlone(t *testing.T) {
	r := newRig(t)
	var own, between recordingObserver
	defer r.s.Observe(&own, "b1", "b2", func(uint64) {})()
	defer r.s.Observe(&between, "a2", "b1", func(uint64) {})()
	large := string(make([]byte, ingestBytes))
	r.apply(command(r.header(1, 10), fillWith(packed("a1x", large, "a1y", "", "b1x", ""))))
	require.Len(t, own.events, 1)
	require.Contains(t, own.events[0], "reset")
	require.Empty(t, between.events)
}
