package exec

import (
	"context"
	"slices"
	"sync"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
)

// A localExchange passes rows from a Gather to its fragments if these run in the same process. The rows
// stay in memory as vectors. A join with such rows as its build side builds one hash table, which all
// fragments probe. It is safe for concurrent use.
//
// The context of the calls carries it, so a call over the network does not find it. The request has a
// name that no server knows. A server without the exchange therefore answers that it does not know the
// fragment, and gets a second request with encoded rows.
type localExchange struct {
	program *Program
	inputs  []*columnStore // by index in Gather.Sent

	mu              sync.Mutex
	owner           *run                     // guarded by mu while fragments run; the run of the Gather, whose budget pays for the hash tables
	builds          map[*joinOp]*sharedBuild // guarded by mu
	longAnswerBytes int64                    // guarded by mu; bytes of answers beyond the usual limit, in owner's budget
	// Buffers of the last run. stores is only used between runs; mu guards rankBuffers.
	stores      []*columnStore
	rankBuffers []*rankIndexBuffers
}

// resetExchange returns the exchange for a new run, with the buffers of the last one.
func (g *gatherIter) resetExchange() *localExchange {
	x := g.local
	if x == nil {
		x = &localExchange{builds: map[*joinOp]*sharedBuild{}}
		g.local = x
	}
	for _, s := range x.builds {
		if s.buffers != nil && 8*len(s.buffers.of) <= maxSpareBytes {
			x.rankBuffers = append(x.rankBuffers, s.buffers)
		}
	}
	clear(x.builds)
	x.stores, x.inputs = x.inputs, nil
	x.program, x.owner = g.program, g.r
	return x
}

// nextStore returns an empty store for the next input of the fragments.
func (x *localExchange) nextStore(l *layout) *columnStore {
	if i := len(x.inputs); i < len(x.stores) && x.stores[i].bytes <= maxSpareBytes {
		s := x.stores[i]
		s.clear()
		return s
	}
	return newColumnStore(l)
}

type localKey struct{}

// localExchangeOf returns the exchange in a context, nil if there is none.
func localExchangeOf(ctx context.Context) *localExchange {
	x, _ := ctx.Value(localKey{}).(*localExchange)
	return x
}

// reserveAnswer reserves memory for an answer, and reports whether there is enough.
func (x *localExchange) reserveAnswer(bytes int64) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.owner.reserve(bytes) != nil {
		return false
	}
	x.longAnswerBytes += bytes
	return true
}

// releaseAnswers releases the memory of the answers: the Gather now accounts for them.
func (x *localExchange) releaseAnswers() {
	x.mu.Lock()
	defer x.mu.Unlock()
	_ = x.owner.reserve(-x.longAnswerBytes)
	x.longAnswerBytes = 0
}

// localName returns a name that no server knows, for requests that only a localExchange can serve.
func localName(name uint64) uint64 { return ^name }

// materializeInput runs op, which computes Sent[i], and keeps its rows in memory. It returns errTooLarge if they do
// not fit.
func (g *gatherIter) materializeInput(op operator, i int) (*columnStore, error) {
	o, r := g.gatherOp, g.r
	columns := o.Sent[i].Outputs()
	from, err := o.layouts[i].indexes(columns)
	if err != nil {
		return nil, err
	}
	l := layout{ids: columns}
	for _, at := range from {
		l.kinds = append(l.kinds, o.layouts[i].kinds[at])
	}
	rows := g.local.nextStore(&l)
	for next := selectColumns(op(r), from); ; {
		b, err := next()
		if b == nil || err != nil {
			return rows, err
		}
		had := rows.bytes
		if rows.append(b.Columns, b.SelectedRows()); r.reserve(rows.bytes-had) != nil {
			_ = r.reserve(-had) // releases the memory
			return nil, errTooLarge
		}
	}
}

// encode encodes all rows into in.received and clears in.local, for a server without the exchange.
func (x *localExchange) encode(in *Input) {
	in.local = nil
	for i, rows := range x.inputs {
		var out []byte
		for next := rows.sliceCursor(); ; {
			b, _ := next()
			if b == nil {
				break
			}
			out = batch.Append(out, b)
		}
		in.received[i] = out
	}
}

