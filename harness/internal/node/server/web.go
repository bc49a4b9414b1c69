package server

import (
	"fmt"
	"net/http"
	"net/http/pprof"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/localhttp"
)

// routes returns the node's HTTP handler. The pprof pages reveal memory contents and can use a lot of CPU time,
// so they are only served to this machine. Without --http-open it also refuses requests whose Host is another machine.
func (n *server) routes() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "ok") })
	mux.HandleFunc("GET /readyz", n.serveReady)
	mux.HandleFunc("GET /metrics", n.serveMetrics)
	mux.HandleFunc("GET /status.json", n.serveStatus)
	mux.HandleFunc("GET /upgrade", n.serveUpgrade)
	mux.Handle("POST /upgrade", operatorOnly(n.superuserOnly(n.serveRaise)))
	mux.Handle("POST /remove", operatorOnly(n.superuserOnly(n.serveRemove)))
	mux.HandleFunc("GET /{$}", servePage)
	mux.Handle("/debug/pprof/", localOnly(pprof.Index))
	mux.Handle("/debug/pprof/profile", localOnly(pprof.Profile))
	mux.Handle("/debug/pprof/symbol", localOnly(pprof.Symbol))
	mux.Handle("/debug/pprof/trace", localOnly(pprof.Trace))
	if n.config.httpOpen {
		return mux
	}
	return localhttp.RequireLocalHost(mux, cli.HTTPOpenHint)
}

// localOnly refuses requests from other machines.
func localOnly(h http.HandlerFunc) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !localhttp.IsLoopback(r.RemoteAddr) {
			http.Error(w, "only allowed from this machine", http.StatusForbidden)
			return
		}
		h(w, r)
	})
}

// operatorOnly guards a handler that changes the cluster. It only accepts requests from this machine, and refuses those
// from a web page or through a proxy, which may forward requests of other machines.
func operatorOnly(h http.HandlerFunc) http.Handler {
	return http.NewCrossOriginProtection().Handler(localOnly(func(w http.ResponseWriter, r *http.Request) {
		if isForwarded(r) {
			http.Error(w, "only allowed from this machine", http.StatusForbidden)
			return
		}
		h(w, r)
	}))
}

// isForwarded reports whether a proxy says that it has sent a request.
func isForwarded(r *http.Request) bool {
	return r.Header.Get("Forwarded") != "" || r.Header.Get("X-Forwarded-For") != "" || r.Header.Get("Via") != ""
}

// An audience is a value of --http-names.
type audience string

const nobody, localReaders, allReaders audience = "none", "local", "all"

// resolveAudience checks --http-names, and sets its default. A hardened node does not trust the accounts of its machine.
func (s *config) resolveAudience() error {
	switch s.namesAudience {
	case nobody, localReaders, allReaders:
	case "":
		s.namesAudience = localReaders
		if s.isHardened {
			s.namesAudience = nobody
		}
	default:
		return fmt.Errorf("--http-names is %q, expected none, local or all", s.namesAudience)
	}
	return nil
}

// showsNamesTo reports whether a reader of the status page may see the texts of statements and the names of tables. The Host counts also with
// --http-open, or a web page could read them through a browser on this machine.
func (s *config) showsNamesTo(r *http.Request) bool {
	isLocal := localhttp.IsLoopback(r.RemoteAddr) && localhttp.HasLocalHost(r) && !isForwarded(r)
	return s.namesAudience == allReaders || (s.namesAudience == localReaders && isLocal)
}
