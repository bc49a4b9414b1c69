package exec_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/query/internal/executor/exec"
	"github.com/phantomdb/phantomdb/query/value"
)

// A spool returns its rows in order, for any number of rows and any steps, and leaves no file.
func TestRowSpool(t *testing.T) {
	for _, n := range []int{0, 1, 1_000, 5_000} {
		fs := vfs.NewMem()
		s := exec.NewRowSpool(&exec.Disk{FS: fs})
		kinds := []value.Kind{value.Int4, value.Text}
		rows := make([][]value.Value, n)
		for i := range rows {
			rows[i] = []value.Value{value.NewInt(value.Int4, int64(i)), value.NewText(strings.Repeat("x", i%100))}
		}
		require.NoError(t, s.AddRows(rows[:n/2], kinds))
		require.NoError(t, s.AddRows(rows[n/2:], kinds))
		var all [][]value.Value
		for step := 1; ; step *= 3 {
			some, err := s.Take(step)
			require.NoError(t, err)
			if all = append(all, some...); len(some) < step {
				break
			}
		}
		require.Equal(t, fmt.Sprint(rows), fmt.Sprint(all))
		s.Close()
		left, err := fs.List("")
		require.NoError(t, err)
		require.Empty(t, left)
	}
}
