package query

import (
	"fmt"

	"github.com/phantomdb/phantomdb/query/exec"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// The syntax tree and the plan of a statement take over a hundred times as much memory as its text, unless that consists of long
// strings. The figures are those of a multi-row INSERT.
const (
	// minCountedText is the length from which the memory of a statement's text counts.
	minCountedText = 32 << 10
	tokenBytes     = 250
	textCopies     = 6
	// A statement may take maxTreeFactor times Options.MemoryBytes at its peak, and keeps 1/heldTreeDivisor of that while it runs.
	maxTreeFactor   = 2
	heldTreeDivisor = 3
)

// holdForParser counts the memory that it takes to parse and plan a long text of a client. It fails if the node lacks that.
func (s *Session) holdForParser(held *exec.Hold, sql string) error {
	if len(sql) < minCountedText || !s.Streams {
		return nil
	}
	size := textCopies*int64(len(sql)) + tokenBytes*countTokens(sql)
	if size > maxTreeFactor*s.e.o.MemoryBytes {
		return sqlstate.New(sqlstate.OutOfMemory, "out of memory").With(
			fmt.Sprintf("A statement of %d bytes needs about %d MiB to be parsed and planned.", len(sql), size>>20),
			"Pass long values as parameters, and many rows by COPY or in several statements.")
	}
	return held.Resize(s.e.memory, size/heldTreeDivisor)
}

// countTokens estimates the tokens of a text: words, punctuation and strings in single quotes.
func countTokens(sql string) (n int64) {
	inWord, inString := false, false
	for i := range len(sql) {
		c := sql[i]
		word := c >= 0x80 || c == '_' || c >= '0' && c <= '9' || c|0x20 >= 'a' && c|0x20 <= 'z'
		if !inString && c > ' ' && (!word || !inWord) {
			n++
		}
		inWord, inString = word, inString != (c == '\'')
	}
	return n
}
