package program_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/program"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

func TestProgramCallsItselfAsTheUserCan(t *testing.T) {
	usual := program.Program{Name: program.Name(), Call: program.Call(), Go: program.Args()}
	t.Cleanup(func() { program.Set(usual) })
	own, err := os.Executable()
	require.NoError(t, err)
	name, module := strings.TrimSuffix(filepath.Base(own), ".exe"), t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(module, "go.mod"), []byte("module m\n\ntool example.com/x\n"), 0o600))
	require.NoError(t, os.Mkdir(filepath.Join(module, "below"), 0o700))
	t.Chdir(filepath.Join(module, "below"))
	for _, c := range []struct{ path, tool, want string }{
		{filepath.Dir(own), "example.com/x", name},
		{module, "example.com/x", "go tool x"},
		{module, "example.com/other", textfmt.ShellWords(os.Args[0])},
	} {
		t.Setenv("PATH", c.path)
		program.Set(program.Program{Name: name, Call: "go tool x", Go: []string{"tool", "x"}})
		program.NoteInstalled(c.tool)
		require.Equal(t, c.want, program.Call())
		require.Equal(t, c.want+" gate", results.Command{Args: program.Args("gate")}.String())
		require.Equal(t, "go test", results.Command{Args: []string{"test"}}.String())
	}
}
