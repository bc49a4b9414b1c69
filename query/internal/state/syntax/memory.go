package syntax

import (
	"context"
	"fmt"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/internal/executor/exec"
	"github.com/phantomdb/phantomdb/query/internal/state/runner"
	"github.com/phantomdb/phantomdb/query/parse"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// The syntax tree and the plan of a statement take over a hundred times as much memory as its query string, unless that consists of
// long literals. The figures are those of a multi-row INSERT.
const (
	// minCountedText is the length from which the memory of a query string counts.
	minCountedText = 32 << 10
	tokenBytes     = 250
	textCopies     = 6
	// A statement may take maxTreeFactor times the node's memory limit (runner.Runner.Memory) at its peak, and keeps 1/heldTreeDivisor of
	// that while it runs.
	maxTreeFactor   = 2
	heldTreeDivisor = 3
)

// ParseEmbedded is ParseOne for a statement of a procedure, which may have computed it.
func ParseEmbedded(r *runner.Runner, sql string) (*pgquery.Node, error) {
	var tree exec.Hold
	defer tree.Release()
	if err := HoldTree(r, &tree, sql); err != nil {
		return nil, err
	}
	bare, _, err := parse.CutShardClause(sql)
	if err != nil {
		return nil, err
	}
	return ParseOne(bare)
}

// minAbandonedText is the length from which a canceled statement does not wait for the parser, which reads about a megabyte per second.
const minAbandonedText = 64 << 10

// ParseUntilCanceled is parseCached that returns when ctx ends.
func ParseUntilCanceled(ctx context.Context, r *runner.Runner, sql string) (*pgquery.Node, error) {
	if len(sql) < minAbandonedText {
		return parseCached(sql)
	}
	return exec.UntilCanceled(ctx, r.Memory, treeBytes(sql)/heldTreeDivisor, func() (*pgquery.Node, error) { return ParseOne(sql) })
}

// ParseBodyUntilCanceled calls parseBody for the body of a function, and returns when ctx ends. A body in quotes has
// counted as one token of its statement, so its memory is counted here.
func ParseBodyUntilCanceled[T any](ctx context.Context, r *runner.Runner, body string, parseBody func() (T, error)) (tree T, err error) {
	if len(body) < minAbandonedText {
		return parseBody()
	}
	size := treeBytes(body)
	if err := checkTreeBytes(r, body, size); err != nil {
		return tree, err
	}
	return exec.UntilCanceled(ctx, r.Memory, size/heldTreeDivisor, parseBody)
}

// CheckBodyBytes fails if the body of a DO statement is too large to be parsed. In quotes it has counted as one token.
func CheckBodyBytes(r *runner.Runner, body string) error {
	if len(body) < minCountedText {
		return nil
	}
	return checkTreeBytes(r, body, treeBytes(body))
}

// treeBytes estimates the memory to parse and plan a query string.
func treeBytes(sql string) int64 {
	return textCopies*int64(len(sql)) + tokenBytes*int64(parse.CountTokens(sql))
}

// HoldTree counts the memory that it takes to parse and plan a long query string. It fails if the node lacks that.
func HoldTree(r *runner.Runner, held *exec.Hold, sql string) error {
	if len(sql) < minCountedText {
		return nil
	}
	size := treeBytes(sql)
	if err := checkTreeBytes(r, sql, size); err != nil {
		return err
	}
	return held.Resize(r.Memory, size/heldTreeDivisor)
}

// checkTreeBytes fails if the syntax tree of a query string, of that size, is too large for the node.
func checkTreeBytes(r *runner.Runner, sql string, size int64) error {
	if size <= maxTreeFactor*r.MemoryBytes {
		return nil
	}
	return sqlstate.New(sqlstate.OutOfMemory, "out of memory").With(
		fmt.Sprintf("A statement of %d bytes needs about %d MiB to be parsed and planned.", len(sql), size>>20),
		"Pass long values as parameters, and many rows by COPY or in several statements.")
}
