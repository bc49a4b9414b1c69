package shard

import (
	"fmt"
	"slices"

	"github.com/phantomdb/phantomdb/consensus"
)

// applyControl applies a batch that consists of one Control, and writes its answer to results. A malformed, repeated or stale
// Control leaves the header unchanged.
func (m *Machine) applyControl(b *consensus.Batch, results []consensus.Result) error {
	h := m.header.Load()
	c, err := decodeControl(b.Commands[0])
	if err != nil {
		results[0].Data = []byte{fenceAnswer, answerMalformed}
		return m.applyRows(b, results, nil)
	}
	if isApplied(h, c) {
		results[0].Data = encodeHeaderAnswer(answerApplied, h)
		return m.applyRows(b, results, nil)
	}
	next, err := m.changeHeader(b, h, c, results)
	if err != nil {
		return fmt.Errorf("shard %d: %v at index %d: %w", m.o.Shard, c.Kind, b.Index, err)
	}
	if next == nil {
		results[0].Data = encodeHeaderAnswer(answerStale, h)
		return m.applyRows(b, results, nil)
	}
	m.closedGeneration.Store(next.Generation)
	return nil
}

// isApplied reports whether the header is the result of c, which is then a repeated proposal.
func isApplied(h *Header, c *Control) bool {
	switch c.Kind {
	case Begin:
		return h.Generation > 0
	case Split:
		return h.Generation == c.Generation+1 && h.Right == c.Other && h.Span.End == c.Key
	case Freeze:
		return h.Frozen != 0 && h.Into == c.Other && h.Generation == c.Generation+1
	case Thaw, Fence:
		// A merge that was carried out cannot be given up.
		return h.Generation == c.Generation+1 && h.Over == c.Move && h.Carried != c.Move
	case Subsume:
		return h.Generation == mergedGeneration(c) && h.Right == c.Right && h.Span.End == c.Span.End
	}
	return false
}

// changeHeader applies c: it stores and publishes the new header, and writes the answer to results. It returns the
// new header, or nil and changes nothing if c does not fit the current header h.
func (m *Machine) changeHeader(b *consensus.Batch, h *Header, c *Control, results []consensus.Result) (*Header, error) {
	next := *h
	next.readLimit = ""
	next.Generation++
	frozen := h.Frozen != 0
	switch {
	case c.Generation != h.Generation || c.Kind != Begin && (h.Generation == 0 || c.Move <= h.Over):
		return nil, nil
	case c.Kind == Begin:
		next.Span = c.Span
	case c.Kind == Freeze && !frozen:
		next.Frozen, next.Into, next.By = b.Index, c.Other, c.Move
	case c.Kind == Fence && !frozen, c.Kind == Thaw:
		next.Frozen, next.Into, next.By, next.Over = 0, 0, 0, c.Move
	case c.Kind == Split && !frozen:
		return m.applySplit(b, h, c, results)
	case c.Kind == Subsume && !frozen:
		return m.applySubsume(b, h, c, results)
	default:
		return nil, nil
	}
	results[0].Data = encodeHeaderAnswer(answerApplied, &next)
	if err := m.applyRows(b, results, &next); err != nil {
		return nil, err
	}
	m.setHeader(&next, b.Index)
	return &next, nil
}

// setHeader publishes the header that the entry at index produced.
func (m *Machine) setHeader(h *Header, index uint64) {
	m.headerIndex.Store(index) // first, so that FlushHeader never flushes too little
	m.header.Store(h)
}

// applyRows has the store apply the rows of a batch without its command, and persists the header
// next unless it is nil. results must be complete.
func (m *Machine) applyRows(b *consensus.Batch, results []consensus.Result, next *Header) error {
	return m.store.Apply(m.withoutCommand(b, results, next), nil)
}

// withoutCommand returns a copy of the batch without its command and, unless next is nil, with a
// row for that header.
func (m *Machine) withoutCommand(b *consensus.Batch, results []consensus.Result, next *Header) *consensus.Batch {
	inner := &consensus.Batch{Index: b.Index, Term: b.Term, Rows: b.Rows}
	if next != nil {
		inner.Rows = append(slices.Clone(b.Rows), consensus.Row{Key: rowHeader, Value: next.Append(nil)})
	}
	if b.ResultRows != nil {
		inner.ResultRows = func([]consensus.Result) []consensus.Row { return b.ResultRows(results) }
	}
	return inner
}