// sliceCursor returns a cursor of all rows, without a copy. Several cursors can run at the same time.
func (s *columnStore) sliceCursor() cursor {
	at, out, buffers := 0, batch.Batch{}, make([]batch.Vector, len(s.columns))
	for i := range buffers {
		out.Columns = append(out.Columns, &buffers[i])
	}
	return func() (*batch.Batch, error) {
		if at == s.rows {
			return nil, nil
		}
		end := min(at+batch.Size, s.rows)
		for i, v := range s.columns {
			buffers[i] = v.Slice(at, end)
		}
		out.Rows, at = end-at, end
		return &out, nil
	}
}

// A sharedBuild is the build side of a join that several fragments probe. It does not change after it
// is built.
type sharedBuild struct {
	done  chan struct{} // closed when it is built, or has failed
	ok    bool
	store *columnStore
	table *hashTable
	rowChains
	band    bandIndex
	filters []minMaxFilter // by key
	buffers *rankIndexBuffers
}

// sharedBuildInput returns the index of the received rows that are the build side of a join. It returns -1 if
// there are none, or if the join marks the rows that match, as a full join does.
func sharedBuildInput(j *plan.Join) int {
	if in, ok := j.Right.(*plan.Received); ok && j.Kind != plan.Full {
		return in.N
	}
	return -1
}

// useSharedBuild uses the build side that all fragments share, and sets its min/max filters. The first fragment builds it,
// and the others wait for it. It returns false if there is none, or if it does not fit in memory.
func (b *hashJoin) useSharedBuild() (bool, error) {
	x := b.r.input.local
	if x == nil || b.inputIndex < 0 || b.grace.leftStream != nil {
		return false, nil
	}
	x.mu.Lock()
	s, there := x.builds[b.joinOp]
	if !there {
		s = &sharedBuild{done: make(chan struct{})}
		x.builds[b.joinOp] = s
	}
	x.mu.Unlock()
	if there {
		select {
		case <-s.done:
		case <-b.r.ctx.Done():
			return false, b.r.ctx.Err()
		}
	} else if err := b.buildShared(x, s); err != nil {
		return false, err
	}
	if !s.ok {
		return false, nil
	}
	b.shared, b.store, b.table, b.rowChains = true, s.store, s.table.reader(), s.rowChains
	b.bandProbe.index = &s.band
	for i, at := range b.filters {
		if at >= 0 {
			b.r.minMaxFilters[at] = s.filters[i]
		}
	}
	return true, nil
}

// buildShared builds the shared build side, and closes s.done. It leaves s.ok false if there is not enough memory.
func (b *hashJoin) buildShared(x *localExchange, s *sharedBuild) error {
	defer close(s.done)
	sent := x.inputs[b.inputIndex]
	keep := func(bytes int64) bool {
		x.mu.Lock()
		defer x.mu.Unlock()
		return x.owner.reserve(bytes) == nil
	}
	if !keep(int64(sharedRowBytes*sent.rows) + b.band.bytes(sent.rows)) {
		return nil
	}
	s.store, s.table = &columnStore{rows: sent.rows}, newHashTable(b.kinds)
	for _, at := range b.rightColumns {
		s.store.columns = append(s.store.columns, sent.columns[at])
	}
	single := len(b.kinds) == 1 && integral(b.kinds[0]) && !b.nulls[0]
	if single {
		if ready, err := b.buildRankIndex(x, s, sent, keep); ready || err != nil {
			return err
		}
	}
	numbers := make([]int32, batch.Size)
	err := b.visitSentKeys(sent, func(_ int, rows []int32, keys []*batch.Vector, keyed []int32) bool {
		for i := range rows {
			numbers[i] = -1
		}
		had := s.table.bytes()
		s.table.lookup(keys, keyed, numbers, true)
		s.add(rows, numbers)
		s.ok = keep(s.table.bytes() - had)
		return s.ok
	})
	if err != nil {
		s.ok = false
		return err
	}
	for i, at := range b.filters {
		m := minMaxFilter{}
		if at >= 0 {
			m = minMaxOf(&s.table.keys[i])
		}
		s.filters = append(s.filters, m)
	}
	s.ok = s.ok || sent.rows == 0
	return nil
}

