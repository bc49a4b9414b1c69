package nodemetrics_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/pprof"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/nodemetrics"
)

func TestNodeMetricsRead(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, "# HELP phantomdb_goroutines Those of the process.\nphantomdb_goroutines 41\nphantomdb_rss_bytes 1.5e+06\nphantomdb_up text\n")
	}))
	want := map[string]float64{"phantomdb_goroutines": 41, "phantomdb_rss_bytes": 1.5e6}
	require.Equal(t, want, nodemetrics.Read(t.Context(), node.Listener.Addr().String()))
	require.Equal(t, want, nodemetrics.Read(t.Context(), node.URL+"/"))
	node.Close()
	require.Nil(t, nodemetrics.Read(t.Context(), node.URL))
}

func TestNodeMetricsProfile(t *testing.T) {
	mux := http.NewServeMux()
	mux.HandleFunc("/debug/pprof/", pprof.Index)
	node := httptest.NewServer(mux)
	defer node.Close()
	p, err := nodemetrics.Profile(t.Context(), node.URL, "goroutine", nil)
	require.NoError(t, err)
	require.NotEmpty(t, p.Sample)
	_, err = nodemetrics.Profile(t.Context(), node.URL, "missing", nil)
	require.ErrorContains(t, err, "404")
}
