package tune

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestJournalResumes(t *testing.T) {
	dir, measured := t.TempDir(), 0
	run := func(source string) (resumes bool) {
		j, err := openJournal(dir, "flags")
		require.NoError(t, err)
		resumes = j.requireSource(source)
		rate, err := remember(j, profileKey, func() (float64, error) {
			measured++
			return 1.5, nil
		})
		require.NoError(t, err)
		require.Equal(t, 1.5, rate)
		return resumes
	}
	require.False(t, run("one index"))
	require.True(t, run("one index"))
	require.Equal(t, 1, measured)
	require.False(t, run("two indexes"), "the user has applied a change")
	require.Equal(t, 2, measured)

	_, err := openJournal(dir, "other flags")
	require.ErrorContains(t, err, "remove it, or choose another --dir")
}

func TestJournalIsPrivate(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("files have no modes")
	}
	dir := t.TempDir()
	for range 2 {
		j, err := openJournal(dir, "flags")
		require.NoError(t, err)
		info, err := os.Stat(j.path)
		require.NoError(t, err)
		require.EqualValues(t, 0o600, info.Mode().Perm())
		require.NoError(t, os.Chmod(j.path, 0o644)) // as 0.4.0 has left it
	}
}

func TestUndoScriptSurvivesTheNextRun(t *testing.T) {
	dir := t.TempDir()
	found := &report{Findings: []finding{{change: change{Undo: "DROP INDEX a;"}, Verdict: confirmed, Measurement: &measurement{}}}}
	for _, r := range []*report{found, {}, {}} {
		require.NoError(t, r.writeFiles(dir, 0))
	}
	text, err := os.ReadFile(filepath.Join(dir, "undo.1.sql"))
	require.NoError(t, err)
	require.Contains(t, string(text), "\nDROP INDEX a;\n")
	require.NoFileExists(t, filepath.Join(dir, "undo.2.sql"))
}
