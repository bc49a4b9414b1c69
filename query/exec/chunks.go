package exec

import (
	"sync"

	"github.com/phantomdb/phantomdb/query/batch"
	"github.com/phantomdb/phantomdb/query/internal/plan"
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
	result := neededOutputs(p, need)
	small, err := Compile(p.Small, result)
	if err != nil {
		return nil, layout{}, err
	}
	large := sync.OnceValues(func() (*Program, error) { return Compile(p.Large, result) })
	return func(r *run) cursor {
		it := &chunkIter{Chunks: p, r: r, layout: l, small: small, large: large, input: selectColumns(in(r), from), size: plan.FirstChunkRows}
		it.reportIndex, it.result, it.last = reportIndex, emptyCursor, newColumnStore(l)
		return it.next
	}, layout{result, small.kinds}, nil
}

// A chunkIter is a run of a plan.Chunks.
type chunkIter struct {
	*plan.Chunks
	r           *run
	layout      *layout
	reportIndex int
	small       *Program
	large       func() (*Program, error)

	input     cursor // nil after its last row
	batch     *batch.Batch
	remaining []int32 // the rows of batch that no chunk has yet
	part      batch.Batch

	size   int64
	chunk  *workingRows
	last   *columnStore // the row that has filled the chunk, for Ties
	result cursor       // of the plan for the chunk
}

func (c *chunkIter) next() (*batch.Batch, error) {
	for {
		if b, err := c.result(); b != nil || err != nil {
			return b, err
		}
		if c.result = emptyCursor; c.chunk != nil {
			c.chunk.setReserved(0)
		}
		var err error
		c.chunk = nil
		if c.chunk, err = keepRows(c.r, c.cut(c.size), c.layout, c.reportIndex); err != nil || c.chunk.rows == 0 {
			return nil, err
		}
		p := c.small
		if c.size >= plan.LargeChunkRows {
			if p, err = c.large(); err != nil {
				return nil, err
			}
		}
		if 4*c.size < plan.LargeChunkRows || c.Large != nil {
			c.size *= 4
		}
		in := *c.r.input
		in.chunk = c.chunk
		c.result = new(nestedRun).begin(p, c.r, &in)
	}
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
