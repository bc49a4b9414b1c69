package mvcc

import (
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
)

// ResolveOffline commits all writes of a transaction at a timestamp, or aborts them if that is 0. It bypasses the log, so it is only for
// the copy of a store that will never be a replica again.
func (s *Store) ResolveOffline(txn id.Key, ts hlc.Timestamp) error {
	command := AppendHeader(nil, &Header{}) // without a lease or a writer, nothing can refuse it
	for _, intent := range s.IntentsOf(txn) {
		if s.claim.Load().span.Contains(intent.Write.Key) { // others are resolved by the store that was split off, in the same space
			command = AppendResolve(command, txn, intent.Write.Key, ts)
		}
	}
	if s.Provisional(txn) != nil {
		command = AppendOutcome(command, txn, ts)
	}
	return s.Apply(&consensus.Batch{Index: s.Applied() + 1, Commands: [][]byte{command}}, make([]consensus.Result, 1))
}
