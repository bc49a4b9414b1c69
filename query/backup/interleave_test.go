package backup

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/internal/base/archive"
)

// A restore writes to all shards at the same time, and restores every range.
func TestRestoreWritesToAllShards(t *testing.T) {
	span := func(start string) archive.Span { return archive.Span{Start: []byte(start)} }
	var ranges []Range
	for _, start := range []string{"a1", "a2", "a3", "b1", "c1", "c2"} {
		ranges = append(ranges, Range{Span: span(start)})
	}
	var got []string
	for _, r := range interleave(ranges, []archive.Span{span(""), span("b"), span("c")}) {
		got = append(got, string(r.Start))
	}
	require.Equal(t, []string{"a1", "b1", "c1", "a2", "c2", "a3"}, got)
}
