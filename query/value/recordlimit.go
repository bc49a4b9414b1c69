package value

import (
	"strings"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// maxNestedBytes limits the records within a record. Each level doubles the quotes within it, so that the text of a
// few hundred bytes could otherwise exhaust the memory.
const maxNestedBytes = 64 << 20

// NewLimitedRecord is NewRecord for fields from a client. It fails if the records within them, with the quotes of their
// text, could take more than 64 MiB.
func NewLimitedRecord(fields []Value) (Value, error) {
	size := 0
	for _, f := range fields {
		if f.kind != Record && (f.kind != Array || f.ElementKind() != Record) {
			continue
		}
		if size += len(f.s) + quoteBytes(f, 1); size > maxNestedBytes {
			return Value{}, sqlstate.New(sqlstate.ProgramLimit, "a row with nested rows is too large: its text could exceed %d bytes", maxNestedBytes)
		}
	}
	return NewRecord(fields), nil
}

// quoteBytes returns an upper bound for the bytes that quotes and backslashes take in the text of a field or an element, if a quote
// around it takes width bytes. It stops counting beyond maxNestedBytes.
func quoteBytes(v Value, width int) int {
	var parts []Value
	switch {
	case v.kind == Record:
		parts = v.Fields()
	case v.kind == Array && (v.ElementKind() == Null || v.ElementKind() == Bool || v.ElementKind().Number()):
	case v.kind == Array:
		parts = v.Elements()
	case v.kind == Null || v.kind == Bool || v.kind.Number():
		return 0
	case v.kind.Bytes():
		text := v.String()
		return 2 * width * (1 + strings.Count(text, `"`) + strings.Count(text, `\`))
	}
	n := 2 * width
	for i := 0; i < len(parts) && n <= maxNestedBytes; i++ {
		n += quoteBytes(parts[i], 2*width)
	}
	return n
}
