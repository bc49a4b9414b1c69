package value

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"strings"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// The bytes of a point are its binary format.
const pointBytes = 16

func init() {
	register(Point, descriptor{
		info: info{
			Name: "point", OID: 600, Format: 5, Unordered: true, Overloads: true, BinaryBytes: pointBytes,
			Samples: []string{"(0,0)", "1,2", " ( -3.5 , 4e2 ) ", "(1e300,1e-300)", "(NaN,1)", "(1,2", "(1,2,3)", "(1e400,0)"},
		},
		layout: LayoutTexts, parse: parsePoint, send: sendBytes, receive: receiveBytes,
		append: func(b []byte, v Value) []byte {
			x, y := v.Point()
			return fmt.Appendf(b, "(%s,%s)", formatFloat(x), formatFloat(y))
		},
	})
}

// NewPoint returns a point.
func NewPoint(x, y float64) Value {
	b := binary.BigEndian.AppendUint64(make([]byte, 0, pointBytes), math.Float64bits(x))
	return NewString(Point, string(binary.BigEndian.AppendUint64(b, math.Float64bits(y))))
}

// Point returns the coordinates of a point.
func (v Value) Point() (x, y float64) {
	var b [pointBytes]byte
	copy(b[:], v.s)
	return math.Float64frombits(binary.BigEndian.Uint64(b[:])), math.Float64frombits(binary.BigEndian.Uint64(b[8:]))
}

func parsePoint(text string, k Kind, _ Locale) (Value, error) {
	pair, opens := strings.CutPrefix(strings.TrimSpace(text), "(")
	pair, closes := strings.CutSuffix(pair, ")")
	first, second, _ := strings.Cut(pair, ",")
	x, errX := parseFloat(first)
	y, errY := parseFloat(second)
	err := cmp.Or(errX, errY)
	if opens != closes || sqlstate.Of(err) == sqlstate.InvalidText {
		return Value{}, errInvalidText(text, k)
	}
	return NewPoint(x.Float(), y.Float()), err
}
