package overlay

import (
	"encoding/json"
	"go/parser"
	"go/token"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

const sample = `package p

type queue struct {
	items []int // first to last
}

func (q *queue) take() int {
	if len(q.items) == 0 {
		q.wait() // for a put
	}
	q.wait()
	return pick(q.items,
		0)
}
`

func TestEditsFindTheirPlaces(t *testing.T) {
	got, err := apply([]byte(sample), []edit{
		{"queue", atEnd, "", "id int"},
		{"queue.take", atStart, "", "begin()"},
		{"queue.take", before, "if len(q.items) == 0 {", "if closed {} else "},
		{"queue.take", after, "q.wait()", "woken()"},
		{"queue.take", instead, "pick(q.items, 0)", "7"},
	})
	require.NoError(t, err)
	require.Equal(t, `package p

type queue struct {
	items []int // first to last
id int}

func (q *queue) take() int {begin();
	if closed {} else if len(q.items) == 0 {
		q.wait() // for a put
	}
	q.wait();woken()
	return 7
}
`, string(got))
}

func TestEditsMustMatchOnce(t *testing.T) {
	for want, e := range map[string]edit{
		"take is not declared":                {"take", atStart, "", "f()"},
		`queue.take has "q.sleep()" 0 times`:  {"queue.take", after, "q.sleep()", "f()"},
		`queue.take has "q.items" 2 times`:    {"queue.take", instead, "q.items", "nil"},
		`queue has "first to last" 0 times, `: {"queue", instead, "first to last", ""},
	} {
		_, err := apply([]byte(sample), []edit{e})
		require.ErrorContains(t, err, want)
	}
}

func TestUnsuitableToolchainsAreExplained(t *testing.T) {
	root := t.TempDir()
	for name := range edits {
		path := Toolchain{Root: root}.path(name)
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o750))
		require.NoError(t, os.WriteFile(path, []byte("package p"), 0o600))
	}
	for want, toolchain := range map[string]Toolchain{
		"of go1.27, not that of go1.99.1":                {Root: root, Version: "go1.99.1"},
		"has downloaded to":                              {Root: root, Version: "go1.27.2", ModuleCache: filepath.Dir(root)},
		"of go1.27.2 is not as the simulator expects it": {Root: root, Version: "go1.27.2"},
	} {
		_, err := Write(toolchain, t.TempDir(), false)
		require.ErrorContains(t, err, want)
	}
}

// The edits fit the runtime of the Go that runs the test, if that is a known one.
func TestEditsFitThisToolchain(t *testing.T) {
	out, err := exec.CommandContext(t.Context(), "go", "env", "-json", "GOROOT", "GOVERSION").Output()
	require.NoError(t, err)
	var toolchain Toolchain
	require.NoError(t, json.Unmarshal(out, &toolchain))
	if err := toolchain.check(); err != nil {
		t.Skip(err) // .ci/simulate fails with this message
	}
	_, err = toolchain.sources()
	require.NoError(t, err)
}

// The weekly job would notice a moved fix too, but only a week later.
func TestPastFixesCanBeUndone(t *testing.T) {
	sources := map[string][]byte{}
	require.NoError(t, addUndoable(sources, "../../../.."))
	for path, source := range sources {
		_, err := parser.ParseFile(token.NewFileSet(), path, source, 0)
		require.NoError(t, err)
	}
	require.GreaterOrEqual(t, len(Fixes()), 12)
}
