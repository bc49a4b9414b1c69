package exec

import (
	"unsafe"

	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// boxedValueBytes is the memory of a value, without its text.
const boxedValueBytes = int64(unsafe.Sizeof(value.Value{}))

// callForRows calls the user-defined function of generator i. It gives the columns of the rows to that generator and to the
// following ones. The rows count against the run's memory until releaseRows.
func (s *seriesIter) callForRows(i int, args []value.Value) error {
	f := s.calls[i].List.Func
	if s.r.input.CallRows == nil {
		return sqlstate.New(sqlstate.FeatureNotSupported, "a function that is not built in cannot be called here")
	}
	columns := s.generators[i : i+len(f.User.Returned())]
	clear(columns)
	return s.r.input.CallRows(s.r.ctx, f.User, args, func(row []value.Value) error {
		size := int64(0)
		for j, v := range row {
			columns[j].list, columns[j].more = append(columns[j].list, v), true
			size += boxedValueBytes + int64(len(v.Text()))
		}
		err := s.r.reserve(size)
		if err == nil {
			s.rowBytes += size
		}
		return err
	})
}

// releaseRows releases the memory of the rows that functions have returned for the last input row.
func (s *seriesIter) releaseRows() {
	if s.rowBytes > 0 {
		clear(s.generators)
		_ = s.r.reserve(-s.rowBytes) // which cannot fail
		s.rowBytes = 0
	}
}
