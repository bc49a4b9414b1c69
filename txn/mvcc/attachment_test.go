package mvcc

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/txn/hlc"
)

func attachedTo(owner string) string { return AttachmentKey(owner, [16]byte{1}, 0) }

// liveKeys returns up to limit keys that have a value.
func (r *rig) liveKeys(withAttachments bool, limit int) (keys []string) {
	reader, err := r.s.Reader()
	require.NoError(r.t, err)
	reader.IncludeAttachments(withAttachments)
	_, err = reader.Scan("", "", hlc.Max, 0, func(key string, _ *Version) bool {
		keys = append(keys, key)
		return len(keys) < limit
	})
	require.NoError(r.t, err)
	require.NoError(r.t, reader.Close())
	return keys
}

func (r *rig) storesAttachmentOf(owner string) bool {
	_, found, err := r.s.Attachment(attachedTo(owner))
	require.NoError(r.t, err)
	return found
}

func TestScansVisitAttachmentsOnlyOnRequest(t *testing.T) {
	r := newRig(t)
	keys := []string{attachedTo("a"), "b", "c", attachedTo("c"), attachedTo("d"), "e", attachedTo("e")}
	for _, key := range keys {
		r.apply(r.put(1, 10, key, "v"), r.put(2, 20, key, "v"))
	}
	require.Equal(t, []string{"b", "c", "e"}, r.liveKeys(false, 9))
	for n := range keys {
		require.Equal(t, keys[:n+1], r.liveKeys(true, n+1))
	}
	other := newRig(t)
	install(t, other.s, snapshot(t, r.s))
	require.Equal(t, keys, other.liveKeys(true, 9))
}

func TestAttachmentsAreRemovedLikeOtherVersions(t *testing.T) {
	r := newRig(t)
	for _, owner := range []string{"cleared", "deleted", "kept", "split"} {
		r.apply(r.put(1, 10, attachedTo(owner), "v"))
	}
	r.apply(r.put(2, 20, attachedTo("deleted"), ""))
	r.must(Header{Writer: txn(10), TS: 20}, provisional("v", attachedTo("aborted")))
	r.must(Header{}, conclude(10, 0))
	require.True(t, r.storesAttachmentOf("deleted") && r.storesAttachmentOf("aborted"))

	end, found, err := r.s.Discardable(txn(10), all(), 10)
	require.NoError(t, err)
	require.Equal(t, 1, found)
	r.must(Header{}, func(b []byte) []byte { return AppendDiscard(b, txn(10), "a", end) })
	r.must(Header{Closed: 30})
	r.must(Header{}, threshold(30))
	r.must(Header{}, clearing("c", "d", 30))
	require.NoError(t, r.s.Drop("s", "", nil))
	for ended := false; !ended; {
		_, ended, err = r.s.Sweep(1, all)
		require.NoError(t, err)
	}
	for _, owner := range []string{"aborted", "cleared", "deleted", "kept", "split"} {
		require.Equal(t, owner == "kept", r.storesAttachmentOf(owner), owner)
	}
}

func TestBlockWithAttachmentsIsIngestedInPart(t *testing.T) {
	long := []byte(strings.Repeat("x", ingestBytes/4))
	for _, values := range [][2][]byte{{long, {1}}, {{1}, long}} {
		r := newRig(t)
		var p Packer
		var keys []string
		for i := range 5 {
			owner := fmt.Sprint(i)
			p.Add(owner, values[0])
			p.Add(attachedTo(owner), values[1])
			keys = append(keys, owner, attachedTo(owner))
		}
		fill := command(r.header(1, 10), fillWith(p.Pack()))
		r.apply(fill)
		require.EqualValues(t, 1, r.ingestions())
		require.Equal(t, keys, r.liveKeys(true, 99))
		require.Positive(t, r.s.SizeBytes())
		r.crash()
		r.apply(fill)
		require.Equal(t, keys, r.liveKeys(true, 99))
	}
}
