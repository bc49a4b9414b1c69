package exec

import (
	"context"
	"errors"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/row"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// A LargeValueSource is a Source that also has large values. These are stored out of line, in pieces.
// Fragments run on a source without them: if a fragment needs one, the node that sent it reads the rows itself.
type LargeValueSource interface {
	Source
	// Large returns a large value of the row with a key.
	Large(ctx context.Context, key string, l row.Large) (string, error)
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
	from, ok := s.r.input.Source.(LargeValueSource)
	if !ok {
		return errLargeValue
	}
	return large.Resolve(s.out.Columns, i, func(l row.Large) (string, error) {
		s.largeBytes += int64(l.Bytes)
		if err := s.r.hold(&s.held, s.largeBytes); err != nil {
			return "", err
		}
		return from.Large(s.r.ctx, key, l)
	})
}
