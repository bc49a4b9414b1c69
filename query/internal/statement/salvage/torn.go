package salvage

import (
	"context"
	"errors"

	"github.com/phantomdb/phantomdb/txn/commit"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// The logs of a lone survivor end at different times. So it can have the versions of a transaction in one shard, and not even its intents
// in another: the transaction is torn. Its record names its keys, but is removed within a second. The logs keep it longer.

// writeSets has the transactions in several shards that the logs or the records name.
type writeSets map[id.Key]writeSet

type writeSet struct {
	anchor   string
	promised []string // empty for a large transaction, or if no record was found
}

func (w writeSets) add(txn id.Txn, promised []string) {
	if len(promised) >= len(w[txn.Key].promised) {
		w[txn.Key] = writeSet{txn.Anchor, promised}
	}
}

// recentCommits are the transactions with versions above some time.
type recentCommits struct {
	newest hlc.Timestamp
	// overwriters has, for each of them, those that have written the next version of one of its keys.
	overwriters map[id.Key][]id.Key
	commits     map[participant]hlc.Timestamp
}

// A participant is a piece in which a transaction has versions.
type participant struct {
	txn   id.Key
	piece *piece
}

// findRecentCommits reads the versions above a timestamp.
func findRecentCommits(ctx context.Context, list pieces, after hlc.Timestamp) (recentCommits, error) {
	c := recentCommits{newest: after, overwriters: map[id.Key][]id.Key{}, commits: map[participant]hlc.Timestamp{}}
	link := func(writer, overwriter id.Key) {
		known := c.overwriters[writer]
		if !overwriter.Zero() && (len(known) == 0 || known[len(known)-1] != overwriter) {
			known = append(known, overwriter)
		}
		c.overwriters[writer] = known
	}
	for p := range list.stored {
		r, err := p.store.Reader()
		if err != nil {
			return c, err
		}
		r.IncludeAttachments(true)
		var lastKey string
		var overwriter id.Key
		err = r.Versions(p.Start, p.End, after, hlc.Max, func(key string, v *mvcc.Version) bool {
			if key != lastKey {
				overwriter = id.Key{}
			}
			link(v.Writer, overwriter)
			for _, other := range v.Others { // the version of a counter has the additions of all
				link(v.Writer, other)
				link(other, v.Writer)
			}
			lastKey, overwriter = key, v.Writer
			c.commits[participant{v.Writer, p}] = v.TS
			c.newest = max(c.newest, v.TS)
			return true
		})
		if err := errors.Join(err, r.Close(), context.Cause(ctx)); err != nil {
			return c, err
		}
	}
	return c, nil
}

// findOmitted returns the torn transactions among the recent ones, and all that have built on their rows. Their pieces are then complete
// only below them. recovered is the result of recoverTransactions.
func (s *Survivors) findOmitted(recent recentCommits, written writeSets, recovered map[id.Key]*openTxn) (map[id.Key]bool, error) {
	for p := range s.pieces.stored {
		p.store.Records(func(r *mvcc.Record) bool {
			written.add(r.Txn, r.Promised)
			return true
		})
	}
	var queue []id.Key
	for txn := range recent.overwriters {
		torn, err := s.isTorn(txn, written, recovered[txn])
		if err != nil {
			return nil, err
		}
		if torn {
			queue = append(queue, txn)
		}
	}
	omitted := map[id.Key]bool{}
	for ; len(queue) > 0; queue = queue[1:] {
		if txn := queue[0]; !omitted[txn] {
			omitted[txn] = true
			queue = append(queue, recent.overwriters[txn]...)
		}
	}
	for part, ts := range recent.commits {
		if omitted[part.txn] {
			part.piece.complete = min(part.piece.complete, ts.Prev())
		}
	}
	return omitted, nil
}

// isTorn reports whether the pieces lack a write of a transaction that has versions in them. recovered is nil unless it was open. Pieces
// that are lost do not count: their tables lack earlier commits too, and the others should not lose rows for that.
func (s *Survivors) isTorn(txn id.Key, written writeSets, recovered *openTxn) (bool, error) {
	set, isKnown := written[txn]
	switch {
	case recovered == nil:
	case recovered.outcome.Status != commit.Committed:
		return true, nil
	case len(set.promised) == 0:
		// Nothing lists its keys. A shard has all its writes if it has the decision, or has closed the commit timestamp.
		for p := range recovered.oldest {
			if !p.isLost(s.threshold) && p.closed < recovered.outcome.TS && !p.Contains(recovered.Anchor) {
				return true, nil
			}
		}
	}
	if !isKnown {
		return false, nil // it has written in one shard, by one command
	}
	keys := set.promised
	if len(keys) == 0 {
		keys = []string{set.anchor}
	}
	l, err := s.pieces.evaluate(id.Txn{Key: txn, Anchor: set.anchor}, keys)
	if err != nil {
		return false, err
	}
	for i, key := range keys {
		if l.Keys[i].Applied == 0 && !s.pieces.at(key).isLost(s.threshold) {
			return true, nil
		}
	}
	return false, nil
}
