package query

import (
	"fmt"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/exec"
	"github.com/phantomdb/phantomdb/query/parse"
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

// holdForParser is Engine.holdForParser for the text of a client, unless that has asked for all rows in memory.
func (s *Session) holdForParser(held *exec.Hold, sql string) error {
	if !s.Streams {
		return nil
	}
	return s.e.holdForParser(held, sql)
}

// parseEmbedded is parseOne for a statement of a procedure, which may have computed it.
func (e *Engine) parseEmbedded(sql string) (*pgquery.Node, error) {
	var tree exec.Hold
	defer tree.Release()
	if err := e.holdForParser(&tree, sql); err != nil {
		return nil, err
	}
	return parseOne(sql)
}

// holdForParser counts the memory that it takes to parse and plan a long text. It fails if the node lacks that.
func (e *Engine) holdForParser(held *exec.Hold, sql string) error {
	if len(sql) < minCountedText {
		return nil
	}
	size := textCopies*int64(len(sql)) + tokenBytes*int64(parse.CountTokens(sql))
	if size > maxTreeFactor*e.o.MemoryBytes {
		return sqlstate.New(sqlstate.OutOfMemory, "out of memory").With(
			fmt.Sprintf("A statement of %d bytes needs about %d MiB to be parsed and planned.", len(sql), size>>20),
			"Pass long values as parameters, and many rows by COPY or in several statements.")
	}
	return held.Resize(e.memory, size/heldTreeDivisor)
}