// rankIndexBuffers are the buffers of a rankIndex, kept for the next run.
type rankIndexBuffers struct {
	of             []int64 // the keys
	keyed, numbers []int32 // the rows with a key; by row: its key number
	first          []int32
	words          []rankWord
}

// buildRankIndex completes s with a rankIndex in place of a hash table: it sets the index, the min/max filter, the rows of
// each key and s.ok. It returns false if the keys are too far apart, or if keep cannot reserve the memory.
func (b *hashJoin) buildRankIndex(x *localExchange, s *sharedBuild, sent *columnStore, keep func(int64) bool) (ready bool, err error) {
	x.mu.Lock()
	buffers := new(rankIndexBuffers)
	if n := len(x.rankBuffers); n > 0 {
		buffers, x.rankBuffers = x.rankBuffers[n-1], x.rankBuffers[:n-1]
	}
	x.mu.Unlock()
	s.buffers, buffers.of, buffers.keyed = buffers, slices.Grow(buffers.of[:0], sent.rows), slices.Grow(buffers.keyed[:0], sent.rows)
	err = b.visitSentKeys(sent, func(from int, rows []int32, keys []*batch.Vector, keyed []int32) bool {
		buffers.of = append(buffers.of, keys[0].Ints[:len(rows)]...)
		for _, i := range keyed {
			buffers.keyed = append(buffers.keyed, int32(from)+i)
		}
		return true
	})
	if err != nil {
		return false, err
	}
	index, count := newRankIndex(buffers.of, buffers.keyed, buffers.words)
	if index == nil || !keep(int64(rankWordBytes*len(index.words))) {
		return false, nil
	}
	buffers.words = index.words
	s.table.ranks, s.table.count, s.table.direct = index, count, nil
	s.filters = []minMaxFilter{{known: true, low: index.low, high: index.high}}
	if s.ok = true; count == len(buffers.keyed) && b.unconditional && len(b.rightColumns) == 0 && (b.kind == plan.Inner || b.kind == plan.Semi || b.kind == plan.Anti) {
		return true, nil // no row of the build side is needed
	}
	buffers.numbers = slices.Grow(buffers.numbers[:0], sent.rows)[:sent.rows]
	if len(buffers.keyed) < sent.rows {
		for i := range buffers.numbers {
			buffers.numbers[i] = -1
		}
	}
	index.find(buffers.of, buffers.keyed, buffers.numbers)
	if count < len(buffers.keyed) {
		s.add(batch.All(sent.rows), buffers.numbers)
		return true, nil
	}
	buffers.first = slices.Grow(buffers.first[:0], count)[:count]
	for _, i := range buffers.keyed {
		buffers.first[buffers.numbers[i]] = i
	}
	s.first = buffers.first
	return true, nil
}

// visitSentKeys computes the keys of received rows, and calls visit for each batch until it returns false.
// from is the index of the batch's first row, and keyed are the rows whose keys can match.
func (b *hashJoin) visitSentKeys(sent *columnStore, visit func(from int, rows []int32, keys []*batch.Vector, keyed []int32) bool) error {
	from := 0
	for next := sent.sliceCursor(); ; {
		in, _ := next()
		if in == nil {
			return nil
		}
		if err := b.r.ctx.Err(); err != nil {
			return err
		}
		rows := in.SelectedRows()
		keys, keyed, err := b.evalKeys(in, rows, b.rightKeys)
		if err != nil {
			return err
		}
		if !visit(from, rows, keys, keyed) {
			return nil
		}
		from += len(rows)
	}
}

// sharedRowBytes estimates the memory of a row in a shared build side, without the hash table.
const sharedRowBytes = 28

// reader returns a view of the table for one goroutine. Several can look up keys at the same time; none
// may add any.
func (t *hashTable) reader() *hashTable {
	c := *t
	c.hash, c.uncached, c.grid = nil, nil, nil
	if t.recent != nil {
		own := *t.recent
		c.recent = &own
	}
	return &c
}
