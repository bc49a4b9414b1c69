package function

import (
	"encoding/binary"
	"hash/fnv"
	"math"
	"math/rand/v2"
	"slices"

	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// The functions of TABLESAMPLE. A row is in the sample if its draw is less than the fraction.
const (
	// SampleFraction converts a percentage to a fraction. It fails unless that is from 0 to 1.
	SampleFraction = "sample fraction"
	// SampleDraw maps the seed of REPEATABLE and the key of a row to a number in [0, 1), the same on each node.
	SampleDraw = "sample draw"
)

var sampleFunctions = []Scalar{
	{Name: SampleFraction, Args: kind{value.Float4}, Result: value.Float8, Nulls: true, call: sampleFraction},
	// The value of ctid, from the key of a row. A key of a family has nulls for the other members.
	{Name: "row address", Args: kind{value.Null}, More: true, Result: text, OID: 27, Nulls: true, call: func(a args) (value.Value, error) {
		return value.NewText(value.NewRecord(slices.DeleteFunc(slices.Clone(a), value.Value.IsNull)).String()), nil
	}},
	{Name: SampleDraw, Args: kind{value.Float8, value.Null}, More: true, Result: value.Float8, Nulls: true, call: sampleDraw},
}

func sampleFraction(a args) (value.Value, error) {
	if a[0].IsNull() {
		return value.Value{}, sqlstate.New(sqlstate.InvalidTablesampleArgument, "TABLESAMPLE parameter cannot be null")
	}
	if percent := a[0].Float(); percent >= 0 && percent <= 100 {
		return value.NewFloat(percent / 100), nil
	}
	return value.Value{}, sqlstate.New(sqlstate.InvalidTablesampleArgument, "sample percentage must be between 0 and 100")
}

func sampleDraw(a args) (value.Value, error) {
	if a[0].IsNull() {
		return value.Value{}, sqlstate.New(sqlstate.InvalidTablesampleRepeat, "TABLESAMPLE REPEATABLE parameter cannot be null")
	}
	h := fnv.New64a()
	h.Write(binary.BigEndian.AppendUint64(nil, math.Float64bits(a[0].Float())))
	for _, v := range a[1:] {
		h.Write(append([]byte(v.String()), 0))
	}
	// The high bits of FNV hardly differ for consecutive keys, so a step of PCG mixes them.
	return value.NewFloat(float64(rand.NewPCG(h.Sum64(), h.Sum64()).Uint64()>>11) / (1 << 53)), nil
}
