package simulation

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// restTime is for how long nothing may change in a cluster at rest. That is three rounds of splits by size, and more load windows than a
// merge waits for.
const restTime = 6 * time.Second

// checkRest checks that shards and leaders come to rest without writes, and that the number of shards then suits the data. The wait is
// long, so only runs with tiny shards make it.
func (w *world) checkRest() {
	if w.ShardBytes == 0 || w.result.Failed {
		return
	}
	w.note("no more writes")
	check, changed, since := "rest", w.view().Changed, time.Now()
	err := w.await(func() error {
		if view := w.view(); view.Changed != changed {
			changed, since = view.Changed, time.Now()
		}
		if quiet := min(time.Since(since), time.Since(w.lastNewLeader)); quiet < restTime {
			check = "rest"
			return fmt.Errorf("%v without writes, and the last change of %d shards or their leaders was %v ago", settleLimit, len(w.view().Shards()), quiet)
		}
		check = "number of shards"
		err := w.unsuitableShardCount()
		if err != nil {
			time.Sleep(time.Second) // it reads all rows
		}
		return err
	})
	if err != nil {
		w.fail(check, "%v", err)
	}
}

// unsuitableShardCount returns an error unless the number of shards is near their bytes divided by ShardBytes. It counts the bytes itself,
// because the sizes that stores report are under test.
func (w *world) unsuitableShardCount() error {
	var shards, kept, stored int64
	err := w.eachShard(func(s *meta.Shard, list []replica) error {
		bytes, largestRow, err := list[0].storedBytes(s.Span)
		// A row is never divided, and neither is the catalog.
		if err == nil && s.Span.Start > catalog.Prefix && bytes > 2*w.ShardBytes+largestRow {
			err = fmt.Errorf("it has %d bytes for a limit of %d, and at most %d in one row", bytes, w.ShardBytes, largestRow)
		}
		shards++
		stored += bytes
		if s.Pinned || w.bootShards[s.Span.Start] {
			kept++
		}
		if err == nil && s.Span.Contains(sagaHome) {
			var sagaBytes int64
			sagaBytes, _, err = list[0].storedBytes(meta.Span{Start: sagaHome, End: min(sagaHome+"\xff", cmp.Or(s.Span.End, "\xff"))})
			if sagaBytes > 0 {
				kept += 2 // orchestrators go on renewing and reading their leases there, and only cold shards merge
			}
		}
		return err
	})
	// Two neighbours that do not merge have 5/8 of the limit. Each boundary that must stay can leave one shard without a partner.
	if most := kept + 2*(stored/(w.ShardBytes/2)); err == nil && shards > most {
		return fmt.Errorf("%d shards for %d bytes, a limit of %d and %d boundaries that must stay, expected at most %d", shards, stored, w.ShardBytes, kept, most)
	}
	return err
}

// storedBytes returns the bytes of all versions in a span, and those of the row that has most, with its attachments.
func (r replica) storedBytes(span meta.Span) (all, largestRow int64, err error) {
	reader, err := r.Reader()
	if err != nil {
		return 0, 0, err
	}
	rows := map[string]int64{}
	reader.IncludeAttachments(true)
	err = reader.Versions(span.Start, span.End, 0, hlc.Max, func(key string, v *mvcc.Version) bool {
		bytes, row := int64(len(key)+len(v.Value)), strings.Clone(mvcc.OwnerOf(key)) // the key is only valid during the call
		all += bytes
		rows[row] += bytes
		largestRow = max(largestRow, rows[row])
		return true
	})
	return all, largestRow, errors.Join(err, reader.Close())
}
