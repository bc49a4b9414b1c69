package localhttp_test

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/localhttp"
)

func TestLocalHTTPAddresses(t *testing.T) {
	for text, want := range map[string]string{
		"9464": "127.0.0.1:9464", ":9464": "127.0.0.1:9464", "0.0.0.0:1": "0.0.0.0:1", "[::1]:80": "[::1]:80", "localhost:0": "localhost:0",
	} {
		got, err := localhttp.CompleteAddress(text)
		require.NoError(t, err)
		require.Equal(t, want, got)
	}
	for text, want := range map[string]string{
		"localhost": "want an address such as", "a:b:c": "want an address such as",
		"localhost:http": `port "http": want a number`, ":65536": "want a number from 0 to 65535", "-1": "want a number", "": "want an address",
	} {
		_, err := localhttp.CompleteAddress(text)
		require.ErrorContains(t, err, want, text)
	}
}

func TestLocalHTTPRequireLocalHost(t *testing.T) {
	h := localhttp.RequireLocalHost(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}), "")
	for host, local := range map[string]bool{
		"localhost": true, "127.0.0.1": true, "127.0.0.1:1": true, "[::1]": true, "[::1]:1": true,
		"example.com": false, "example.com:1": false, "[2001:db8::1]": false, "[::1].example.com": false,
	} {
		w := httptest.NewRecorder()
		h.ServeHTTP(w, &http.Request{Host: host})
		require.Equal(t, local, w.Code == http.StatusOK, host)
	}
}
