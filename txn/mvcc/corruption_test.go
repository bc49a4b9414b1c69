package mvcc

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"
)

// Corruption is logged as such, with the path of the file and without a stack trace.
func TestCorruptFileIsNamed(t *testing.T) {
	var log strings.Builder
	e, err := Open(Options{FS: vfs.NewMem(), Dir: "data", Logger: slog.New(slog.NewTextHandler(&log, nil))})
	require.NoError(t, err)
	eventListener(e).DataCorruption(pebble.DataCorruptionInfo{Path: "data/000015.sst", Details: pebble.ErrCorruption})
	require.ErrorContains(t, e.Err(), "corrupt data file in data: data/000015.sst")
	require.True(t, pebble.IsCorruptionError(e.Err()))
	require.NoError(t, e.Close())
	require.Regexp(t, `^[^\n]*corrupt data file.*data/000015.sst: pebble: corruption"\n$`, log.String())
}
