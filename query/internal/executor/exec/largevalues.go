package exec

import (
	"context"
	"errors"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/base/shortcut"
	"github.com/phantomdb/phantomdb/query/row"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// A LargeValueSource is a Source that also has large values. These are stored out of line, in pieces.
type LargeValueSource interface {
	Source
	// Large returns a large value of the row with a key.
	Large(ctx context.Context, key string, l row.Large) (string, error)
}

// An attachmentSource is the Source of a fragment. If it lacks a large value, the node that sent the fragment reads the rows itself.
type attachmentSource interface {
	// Attachment returns a copy of the attachment at a key, if the shard has it.
	Attachment(key string) (piece []byte, found bool, err error)
}

// errLargeValue reports that a row has a large value which the source cannot read.
var errLargeValue = errors.New("exec: the source cannot read large values")

// maxBatchLargeBytes is how many bytes of large values end a batch.
const maxBatchLargeBytes = batchBytes

// readLargeValues reads the large values of row i, if the decoder's error err says that they are missing, and adds
// their size to s.largeBytes. It reports any other err as corruption.
func (s *scanIter) readLargeValues(key string, i int, err error) error {
	var large *catalog.LargeError
	if !errors.As(err, &large) {
		return sqlstate.New(sqlstate.DataCorrupted, "row at %q of table %q: %w", key, s.table.Name, err)
	}
	large.Places = slices.DeleteFunc(large.Places, func(p int) bool { return isCarried(s.carried, s.columns[p], s.out.Columns[p].Texts[i]) })
	return large.Resolve(s.out.Columns, i, func(l row.Large) (string, error) {
		s.largeBytes += int64(l.Bytes)
		if err := s.r.hold(&s.held, s.largeBytes); err != nil {
			return "", err
		}
		s.r.countScanned(0, int(l.Bytes))
		return readLargeValue(s.r.ctx, s.r.input.Source, key, l)
	})
}

// isCarried reports whether a scan returns a reference in a column as it is: see plan.Scan.Carried.
func isCarried(carried []int, column int, reference string) bool {
	return shortcut.CarriedValues.Take(slices.Contains(carried, column) && row.IsAttached(reference))
}

// carriesMuch reports whether a scan with carried columns finds attachments in a quarter of the first rows of a span. It then reads rows,
// because cached columns have the values. With a filter these remain faster, as it may pass few rows.
func (s *scanIter) carriesMuch(at span) bool {
	if !s.carriesAll {
		return false
	}
	const sampledRows = 8
	rows, attached := 0, 0
	_, _ = s.r.input.Source.Open(s.r.ctx, at.start, at.end)(func(_ string, data []byte) bool { // the scan meets an error again
		rows++
		attached += min(mvcc.AttachedBytes(data), 1)
		return rows < sampledRows
	})
	return attached > 0 && 4*attached >= rows
}

// readLargeValue reads a large value of the row at a key.
func readLargeValue(ctx context.Context, source Source, key string, l row.Large) (string, error) {
	if from, ok := source.(LargeValueSource); ok {
		return from.Large(ctx, key, l)
	}
	shard, ok := source.(attachmentSource)
	if !ok || !l.Attached || catalog.Pieces(&l) > 1 { // a longer one may not fit in the answer
		return "", errLargeValue
	}
	return catalog.ReadLarge(key, l, func(key string) ([]byte, bool, error) {
		piece, found, err := shard.Attachment(key)
		if !found && err == nil {
			err = errLargeValue
		}
		return piece, found, err
	})
}

// readLargeValues replaces the references in the needed ones of some columns by their values. A RowPlan accounts for no memory, so it
// leaves more than maxBatchLargeBytes to a Program.
func (f *rowFetch) readLargeValues(r *rowRun, key string, columns []int) error {
	for _, c := range columns {
		slot := &r.slots[f.first+c]
		if !slices.Contains(f.needed, c) || isCarried(f.carried, c, slot.Text()) {
			continue
		}
		l, err := row.ParseLarge(slot.Text())
		r.largeBytes += l.Bytes
		from, ok := r.source.(LargeValueSource)
		if err != nil || !ok || r.largeBytes > maxBatchLargeBytes {
			return ErrNeedsProgram
		}
		text, err := from.Large(r.ctx, key, l)
		if err != nil {
			return err
		}
		*slot = value.NewString(f.table.Columns[c].Type.Kind, text)
	}
	return nil
}
