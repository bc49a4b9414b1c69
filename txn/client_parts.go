package txn

import (
	"context"
	"fmt"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/internal/protocol"
)

// A transaction in one shard commits by one command, which is the cheapest way. The size of a
// command and the number of latches per request are limited. A larger transaction is divided into
// parts, which are prepared like those of different shards. Leaseholders accept several parts of
// one transaction in any case, because shards may merge during a commit.
const (
	// maxLatches is the maximum of latches per request, below the limit of package latch.
	maxLatches = 1<<16 - 16
	// maxPromisedBytes bounds the keys in the record that OneRound writes in parallel with the
	// intents.
	maxPromisedBytes = 2 << 20
)

// splitLargeParts divides the parts that exceed one command.
func splitLargeParts(parts []*shardPart) []*shardPart {
	list := make([]*shardPart, 0, len(parts))
	for _, s := range parts {
		size := protocol.SizeOfAll(s.writes)
		if size <= protocol.MaxCommandBytes && len(s.writes) <= protocol.MaxCommandWrites {
			list = append(list, s)
			continue
		}
		list = append(list, s.split()...)
	}
	return list
}

// split divides a part by its keys. The bounds of each piece extend to its next neighbour, so that
// reads are validated with the piece that contains them.
func (p *shardPart) split() (list []*shardPart) {
	bounds, by := p.bounds, make(slots, 2)
	from, size := 0, 0
	for i := range p.writes {
		n := protocol.SizeOf(&p.writes[i])
		if i > from && (size+n > protocol.MaxPartBytes || i-from == protocol.MaxPartWrites) {
			next := p.writes[i].Key
			list = append(list, &shardPart{shard: p.shard, bounds: meta.Span{Start: bounds.Start, End: next}, writes: p.writes[from:i:i], slots: by})
			bounds.Start, from, size = next, i, 0
		}
		size += n
	}
	return append(list, &shardPart{shard: p.shard, bounds: bounds, writes: p.writes[from:], slots: by})
}

// slots lets two parts of one shard be in progress at a time: one is evaluated while the other one
// is replicated. More would wait for each other's latches, which takes quadratic time. A nil slots
// does not limit.
type slots chan struct{}

// acquire waits for a free slot. A nil slots never waits.
func (t slots) acquire(ctx context.Context) error {
	if t == nil {
		return nil
	}
	select {
	case t <- struct{}{}:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("txn: %w: %w", consensus.ErrRejected, context.Cause(ctx))
	}
}

// release frees the slot of a part that has ended.
func (t slots) release() {
	if t != nil {
		<-t
	}
}

// limitSpans keeps as many spans as a request with that many writes can latch. It appends the others to before,
// the spans that are validated before the request.
func limitSpans(spans, before []meta.Span, writes int) (with, rest []meta.Span) {
	if most := maxLatches - writes; len(spans) > most {
		return spans[:most:most], append(before, spans[most:]...)
	}
	return spans, before
}

// countKeys returns the number of keys that a transaction writes, and their total length.
func countKeys(parts []*shardPart) (keys, bytes int) {
	for _, p := range parts {
		keys += len(p.writes)
		for i := range p.writes {
			bytes += len(p.writes[i].Key)
		}
	}
	return keys, bytes
}
