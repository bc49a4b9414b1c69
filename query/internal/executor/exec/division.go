package exec

import (
	"math"
	"math/bits"

	"github.com/phantomdb/phantomdb/query/internal/types/batch"
)

// divisionLoop returns a function that writes x / y, or x % y, to out for some rows of integers. The function stops
// at a divisor of 0 or -1, which can be an error, and returns that position in rows. Otherwise it returns -1.
//
// Usually all rows have the same divisor. For operands of 32 bits the loop then multiplies by the
// reciprocal instead (Lemire, Kaser and Kurz, Faster Remainder by Direct Computation, 2019).
func divisionLoop(remainder bool) func(out, x, y *batch.Vector, rows []int32) int32 {
	return func(out, x, y *batch.Vector, rows []int32) int32 {
		var divisor, reciprocal uint64 // reciprocal: 2^64 / divisor, rounded up
		for n, i := range rows {
			a, b := x.Ints[i], y.Ints[i]
			if (uint64(a)|uint64(b))>>32 != 0 || b < 2 {
				switch {
				case b == 0 || b == -1:
					return int32(n)
				case remainder:
					out.Ints[i] = a % b
				default:
					out.Ints[i] = a / b
				}
				continue
			}
			if uint64(b) != divisor {
				divisor = uint64(b)
				reciprocal = math.MaxUint64/divisor + 1
			}
			var c uint64
			if remainder {
				c, _ = bits.Mul64(reciprocal*uint64(a), divisor)
			} else {
				c, _ = bits.Mul64(reciprocal, uint64(a))
			}
			out.Ints[i] = int64(c)
		}
		return -1
	}
}
