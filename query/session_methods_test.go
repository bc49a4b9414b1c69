package query

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

// The test reads the source, because reflection shows only exported methods.
func TestSessionHasAtMost200Methods(t *testing.T) {
	method := regexp.MustCompile(`(?m)^func \((\w+ )?\*?Session\) `)
	files, err := filepath.Glob("*.go")
	require.NoError(t, err)
	count := 0
	for _, name := range files {
		source, err := os.ReadFile(name)
		require.NoError(t, err)
		count += len(method.FindAll(source, -1))
	}
	require.Positive(t, count)
	require.LessOrEqual(t, count, 200, "give the new feature a type that owns its state, not methods on Session")
}
