package meta

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// A command that was added after 0.1.0 must name its format, or a replica of that release would
// skip it. The last command of 0.1.0 is End.
func TestCommandFormats(t *testing.T) {
	for kind := byte(1); ; kind++ {
		c := newCommand(kind)
		if c == nil {
			require.Greater(t, kind, byte(kindEnd))
			return
		}
		if kind <= kindEnd {
			require.EqualValues(t, FirstFormat, RequiredFormat(c), "%T", c)
			continue
		}
		require.Greater(t, RequiredFormat(c), uint64(FirstFormat), "%T: add its kind to commandFormats, with the format that introduces it", c)
		require.LessOrEqual(t, RequiredFormat(c), uint64(Format), "%T", c)
	}
}

// A command of a later format is refused until the cluster has that format.
func TestCommandOfLaterFormat(t *testing.T) {
	commandFormats[kindEnd] = 2
	defer delete(commandFormats, kindEnd)
	s := &State{Cluster: 7, Format: 1}
	require.ErrorIs(t, s.Admits(new(End)).Err(), ErrFormat)
	require.ErrorContains(t, s.Admits(new(End)).Err(), "the cluster has format 1, and this needs 2")
	s.Format = 2
	require.NoError(t, s.Admits(new(End)).Err())
	require.NoError(t, s.Admits(new(Begin)).Err())
}
