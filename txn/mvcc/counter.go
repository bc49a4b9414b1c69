package mvcc

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/internal/stats"
)

// encode64 returns n as eight bytes, big-endian.
func encode64(n uint64) []byte { return binary.BigEndian.AppendUint64(nil, n) }

// A counter is the latest version of a counter key.
type counter struct {
	ts hlc.Timestamp
	n  int64
}

// maxCounters bounds the number of counters that a store caches.
const maxCounters = 1 << 12

// versionsDownTo returns the versions of a key, including staged ones, from the latest down to the first one
// below a timestamp.
func (a *applier) versionsDownTo(key string, down hlc.Timestamp) (list []Version, err error) {
	it, err := dbOf(a.s.e).pebble.NewIter(nil)
	if err != nil {
		return nil, err
	}
	reads := stats.Reads{Iterators: 1, Keys: 1}
	for ok := it.SeekPrefixGE(appendVersion(nil, a.space, key, hlc.Max)); ok && err == nil; ok = it.Next() {
		reads.Versions++
		var v Version
		if v, err = versionAt(it); err == nil && !a.state.table.resolveTimestamp(key, &v, id.Key{}) {
			continue
		}
		if err == nil {
			v.Value = slices.Clone(v.Value)
			list = append(list, v)
		}
		if v.TS < down {
			break
		}
	}
	stats.AddReads(reads)
	if err = errors.Join(err, it.Close()); err != nil {
		return nil, err
	}
	for _, v := range a.stagedAt(key) {
		at, found := slices.BinarySearchFunc(list, v.TS, func(o Version, ts hlc.Timestamp) int { return cmp.Compare(ts, o.TS) })
		if found {
			list[at] = v
		} else {
			list = slices.Insert(list, at, v)
		}
	}
	// Staged versions may have added further ones below the timestamp.
	if i := slices.IndexFunc(list, func(v Version) bool { return v.TS < down }); i >= 0 {
		list = list[:i+1]
	}
	return list, nil
}

// stagedAt returns the staged versions of a key in the order of staging.
func (a *applier) stagedAt(key string) (list []Version) {
	for i := range a.fills {
		if v, found := a.fills[i].version(key); found {
			list = append(list, v)
		}
	}
	for i := range a.provisionals {
		if v, found := a.provisionals[i].version(key); found && a.state.table.resolveTimestamp(key, &v, id.Key{}) {
			list = append(list, v)
		}
	}
	for i := range a.staged {
		if a.staged[i].key == key {
			list = append(list, a.staged[i].v)
		}
	}
	return list
}

// checkAdditions checks whether additions keep their counters within their bounds, and raises the header's
// timestamp if necessary. It checks each addition against the state before the command, so a command may
// write such a key only once. The Answer has the verdict that refuses the command, or else the raised timestamp, if any.
// It raises the timestamp only if h.Float is set, and answers TooLow otherwise.
func (a *applier) checkAdditions(h *Header) (Answer, error) {
	if a.writesKeyTwice() {
		return Answer{Verdict: Malformed}, nil
	}
	raised := h.TS
	for i := range a.ops {
		w := &a.ops[i].write
		if a.ops[i].kind != opWrite && a.ops[i].kind != opIntent || w.Kind != Add {
			continue
		}
		c, ok, err := a.latestCounter(w.Key)
		if err != nil {
			return Answer{}, err
		}
		if !ok {
			return Answer{Verdict: NoCounter}, nil
		}
		floor := c.ts
		// A bounded addition is checked against the latest value. It must be above that version, because the value may
		// have been different before.
		if a.ops[i].kind == opIntent && c.ts >= h.TS && !w.bounded() {
			if floor, err = a.latestPutFrom(w.Key, h.TS); err != nil {
				return Answer{}, err
			}
		}
		if floor >= raised {
			raised = floor.Next()
		}
		if !a.staysInBounds(h.Writer, w, c.n) {
			return Answer{Verdict: OutOfRange}, nil
		}
	}
	switch {
	case raised == h.TS:
		return Answer{}, nil
	case !h.Float:
		return Answer{TooLow, raised.Prev()}, nil
	}
	h.TS = raised
	return Answer{TS: raised}, nil
}

// bounded reports whether an addition has a bound in the direction of its Delta.
func (w *Write) bounded() bool {
	return w.Delta < 0 && w.Min > math.MinInt64 || w.Delta > 0 && w.Max < math.MaxInt64
}

// latestPutFrom returns the timestamp of the latest version of a counter at or above from that is not an
// addition, zero if there is none. An addition below such a version would not affect the versions above it.
func (a *applier) latestPutFrom(key string, from hlc.Timestamp) (hlc.Timestamp, error) {
	list, err := a.versionsDownTo(key, from)
	for i := range list {
		if v := &list[i]; v.TS >= from && !v.Added {
			return v.TS, err
		}
	}
	return 0, err
}

