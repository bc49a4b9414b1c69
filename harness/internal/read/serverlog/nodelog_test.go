package serverlog

import (
	"bytes"
	"errors"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The log of a node gives the same statements in both formats, and however it was saved.
func TestLogOfNode(t *testing.T) {
	const sql = "select $1, 'a \"b\" = {c}\n\\'"
	var text, objects bytes.Buffer
	for _, h := range []slog.Handler{slog.NewTextHandler(&text, nil), slog.NewJSONHandler(&objects, nil)} {
		slog.New(h).Warn("of the node itself", "err", "x=y")
		l := slog.New(h).With("user", "app", "dbname", "shop", "session_id", "1.2", "vxid", "2/7")
		l.Info("duration: 1.500 ms  execute <unnamed>: "+sql, "rows", 1, "detail", "parameters: $1 = 'it''s'")
		l.Info("process 2 still waiting for lock on transactionid after 1000.000 ms", "statement", "delete from t")
		l.Info("duration: 2000.000 ms  statement: delete from t", "state_code", "57014")
	}
	for name, content := range map[string]string{
		"text": "node 1 of cluster 0x1\nready\n" + text.String(), "json": objects.String(),
		"windows": "\ufeff" + strings.TrimSpace(strings.ReplaceAll(text.String(), "\n", "\r\n")),
	} {
		path := filepath.Join(t.TempDir(), "node.log")
		require.NoError(t, os.WriteFile(path, []byte(content), 0o600))
		l, err := Open(path)
		require.NoError(t, err, name)
		var entries []*Entry
		for e, err := l.Next(); !errors.Is(err, io.EOF); e, err = l.Next() {
			require.NoError(t, err, name)
			entries = append(entries, e)
		}
		require.Len(t, entries, 3, name)
		require.Equal(t, &Statement{SQL: sql, IsExtended: true, Parameters: [][]byte{[]byte("it's")}}, entries[0].Statement, name)
		require.Equal(t, "2/7", entries[0].Transaction, name)
		require.Nil(t, entries[1].Statement, name)
		require.Equal(t, []string{"delete from t", "delete from t"}, []string{entries[2].Statement.SQL, entries[2].Failed}, name)
		broken, _ := l.Broken()
		require.Zero(t, broken, name)
	}
}
