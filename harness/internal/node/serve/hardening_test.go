package serve

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/query/pgwire"
)

// writeUsers returns a file of users, who all have the password pw.
func writeUsers(t *testing.T, names ...string) string {
	t.Helper()
	secret, err := pgwire.NewSecret("pw")
	require.NoError(t, err)
	var text []byte
	for _, name := range names {
		text = fmt.Appendln(text, name, secret)
	}
	file := filepath.Join(t.TempDir(), "users")
	require.NoError(t, os.WriteFile(file, text, 0o600))
	return file
}

func TestNoFlagOpensAWayAroundThePasswords(t *testing.T) {
	users := "--users " + writeUsers(t, "phantom")
	for args, says := range map[string]string{
		"--hardened":                     "--hardened needs --users",
		users + " --hardened=false":      "--users implies --hardened",
		users + " --listen-open":         "expected --certs instead",
		users + " --join 127.0.0.1:1":    "--join is [127.0.0.1:1], expected no other node, or certificates",
		users + " --join 127.0.0.1:7400": "", // its own address
		users + " --hardened":            "",
	} {
		s, err := serveWith(t, nil, "", append(strings.Fields(args), "--data", "x")...)
		if says == "" {
			require.NoError(t, err, args)
			require.True(t, s.node.Alone, args)
		} else {
			require.ErrorContains(t, err, says, args)
		}
	}
}

// No route shows a key. Names, statements, profiles and changes of the cluster need a superuser's password, whatever --http-names says.
func TestEveryRouteIsGuarded(t *testing.T) {
	n := startServer(t, "--users", writeUsers(t, "phantom", "clerk", "intern"), "--sql", "127.0.0.1:0", "--http-names", "all")
	n.logger = slog.New(slog.DiscardHandler)
	_, err := n.openSQL()
	require.NoError(t, err)
	defer func() { require.NoError(t, n.sql.Shutdown(t.Context())) }()
	session := n.node.Engine().Session()
	defer session.Close(t.Context())
	for _, sql := range []string{"create user clerk", "create table secret_table (mail text primary key)", "select /* secret comment */ * from secret_table"} {
		_, err := session.Run(t.Context(), sql)
		require.NoError(t, err, sql)
	}
	schemas, err := n.node.Engine().Schemas(t.Context())
	require.NoError(t, err)
	n.relations.known.Store(new(newRelationMap(schemas)))
	rows, _ := schemas["phantom"].Table("secret_table").Span(0)
	for _, key := range []string{rows + "secret@example.com", "\x01secret@example.com"} {
		_, err = n.node.Cluster().Split(t.Context(), key)
		require.NoError(t, err)
	}
	require.NotContains(t, (&meta.Move{Kind: meta.MoveSplit, Key: "secret"}).String(), "secret")

	request := func(pattern, user, password string) (int, string) {
		method, path, hasMethod := strings.Cut(strings.TrimSuffix(pattern, "{$}"), " ")
		if !hasMethod {
			method, path = http.MethodGet, pattern
		}
		r, w := httptest.NewRequestWithContext(t.Context(), method, "http://localhost"+path, nil), httptest.NewRecorder()
		r.RemoteAddr = "127.0.0.1:1"
		r.SetBasicAuth(user, password)
		n.routes().ServeHTTP(w, r)
		return w.Code, w.Body.String()
	}
	isPublic := map[string]bool{"GET /healthz": true, "GET /readyz": true, "GET /metrics": true, "GET /status.json": true, "GET /upgrade": true, "GET /{$}": true}
	for pattern := range n.handlers() {
		for user, password := range map[string]string{"": "", "phantom": "wrong", "clerk": "pw", "intern": "pw"} {
			code, text := request(pattern, user, password)
			require.Equal(t, !isPublic[pattern], code == http.StatusUnauthorized, "%s as %q: %d", pattern, user, code)
			require.NotRegexp(t, "secret[_ @]", text, "%s as %q", pattern, user)
		}
	}
	for pattern, want := range map[string]int{"GET /login": http.StatusSeeOther, "/debug/pprof/": http.StatusOK, "POST /upgrade": http.StatusOK} {
		code, text := request(pattern, "phantom", "pw")
		require.Equal(t, want, code, text)
	}
	var page string
	require.Eventually(t, func() bool { // the page does not wait long for a login
		_, page = request("GET /status.json", "phantom", "pw")
		return strings.Contains(page, "secret comment")
	}, time.Minute, 10*time.Millisecond)
	require.Contains(t, page, "table secret_table")
	require.NotContains(t, page, "example.com")
}
