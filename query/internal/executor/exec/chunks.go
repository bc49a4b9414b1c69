package exec

import (
	"slices"
	"sync"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
)

// chunks compiles an operator that runs a plan for each chunk of its input. It compiles the plan for large chunks when that is needed.
func (c *compiler) chunks(p *plan.Chunks, need needs) (operator, layout, error) {
	reportIndex, columns, all := len(c.rels)-1, p.Input.Outputs(), needs{}
	for _, id := range columns {
		all[id] = true
	}
	in, below, err := c.rel(p.Input, all)
	if err != nil {
		return nil, layout{}, err
	}
	from, err := below.indexes(columns)
	if err != nil {
		return nil, layout{}, err
	}
	l := &layout{}
	for i, id := range columns {
		l.add(id, below.kinds[from[i]])
	}
	if all := in; !slices.Equal(below.ids, columns) {
		in = func(r *run) cursor { return selectColumns(all(r), from) }
	}
	result := neededOutputs(p, need)
	small, err := c.nested(p.Small, result)
	if err != nil {
		return nil, layout{}, err
	}
	place := c.nesting
	large := sync.OnceValues(func() (*Program, error) { return place.compiler().nested(p.Large, result) })
	first, err := c.demand(p.First)
	spare := c.addReusable()
	return func(r *run) cursor {
		it := reuse[chunkIter](r, spare)
		if it.nextFunc == nil {
			it.Chunks, it.layout, it.reportIndex, it.first, it.small, it.large = p, l, reportIndex, first, small, large
			it.nextFunc, it.last = it.next, newColumnStore(l)
		}
		it.r, it.input, it.remaining, it.size, it.result = r, in(r), nil, 0, emptyCursor
		return it.nextFunc
	}, layout{result, small.kinds}, err
}

// A chunkIter is a run of a plan.Chunks.
type chunkIter struct {
	*plan.Chunks
	r           *run
	layout      *layout
	reportIndex int
	first       demand
	small       *Program
	large       func() (*Program, error)

	input     cursor // nil after its last row
	batch     *batch.Batch
	remaining []int32 // the rows of batch that no chunk has yet
	part      batch.Batch

	size       int64 // of the last chunk; 0 before the first
	read       int64 // rows of the chunks before it
	expected   int64 // see demand
	chunk      workingRows
	last       *columnStore // the row that has filled the chunk, for Ties
	chunkInput Input
	result     cursor // of the plan for the chunk
	nextFunc   cursor // the method value next, kept to allocate it once
}

func (c *chunkIter) next() (*batch.Batch, error) {
	for {
		if b, err := c.result(); b != nil || err != nil {
			return b, err
		}
		c.result = emptyCursor
		if err := c.readChunk(); err != nil || c.chunk.rows == 0 {
			return nil, err
		}
		p, in := c.small, &c.chunkInput
		if c.size >= plan.LargeChunkRows {
			var err error
			if p, err = c.large(); err != nil {
				return nil, err
			}
		}
		*in = *c.r.input
		in.chunk = &c.chunk
		if s, ok := in.Source.(lockingSource); ok { // a chunk has rows that are never returned; the statement locks the others later
			in.Source = s.WithoutLocks()
		}
		c.result = c.r.beginNested(p, in)
	}
}

// readChunk replaces the chunk by the next one, which is larger.
func (c *chunkIter) readChunk() error {
	if c.size == 0 {
		first, expected, err := c.first(c.r)
		if c.size, c.expected, c.read = int64(first), int64(expected), 0; err != nil {
			return err
		}
	} else {
		c.chunk.setReserved(0)
		c.read += c.chunk.rows
		c.size = nextSize(c.read, c.expected)
	}
	if c.Large == nil {
		c.size = min(c.size, plan.LargeChunkRows/2)
	}
	store := c.chunk.store
	if store == nil || store.bytes > maxSpareBytes {
		store = newColumnStore(c.layout)
	}
	store.clear()
	c.chunk = workingRows{spiller: spiller{reservation: reservation{r: c.r}, reportIndex: c.reportIndex}, layout: c.layout, store: store}
	return c.chunk.addAll(c.cut(c.size))
}

// cut returns a cursor of the next n rows of the input, and of those that tie with the last of them.
func (c *chunkIter) cut(n int64) cursor {
	return func() (_ *batch.Batch, err error) {
		for len(c.remaining) == 0 {
			if c.input == nil || n == 0 && c.Ties == nil {
				return nil, nil
			}
			if c.batch, err = c.input(); c.batch == nil || err != nil {
				c.input = nil
				return nil, err
			}
			c.remaining = c.batch.SelectedRows()
		}
		count := int(min(n, int64(len(c.remaining))))
		if n -= int64(count); n == 0 && c.Ties != nil {
			if count > 0 {
				c.last.clear()
				c.last.append(c.batch.Columns, c.remaining[count-1:count])
			}
			for count < len(c.remaining) && c.tiesWithLast(int(c.remaining[count])) {
				count++
			}
		}
		if count == 0 {
			return nil, nil
		}
		c.part = batch.Batch{Rows: c.batch.Rows, Some: true, Pick: c.remaining[:count], Columns: c.batch.Columns}
		c.remaining = c.remaining[count:]
		return &c.part, nil
	}
}

func (c *chunkIter) tiesWithLast(row int) bool {
	for i := range c.Ties {
		column := c.layout.index(c.Ties[i].Expr.ID)
		if compareByKey(&c.Ties[i], c.batch.Columns[column], row, c.last.columns[column], 0) != 0 {
			return false
		}
	}
	return true
}

// chunk compiles an operator that returns the rows of the current chunk.
func (c *compiler) chunk(p *plan.Chunk) (operator, layout, error) {
	var l layout
	for i, id := range p.Columns {
		l.add(id, kindOf(p.Types[i]))
	}
	return func(r *run) cursor { return r.input.chunk.cursor() }, l, nil
}
