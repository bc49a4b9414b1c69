package textfmt

import (
	"fmt"
	"math"
)

// Change formats a relative difference in percent with its sign, as a factor from tenfold on, and as "?" if it is not finite.
func Change(v float64) string {
	switch {
	case math.IsInf(v, 0) || math.IsNaN(v):
		return "?"
	case v >= 9:
		return "x" + Digits(v+1, 3)
	default:
		return fmt.Sprintf("%+.1f %%", 100*v)
	}
}
