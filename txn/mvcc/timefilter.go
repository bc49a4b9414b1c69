package mvcc

import (
	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"

	"github.com/phantomdb/phantomdb/txn/hlc"
)

// timeProperty is stored with each block and file: the interval of the timestamps of its versions. Releases up to 0.4.0 ignore it, and
// their files pass each filter.
const timeProperty = "phantomdb.time"

func newTimeCollector() pebble.BlockPropertyCollector {
	return sstable.NewBlockIntervalCollector(timeProperty, timeMapper{}, nil)
}

// timeFilter makes an iterator skip the blocks without a version that is stored from one timestamp up to another.
func timeFilter(from, upTo hlc.Timestamp) []pebble.BlockPropertyFilter {
	interval := timeInterval(from, upTo)
	return []pebble.BlockPropertyFilter{sstable.NewBlockIntervalFilter(timeProperty, interval.Lower, interval.Upper, nil)}
}

func timeInterval(from, upTo hlc.Timestamp) sstable.BlockInterval {
	return sstable.BlockInterval{Lower: uint64(min(from, hlc.Max-1)), Upper: uint64(min(upTo, hlc.Max-1)) + 1}
}

// A timeMapper is a sstable.IntervalMapper.
type timeMapper struct{}

func (timeMapper) MapPointKey(key sstable.InternalKey, _ []byte) (interval sstable.BlockInterval, _ error) {
	if ts, ok := storedTime(key.UserKey); ok {
		interval = timeInterval(ts, ts)
	}
	return interval, nil
}

func (timeMapper) MapRangeKeys(sstable.Span) (sstable.BlockInterval, error) {
	return sstable.BlockInterval{}, nil
}

// storedTime returns the timestamp in a Pebble key, if that is the key of a version.
func storedTime(key []byte) (ts hlc.Timestamp, ok bool) {
	n := suffixOffset(key)
	if n < prefixBytes || !table(key[prefixBytes-1]).hasVersions() || len(key)-n != hlc.Size+1 {
		return 0, false
	}
	ts, err := hlc.Descending(key[n : len(key)-1])
	return ts, err == nil
}
