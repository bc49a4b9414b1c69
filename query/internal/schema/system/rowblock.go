package system

import (
	"github.com/phantomdb/phantomdb/query/internal/schema/virtualtable"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/value"
)

// A rowBlock has rows by columns. All its batches but the last are full.
type rowBlock []batch.Batch

func (b rowBlock) row(position int) virtualtable.Row {
	return virtualtable.Row{Batch: &b[position/batch.Size], Index: position % batch.Size}
}

// A rowRange is a part of a block.
type rowRange struct {
	block      *rowBlock
	start, end int
}

// A blockBuilder computes the rows of a block.
type blockBuilder struct {
	source  *rowSource
	w       pgCatalog // a copy, whose scope changes
	block   *rowBlock
	rows    int
	pending values // of the rows that are in no batch yet, row after row
	// Most columns have the same value in all rows, and share their vectors.
	constants map[constantColumn]*batch.Vector
}

type constantColumn struct {
	kind  value.Kind
	value value.Value
	rows  int
}

func newBlockBuilder(source *rowSource, w *pgCatalog) *blockBuilder {
	return &blockBuilder{source: source, w: *w, block: new(rowBlock), constants: map[constantColumn]*batch.Vector{}}
}

// addScope adds the rows of some objects. The result is valid after finish.
func (b *blockBuilder) addScope(s scope) rowRange {
	start := b.rows
	b.w.scope = s
	b.source.fill(&b.w, func(r row) {
		b.pending = b.source.appendRow(b.pending, r)
		b.rows++
		if b.rows%batch.Size == 0 {
			b.flush()
		}
	})
	return rowRange{b.block, start, b.rows}
}

func (b *blockBuilder) finish() rowBlock {
	if len(b.pending) > 0 {
		b.flush()
	}
	return *b.block
}

// flush makes a batch of the pending rows.
func (b *blockBuilder) flush() {
	width := len(b.source.columns)
	out := batch.Batch{Rows: len(b.pending) / width, Columns: make([]*batch.Vector, width)}
	for j, c := range b.source.columns {
		constant, isConstant := constantColumn{c.Type.Kind, b.pending[j], out.Rows}, true
		for i := 1; isConstant && i < out.Rows; i++ {
			isConstant = b.pending[i*width+j] == constant.value
		}
		if shared := b.constants[constant]; isConstant && shared != nil {
			out.Columns[j] = shared
			continue
		}
		v := new(batch.Vector)
		v.Reset(c.Type.Kind, out.Rows)
		for i := range out.Rows {
			v.Set(i, b.pending[i*width+j])
		}
		if isConstant {
			b.constants[constant] = v
		}
		out.Columns[j] = v
	}
	*b.block = append(*b.block, out)
	b.pending = b.pending[:0]
}
