package batch

import (
	"encoding/binary"
	"slices"

	"github.com/phantomdb/phantomdb/query/value"
)

// HasWide reports whether the vector may have wide numerics: see [value.Decimal.Wide]. If not, Decimals has all its numbers.
func (v *Vector) HasWide() bool { return v.wide != nil }

// wideTexts returns the texts of the wide numerics, by row.
func (v *Vector) wideTexts() []string {
	if v.wide == nil {
		return nil
	}
	return *v.wide
}

// wideRange returns the field wide for the rows [from, to).
func (v *Vector) wideRange(from, to int) *[]string {
	all := v.wideTexts()
	if from >= min(to, len(all)) {
		return nil
	}
	some := slices.Clip(all[from:min(to, len(all))])
	return &some
}

// wideText returns the text of the wide numeric in row i. It is undefined if the row has none.
func (v *Vector) wideText(i int) string {
	if i >= len(v.wideTexts()) {
		return ""
	}
	return (*v.wide)[i]
}

// setWideText records the text of the wide numeric in row i.
func (v *Vector) setWideText(i int, text string) {
	if v.wide == nil {
		v.wide = new([]string)
	}
	*v.wide = Resize(*v.wide, i+1)
	(*v.wide)[i] = text
}

// copyWide completes the copy of Decimals[row] of another vector to row i, with the text of a wide numeric. It ignores a negative
// row.
func (v *Vector) copyWide(i int, from *Vector, row int32) {
	if row >= 0 && from.Decimals[row].Wide() {
		v.setWideText(i, from.wideText(int(row)))
	}
}

// appendWideTexts encodes the texts of the wide numerics in some rows, each after its length.
func (v *Vector) appendWideTexts(b []byte, rows []int32) []byte {
	for _, r := range rows {
		if !v.Null(int(r)) && v.Decimals[r].Wide() {
			text := v.wideText(int(r))
			b = append(binary.AppendUvarint(b, uint64(len(text))), text...)
		}
	}
	return b
}

// readWide decodes one text that appendWideTexts has written into row i of v.
func (r *batchReader) readWide(v *Vector, i int) {
	x, ok := value.ParseWide(string(r.next(int(r.uvarint()))))
	if r.bad = r.bad || !ok; ok {
		v.Set(i, x)
	}
}
