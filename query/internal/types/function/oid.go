package function

import (
	"math"

	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// Casts to types without a kind of their own are local functions, because nodes of older versions do not have them.

// OID casts an integer or a text to an OID. A text may also be a negative integer of 32 bits, which means the unsigned one.
var OID = Local(Scalar{Name: "oid", Args: kind{value.Null}, Result: value.Int8}, func(a args) (value.Value, error) {
	v, err := value.Cast(a[0], value.Type{Kind: value.Int8})
	if n := v.Int(); a[0].Kind() == text && n < 0 && n >= math.MinInt32 {
		return value.NewInt(value.Int8, n+math.MaxUint32+1), err
	} else if err == nil && (n < 0 || n > math.MaxUint32) {
		err = sqlstate.New(sqlstate.NumericOutOfRange, "OID out of range")
	}
	return v, err
})
