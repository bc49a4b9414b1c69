package value

import (
	"cmp"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/query/internal/base/typeinfo"
)

// IntervalFields returns the fields and the precision of an interval type.
func (t Type) IntervalFields() IntervalFields {
	sql := typeinfo.IntervalFields[t.Scale]
	fields := IntervalFields{Last: cmp.Or(sql[strings.LastIndexByte(sql, ' ')+1:], "second"), MinuteToSecond: sql == " minute to second"}
	if t.Size <= MaxPrecision+1 {
		fields.Size = t.Size
	}
	return fields
}

func (t Type) intervalName() string {
	name := "interval" + typeinfo.IntervalFields[t.Scale]
	if size := t.IntervalFields().Size; size > 0 {
		name += "(" + strconv.Itoa(int(size-1)) + ")"
	}
	return name
}

func parseIntervalOf(text string, t Type, in Locale) (Value, error) {
	fields := t.IntervalFields()
	fields.Style = in.Intervals
	p, err := ParseInterval(text, fields)
	return NewInterval(p), err
}

func restrictInterval(v Value, t Type) (Value, error) {
	p, err := t.IntervalFields().Restrict(v.Period())
	return NewInterval(p), err
}
