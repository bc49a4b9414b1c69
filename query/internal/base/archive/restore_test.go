package archive

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// A restore ends its shards at the bare number of the next table. A backup of that database has such spans, and must be restorable too.
func TestSpansThatEndBetweenTables(t *testing.T) {
	p := &Plan{Parts: []Part{{Span: Span{Start: []byte("t1\x00\x00"), End: []byte("t2\x00\x00")}, Strip: 2, Prefix: []byte("u7")}}}
	for _, x := range []struct{ start, end, want string }{
		{"t1\x00\x00", "t2", "u7\x00\x00 u8"}, {"t1\x00\x00k", "t2\x00", "u7\x00\x00k u8"}, {"a", "", "u7\x00\x00 u8"}, {"t1", "t1\x00\x00k", "u7\x00\x00 u7\x00\x00k"}, {"t2", "z", ""},
	} {
		list, err := p.Relocate(Span{Start: []byte(x.start), End: []byte(x.end)}, nil)
		require.NoError(t, err)
		got := ""
		for _, to := range list {
			got += string(to.Start) + " " + string(to.End)
		}
		require.Equal(t, x.want, got, "%q", x)
	}
	require.Empty(t, p.mapKey([]byte("t2")))
}
