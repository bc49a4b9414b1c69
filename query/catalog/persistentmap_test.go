package catalog

import (
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Each version of a persistentMap keeps the contents of a Go map that was copied then.
func TestPersistentMapKeepsItsVersions(t *testing.T) {
	const names, steps = 3_000, 12_000 // enough for buckets with several names
	r, m, want := rand.New(rand.NewPCG(1, 2)), newPersistentMap[string](), map[string]*string{}
	versions := map[persistentMap[string]]map[string]*string{}
	for i := range steps {
		name := fmt.Sprint("t", r.IntN(names))
		if want[name] = &name; r.IntN(3) == 0 {
			delete(want, name)
		}
		setObject(&m, nil, name, want[name])
		if i%1000 == 0 {
			versions[m] = maps.Clone(want)
		}
	}
	for m, want := range versions {
		for i := range names {
			name := fmt.Sprint("t", i)
			require.Same(t, want[name], getObject(m, nil, name))
		}
		eachObject(m, nil, func(name *string) bool {
			require.Same(t, want[*name], name)
			delete(want, *name)
			return true
		})
		require.Empty(t, want)
	}
	require.Zero(t, testing.AllocsPerRun(10, func() { getObject(m, nil, "t1") }))
}

// The engine's schemas have no Tables and Sequences, and reading a nil map would fail silently.
func TestEngineUsesAccessorsOfSchema(t *testing.T) {
	field := regexp.MustCompile(`(?m)^[^/\n]*[sS]chema(\(\))?\.(Tables|Sequences)\b`)
	require.NoError(t, filepath.WalkDir("..", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") || filepath.Base(filepath.Dir(path)) == "memory" {
			return err // package memory builds its schemas itself
		}
		text, err := os.ReadFile(path)
		require.Empty(t, string(field.Find(text)), "%s: use Schema.Table, Sequence, AllTables or AllSequences", path)
		return err
	}))
}
