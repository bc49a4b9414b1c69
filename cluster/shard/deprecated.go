package shard

import (
	"context"

	"github.com/phantomdb/phantomdb/consensus"
)

// Worked counts an operation.
//
// Deprecated: use [Machine.CountOperation].
func (m *Machine) Worked(by consensus.NodeID) { m.CountOperation(by) }

// Asker returns the main client.
//
// Deprecated: use [Machine.MainClient].
func (m *Machine) Asker() consensus.NodeID { return m.MainClient() }

// Bar blocks reads from key on.
//
// Deprecated: use [Machine.BlockReads].
func (m *Machine) Bar(generation uint64, key string) (undo func(), err error) {
	return m.BlockReads(generation, key)
}

// Keep makes the header durable.
//
// Deprecated: use [Machine.FlushHeader].
func (m *Machine) Keep(ctx context.Context) error { return m.FlushHeader(ctx) }

// Closed reports whether a generation has ended.
//
// Deprecated: use [Machine.HasEnded].
func (m *Machine) Closed(generation uint64) bool { return m.HasEnded(generation) }

// Controlled is ParseControlResult.
//
// Deprecated: Use ParseControlResult.
func Controlled(data []byte) (*Header, error) { return ParseControlResult(data) }

// Answer is ParseResult.
//
// Deprecated: Use ParseResult.
func Answer(data []byte) ([]byte, error) { return ParseResult(data) }

// Holder is StatefulPart.
//
// Deprecated: Use StatefulPart.
type Holder = StatefulPart

// Each is IndependentStores.
//
// Deprecated: Use IndependentStores.
type Each = IndependentStores

// Takes is Accepts.
//
// Deprecated: Use Accepts.
func (h *Header) Takes(key string) bool { return h.Accepts(key) }
