package history

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func annotation() Annotation {
	id := "20261101T030000Z-000000000000"
	return Annotation{Time: day(3), Verdict: StateAccepted, Reason: "it is worth it", Changes: []Change{{ID: "t1234567", Key: Key{Benchmark: "Put", Unit: "ns/op"}, From: id, To: id}}}
}

func TestAnnotationsRoundTrip(t *testing.T) {
	s, _ := newStore(t, 0)
	second := annotation()
	second.Time, second.Reason = day(1), "older"
	require.NoError(t, s.Annotate(annotation()))
	require.NoError(t, s.Annotate(second))
	list, err := s.Annotations()
	require.NoError(t, err)
	require.Len(t, list, 2)
	require.Equal(t, "older", list[0].Reason)
	want := annotation()
	want.Schema = Schema
	require.Equal(t, want, list[1])
}

// Without an annotation, a job would open an issue again that was closed.
func TestBrokenAnnotationsAreErrors(t *testing.T) {
	for _, c := range []struct{ old, new, want string }{
		{`"reason": "it is worth it"`, `"reason": " "`, "no reason: expected one"},
		{`"accepted"`, `"rejected"`, `verdict "rejected": expected "accepted" or "fixed"`},
		{`"reason":`, `"raeson":`, `unknown field "raeson"`},
		{`"schema": 1`, `"schema": 2, "new": 1`, "schema 2: expected 1: use the later version of phantom that wrote it"},
		{`"from": "2026`, `"from": "`, "expected the IDs of runs, the earlier first"},
		{`"reason": "it is worth it",`, `"reason": "it is worth it"`, "line "},
		{"\t]\n}", "\t]\n}{}", "trailing data after the annotation"},
		{"\t]\n}", "", "unexpected EOF"},
	} {
		s, _ := newStore(t, 0)
		require.NoError(t, s.Annotate(annotation()))
		files, err := filepath.Glob(filepath.Join(s.dir, annotationsDir, "*.json"))
		require.NoError(t, err)
		require.Len(t, files, 1)
		text, err := os.ReadFile(files[0])
		require.NoError(t, err)
		require.Contains(t, string(text), c.old)
		require.NoError(t, os.WriteFile(files[0], []byte(strings.Replace(string(text), c.old, c.new, 1)), 0o600))
		_, err = s.Annotations()
		require.ErrorContains(t, err, "history: "+files[0]+": ")
		require.ErrorContains(t, err, c.want)
	}
}
