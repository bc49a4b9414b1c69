package rowsource

import (
	"context"
	"slices"
	"strings"
	"unsafe"

	"github.com/phantomdb/phantomdb/query/internal/executor/exec"
	"github.com/phantomdb/phantomdb/query/internal/state/runner"
	"github.com/phantomdb/phantomdb/query/internal/statement/rowwriter"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/value"
)

const (
	// ResultBytes bounds the result rows in memory, if the client reads the rest from a file.
	ResultBytes = 4 << 20
	// FetchBytes is about how much of such a file is read at a time. This small amount is not counted against the node's memory.
	FetchBytes = 32 << 10
	// sharedBatches is how many batches of a result may keep their pages alive: see copyShortTexts.
	sharedBatches = 4

	// ValueBytes and rowHeaderBytes are the memory of a value without its string data, and of a row without its values.
	ValueBytes     = int64(unsafe.Sizeof(value.Value{}))
	rowHeaderBytes = int64(unsafe.Sizeof([]value.Value{}))
)

// A Collector collects the rows of a query: the first ones in memory, and the rest in a temporary file if the statement can
// read one. If not, it fails when the node has no room for them.
type Collector struct {
	Runner *runner.Runner
	// Held counts the rows in memory, in addition to what it already counts. It is nil if they are not limited.
	Held *exec.Hold
	// Overflow receives the rows beyond MaxBytes, unless it is nil.
	Overflow **exec.RowSpool
	MaxBytes int64
	// ExtraRowBytes is the memory that the statement will need for each row besides its values.
	ExtraRowBytes int64

	// Each receives the rows instead, one at a time, unless it is nil.
	Each func(row []value.Value) error

	Rows       [][]value.Value
	Bytes      int64 // the memory of Rows
	heldBefore int64
	batches    int32 // the number of batches in Rows
	isAdmitted bool
	// IsResult says that the rows are for a client. That replaces MaxBytes by ResultBytesNow, which can fall while the query runs.
	IsResult bool
	// Changes says that the statement locks or writes the rows.
	Changes bool
}

// ResultBytesNow returns how much of a result may stay in memory now. Slow readers keep theirs, and so must not get all that there is.
func ResultBytesNow(r *runner.Runner) int64 {
	if r.Memory.Used() > r.MemoryBytes/4 {
		return FetchBytes
	}
	return ResultBytes
}

func (c *Collector) maxBytes() int64 {
	if c.IsResult {
		return ResultBytesNow(c.Runner)
	}
	return c.MaxBytes
}

// An Admitter is an exec.Admitter that also covers the rows of a Collector.
type Admitter interface {
	exec.Admitter
	// AdmitRows waits until the statement may have rows of that many bytes in memory.
	AdmitRows(ctx context.Context, bytes int64) error
}

// IsAdmitted reports whether the rows were so many that they needed an Admitter.
func (c *Collector) IsAdmitted() bool { return c.isAdmitted }

// addAdmitted is add that first asks an admitter, once the rows are many.
func (c *Collector) addAdmitted(ctx context.Context, a Admitter, b *batch.Batch) error {
	if c.Each != nil || (c.isAdmitted && c.Overflow != nil && *c.Overflow != nil) {
		return c.add(b)
	}
	bytes, free := c.Bytes+boxedBytes(b)+int64(b.Len())*c.ExtraRowBytes, int64(a.FreeBytes())
	locksMany := c.Changes && int64(len(c.Rows)+b.Len())*rowwriter.LockBytes > free // a short row is much smaller than its lock
	if c.isAdmitted || bytes > free || locksMany {
		c.isAdmitted = true
		if err := a.AdmitRows(ctx, bytes); err != nil {
			return err
		}
	}
	return c.add(b)
}

