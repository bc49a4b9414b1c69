package phantomdb_test

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Go compiles the methods of a generic type again in each package that can reach the type, even through unexported fields and
// methods. With Pebble and the B-trees that is 13 MB and seconds for each of ninety compilations.
func TestImportersCompileLittle(t *testing.T) {
	const importer, maxBytes = "./testdata/importer", 2_000_000
	// With debug information, as without .ci/env.
	archive, err := exec.CommandContext(t.Context(), "go", "list", "-export", "-gcflags="+importer+"=-dwarf=true", "-f", "{{.Export}}", importer).Output()
	require.NoError(t, err)
	info, err := os.Stat(strings.TrimSpace(string(archive)))
	require.NoError(t, err)
	t.Logf("%d bytes", info.Size())
	require.Less(t, info.Size(), int64(maxBytes), "a field or a method leads to a large generic type: see docs/contributing.md#build-time")
}
