package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestReleaseIsReadOnce(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "source")
	require.NoError(t, os.Mkdir(dir, 0o777))
	writeFile(t, dir, "go.mod", "module example.com/m\n\ngo 1.26\n")
	writeFile(t, dir, "m.go", "package m\n\nconst Variable = \"PHANTOM_X\"\n\ntype T struct{ Field int }\n")
	check := func() {
		t.Helper()
		a, err := loadRelease(dir)
		require.NoError(t, err)
		require.Equal(t, map[string]bool{"Variable": true, "T": true, "T.Field": true}, a.identifiers())
		require.Equal(t, []string{"variable PHANTOM_X"}, a.names)
	}
	check()
	require.NoError(t, os.Truncate(dir+".api", 10))
	check()
	require.NoError(t, os.RemoveAll(dir))
	check()
}
