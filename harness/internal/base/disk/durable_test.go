package disk

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestFlushTooFastForADisk(t *testing.T) {
	require.ErrorIs(t, checkFlushTime("d", 19*time.Microsecond), ErrNotDurable)
	require.ErrorContains(t, checkFlushTime("d", 3*time.Microsecond), "a flush to d takes 3µs: want at least 20µs")
	require.NoError(t, checkFlushTime("d", 20*time.Microsecond))
}

func TestProbeLeavesNothing(t *testing.T) {
	dir := t.TempDir()
	took, err := FlushTime(dir)
	require.NoError(t, err)
	require.Positive(t, took)
	left, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.Empty(t, left)
	_, err = FlushTime(filepath.Join(dir, "gone"))
	require.ErrorIs(t, err, os.ErrNotExist)
}