// writesKeyTwice reports whether a command writes a key more than once.
func (a *applier) writesKeyTwice() bool {
	if len(a.ops) == 1 {
		return false
	}
	keys := make(map[string]bool, len(a.ops))
	for i := range a.ops {
		o := &a.ops[i]
		if o.kind != opWrite && o.kind != opIntent {
			continue
		}
		if keys[o.write.Key] {
			return true
		}
		keys[o.write.Key] = true
	}
	return false
}

// latestCounter returns the latest version of a counter, and false if its value is not a counter. It caches the
// result, and records the batch's index as that of the latest addition.
func (a *applier) latestCounter(key string) (c counter, ok bool, err error) {
	a.s.lastAddition = a.index
	if c, ok = a.s.counters[key]; ok {
		return c, true, nil
	}
	list, err := a.versionsDownTo(key, hlc.Max)
	if err != nil || len(list) == 0 {
		return c, err == nil, err
	}
	n, ok := Counter(&list[0])
	if ok {
		a.cacheCounter(key, counter{list[0].TS, n})
	}
	return counter{list[0].TS, n}, ok, nil
}

// cacheCounter caches the latest version of a counter. If the cache is full, it empties it first.
func (a *applier) cacheCounter(key string, c counter) {
	if len(a.s.counters) >= maxCounters {
		clear(a.s.counters)
	}
	a.s.counters[key] = c
}

// staysInBounds reports whether a counter of value n stays within bounds after the addition w, whichever additions of
// other transactions commit. It checks only the bound in the direction of w.Delta.
func (a *applier) staysInBounds(writer id.Key, w *Write, n int64) bool {
	low, high := n, n
	list, _ := intentTreeOf(a.s).Get(w.Key)
	for _, i := range list {
		if i.Write.Kind != Add || i.Txn.Key == writer {
			continue
		}
		if i.Write.Delta < 0 {
			low = addSaturating(low, i.Write.Delta)
		} else {
			high = addSaturating(high, i.Write.Delta)
		}
	}
	low, high = addSaturating(low, min(0, w.Delta)), addSaturating(high, max(0, w.Delta))
	if w.Delta < 0 {
		return low >= w.Min && low > math.MinInt64
	}
	return high <= w.Max && high < math.MaxInt64
}

// addSaturating returns a + b, or the nearest representable integer if that overflows.
func addSaturating(a, b int64) int64 {
	switch {
	case b > 0 && a > math.MaxInt64-b:
		return math.MaxInt64
	case b < 0 && a < math.MinInt64-b:
		return math.MinInt64
	}
	return a + b
}

// addToCounter stages a version that adds delta to the one before it. Intents of additions can exist side by
// side, so there may be later versions already. These grow by delta too. No transaction has read them,
// because this transaction's intent was still there.
func (a *applier) addToCounter(key string, ts hlc.Timestamp, writer id.Key, delta int64) error {
	c, ok, err := a.latestCounter(key)
	switch {
	case err != nil:
		return err
	case !ok:
		return fmt.Errorf("cannot add to key %q: its value is not a counter", key)
	case c.ts < ts:
		a.stageVersion(key, Version{TS: ts, Writer: writer, Added: true, Value: AppendCounter(nil, c.n+delta)})
		a.cacheCounter(key, counter{ts, c.n + delta})
		return nil
	}
	list, err := a.versionsDownTo(key, ts)
	if err != nil {
		return err
	}
	if i := len(list) - 1; list[i].TS < ts { // the version to which it adds
		n, ok := Counter(&list[i])
		if !ok {
			return fmt.Errorf("cannot add to key %q at %v: its previous value is not a counter", key, ts)
		}
		list[i] = Version{TS: ts, Writer: writer, Added: true, Value: AppendCounter(nil, n)}
		if i > 0 && list[i-1].TS == ts {
			list = list[:i]
			list[i-1].Others = append(slices.Clone(list[i-1].Others), writer)
		}
	} else if list[i].TS == ts {
		list[i].Others = append(slices.Clone(list[i].Others), writer)
	} else {
		list = append(list, Version{TS: ts, Writer: writer, Added: true, Value: AppendCounter(nil, 0)})
	}
	for i := range list {
		n, ok := Counter(&list[i])
		if !ok || list[i].Deleted {
			return fmt.Errorf("cannot add to key %q at %v: its value at %v is not a counter", key, ts, list[i].TS)
		}
		list[i].Value = AppendCounter(nil, n+delta)
	}
	for i := range slices.Backward(list) {
		a.stageVersion(key, list[i])
	}
	return nil
}

// Counter returns the value of a counter, zero if the key has no value. It returns false if the value is not
// a counter.
func Counter(v *Version) (n int64, ok bool) {
	if !v.Exists() {
		return 0, true
	}
	if len(v.Value) != counterBytes {
		return 0, false
	}
	return int64(binary.BigEndian.Uint64(v.Value)), true
}

// AppendCounter appends the value of a counter.
func AppendCounter(b []byte, n int64) []byte { return binary.BigEndian.AppendUint64(b, uint64(n)) }
