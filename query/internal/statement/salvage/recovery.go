package salvage

import (
	"errors"
	"fmt"
	"slices"

	"github.com/phantomdb/phantomdb/txn/commit"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// An openTxn is a transaction with intents or provisional versions.
type openTxn struct {
	id.Txn
	oldest  map[*piece]hlc.Timestamp // a lower bound of its writes in each piece that has some
	outcome commit.Outcome
	// validUpTo bounds the snapshots in which the outcome is certain. The absent replicas may know of a commit above it.
	validUpTo hlc.Timestamp
}

// recoverTransactions resolves all intents and provisional versions, and returns their transactions. A piece with writes of a transaction
// whose abort is only presumed is afterwards complete only below its earliest possible commit.
func recoverTransactions(list pieces) (map[id.Key]*openTxn, error) {
	open := map[id.Key]*openTxn{}
	for p := range list.stored {
		p.store.OpenTransactions(p.Start, p.End, func(txn id.Txn, oldest hlc.Timestamp) bool {
			t := open[txn.Key]
			if t == nil {
				t = &openTxn{Txn: txn, oldest: map[*piece]hlc.Timestamp{}}
				open[txn.Key] = t
			}
			if known, ok := t.oldest[p]; !ok || oldest < known {
				t.oldest[p] = oldest
			}
			return true
		})
	}
	for _, t := range open {
		if err := t.decide(list); err != nil {
			return nil, fmt.Errorf("recover transaction %v: %w", t.Key, err)
		}
		for p, oldest := range t.oldest {
			p.complete = min(p.complete, max(t.validUpTo, oldest.Prev()))
			if err := t.resolve(p.store); err != nil {
				return nil, fmt.Errorf("resolve the writes of transaction %v: %w", t.Key, err)
			}
		}
	}
	return open, nil
}

// decide runs the recovery of a cluster up to its outcome, with the pieces in place of leaseholders. It drops the effects of the requests:
// records and tombstones only guard against late requests, and none can arrive.
func (t *openTxn) decide(list pieces) error {
	anchor, err := list.evaluate(t.Txn, []string{t.Anchor})
	if err != nil {
		return err
	}
	// The anchor may lack a decision. A commit would be at or above the intent there, or else above what its piece is sure to have. That
	// keeps a large transaction, which may have written for hours, from making the snapshot that old.
	t.validUpTo = list.at(t.Anchor).closed
	if intent := anchor.Keys[0].Intent; intent != 0 && t.validUpTo != final {
		t.validUpTo = intent.Prev()
	}
	anchor.Keys = nil // they must be those of the request, and these requests have none
	recovery := commit.NewRecovery(t.Txn, commit.Hint{Abort: commit.Abandoned})
	for out := recovery.Step(commit.Input{Kind: commit.Begin}); out[0].Kind != commit.Ack; {
		var reply commit.Reply
		switch m := out[0].Request.(type) {
		case commit.Query:
			_, reply = anchor.Query(m)
		case commit.Decide:
			_, reply = anchor.Decide(m)
		case commit.Prevent:
			promised, err := list.evaluate(t.Txn, m.Keys)
			if err != nil {
				return err
			}
			_, found := promised.Prevent(m)
			for _, k := range found.Keys {
				if k.What == commit.Missing {
					t.validUpTo = min(t.validUpTo, list.at(k.Key).closed)
				}
			}
			reply = found
		default:
			return fmt.Errorf("unexpected request %v", m)
		}
		out = recovery.Step(commit.Input{Kind: commit.Got, Reply: reply})
	}
	t.outcome = recovery.Outcome()
	if t.outcome.Status == commit.Committed || anchor.Record.Status == commit.Aborted {
		t.validUpTo = final
	}
	return nil
}

// resolve applies the outcome to the transaction's writes in a store.
func (t *openTxn) resolve(store *mvcc.Store) error {
	var ts hlc.Timestamp
	if t.outcome.Status == commit.Committed {
		ts = t.outcome.TS
	}
	return store.ResolveOffline(t.Key, ts)
}

// evaluate returns the state of a transaction at some keys, with its record if one of them is its anchor.
func (list pieces) evaluate(txn id.Txn, keys []string) (commit.Local, error) {
	l := commit.Local{Keys: make([]commit.Key, len(keys))}
	for i, key := range keys {
		store := list.at(key).store
		if store == nil {
			continue
		}
		intents := store.Intents(key)
		if own := slices.IndexFunc(intents, func(in *mvcc.Intent) bool { return in.Txn.Key == txn.Key }); own >= 0 {
			l.Keys[i].Intent = intents[own].TS
		}
		r, err := store.Reader()
		if err != nil {
			return l, err
		}
		_, l.Keys[i].Applied, err = r.Latest(key, txn.Key)
		if err := errors.Join(err, r.Close()); err != nil {
			return l, err
		}
		if key != txn.Anchor {
			continue
		}
		l.Anchored = l.Keys[i].Applied
		record, err := store.Record(txn)
		if err != nil {
			return l, err
		}
		if record != nil {
			l.Record = commit.Record{Status: commit.Status(record.Status), TS: record.TS, Floating: record.Float, Keys: record.Promised}
		}
	}
	return l, nil
}
