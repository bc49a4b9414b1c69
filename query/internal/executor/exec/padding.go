package exec

import (
	"encoding/binary"
	"strings"
	"unicode/utf8"

	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/types/batch"
	"github.com/phantomdb/phantomdb/query/value"
)

var spaces = strings.Repeat(" ", maxShortBytes)

// padding compiles rpad with spaces to a short, constant length, as for each value of a char(n) that a query returns. The results of a
// batch share one allocation. It returns nil for other calls.
func (c *compiler) padding(x *plan.Expr, args []expr) eval {
	if x.Func.Name != "rpad" || len(args) != 2 || args[0].kind != value.Text || x.Args[1].Op != plan.Constant || x.Args[1].Value.IsNull() {
		return nil
	}
	length := int(x.Args[1].Value.Int())
	if length < 0 || length > len(spaces) {
		return nil
	}
	to := c.addVector()
	return func(r *run, b *batch.Batch, rows []int32) (*batch.Vector, error) {
		in, err := args[0].eval(r, b, rows)
		if err != nil {
			return nil, err
		}
		out := &r.scratch[to]
		out.Reset(value.Text, b.Rows)
		var all strings.Builder
		for n, i := range rows {
			if in.Null(int(i)) {
				out.SetNull(int(i))
				continue
			}
			s, missing := firstRunes(in.Texts[i], length)
			if missing > 0 {
				if all.Cap() == 0 {
					all.Grow(length * (len(rows) - n))
				}
				from := all.Len()
				all.WriteString(s)
				all.WriteString(spaces[:missing])
				s = all.String()[from:]
			}
			out.Texts[i] = s
		}
		return out, r.meter.add(r, value.NewText(all.String()))
	}
}

// firstRunes returns up to n characters of s, and how many it lacks.
func firstRunes(s string, n int) (_ string, missing int) {
	at := 0
	for ; n >= 8 && at+8 <= len(s) && isASCII(s[at:at+8]); n -= 8 {
		at += 8
	}
	for ; n > 0 && at < len(s); n-- {
		_, size := utf8.DecodeRuneInString(s[at:])
		at += size
	}
	return s[:at], n
}

func isASCII(eight string) bool {
	return binary.LittleEndian.Uint64([]byte(eight))&0x8080808080808080 == 0
}