// add appends the rows of a batch. The first row of all stays in memory: a result without rows there is empty.
func (c *Collector) add(b *batch.Batch) error {
	if c.Each != nil {
		return c.visit(b)
	}
	if c.Overflow != nil && *c.Overflow != nil {
		return (*c.Overflow).Add(b)
	}
	size := boxedBytes(b) + int64(b.Len())*c.ExtraRowBytes
	if c.Overflow == nil || len(c.Rows) == 0 && b.Len() == 1 {
		return c.keep(b, size)
	}
	if c.Bytes+size <= c.maxBytes() && c.keep(b, size) == nil {
		return nil
	}
	rest := *b
	if rows := b.SelectedRows(); len(c.Rows) == 0 {
		rest.Some, rest.Pick = true, rows[:1]
		if err := c.keep(&rest, boxedBytes(&rest)); err != nil {
			return err
		}
		rest.Pick = rows[1:]
	}
	copyShortTexts(c.Rows) // a few rows must not keep a whole batch while their client is slow
	*c.Overflow = exec.NewRowSpool(c.Runner.Disk)
	return (*c.Overflow).Add(&rest)
}

// visit passes the rows of a batch to c.Each.
func (c *Collector) visit(b *batch.Batch) error {
	for _, row := range b.AppendValues(nil) {
		if err := c.Each(row); err != nil {
			return err
		}
	}
	return nil
}

// keep appends the rows of a batch in memory, where they take size bytes.
func (c *Collector) keep(b *batch.Batch, size int64) error {
	if err := c.Reserve(size); err != nil {
		return err
	}
	oldLen := len(c.Rows)
	if c.Rows, c.batches = b.AppendValues(c.Rows), c.batches+1; c.batches > sharedBatches {
		copyShortTexts(c.Rows[oldLen:])
	}
	return nil
}

// Reserve counts more bytes in memory.
func (c *Collector) Reserve(more int64) error {
	if c.Held != nil {
		if c.Bytes == 0 {
			c.heldBefore = c.Held.Bytes()
		}
		if err := c.Held.Resize(c.Runner.Memory, c.heldBefore+c.Bytes+more); err != nil {
			return err
		}
	}
	c.Bytes += more
	return nil
}

// AddRows is add for rows as values, of which it keeps copies. The collector must have an overflow. kinds returns those of the columns.
func (c *Collector) AddRows(rows [][]value.Value, kinds func() []value.Kind) error {
	if *c.Overflow == nil {
		kept := len(rows)
		if c.Bytes+BoxedRowBytes(rows) > c.maxBytes() {
			kept = max(1-len(c.Rows), 0) // see add
		}
		if err := c.Reserve(BoxedRowBytes(rows[:kept])); err != nil {
			return err
		}
		for _, row := range rows[:kept] {
			c.Rows = append(c.Rows, slices.Clone(row)) // a copy, so that the other columns can be freed
		}
		copyShortTexts(c.Rows[len(c.Rows)-kept:])
		if rows = rows[kept:]; len(rows) == 0 {
			return nil
		}
		*c.Overflow = exec.NewRowSpool(c.Runner.Disk)
	}
	return (*c.Overflow).AddRows(rows, kinds())
}

// boxedBytes returns the memory of a batch's rows as values.
func boxedBytes(b *batch.Batch) int64 {
	rows := b.SelectedRows()
	n := int64(len(rows)) * (rowHeaderBytes + ValueBytes*int64(len(b.Columns)))
	for _, v := range b.Columns {
		if !v.Kind.Bytes() && !v.HasWide() {
			continue
		}
		for _, i := range rows {
			n += int64(len(v.Value(int(i)).Text()))
		}
	}
	return n
}

// BoxedRowBytes returns the memory of rows.
func BoxedRowBytes(rows [][]value.Value) (n int64) {
	for _, row := range rows {
		n += rowHeaderBytes + ValueBytes*int64(len(row))
		for i := range row {
			n += int64(len(row[i].Text()))
		}
	}
	return n
}

// maxCopiedBytes is the size up to which the strings of a batch are short.
const maxCopiedBytes = 256 << 10

// copyShortTexts replaces the strings in rows by copies, if they are short in total. A string from a scan shares its memory with the
// whole page that it was read from, of which a filter or a projection may have kept little.
func copyShortTexts(rows [][]value.Value) {
	size := 0
	for _, row := range rows {
		for i := range row {
			size += len(row[i].Text())
		}
	}
	if size == 0 || size > maxCopiedBytes {
		return
	}
	var buffer strings.Builder
	buffer.Grow(size)
	for _, row := range rows {
		for i, v := range row {
			if from := buffer.Len(); v.Kind().Bytes() {
				buffer.WriteString(v.Text())
				row[i] = value.NewString(v.Kind(), buffer.String()[from:])
			}
		}
	}
}
