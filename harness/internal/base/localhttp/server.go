package localhttp

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"sync"
	"time"
)

// A Server is a running HTTP server.
type Server struct {
	Address string // as bound
	server  *http.Server
	done    sync.WaitGroup
}

// Start starts a server. It listens before it returns, so it reports an address that is in use.
func Start(address string, h http.Handler) (*Server, error) {
	l, err := net.Listen("tcp", address)
	if err != nil {
		return nil, err
	}
	s := &Server{
		Address: l.Addr().String(),
		server:  &http.Server{Handler: h, ReadHeaderTimeout: 5 * time.Second, IdleTimeout: time.Minute, MaxHeaderBytes: 16 << 10},
	}
	s.done.Go(func() { _ = s.server.Serve(l) }) // returns when closed
	return s, nil
}

// Close stops the server and aborts active requests.
func (s *Server) Close() {
	_ = s.server.Close()
	s.done.Wait()
}

// Finish stops the server gracefully: it waits a limited time for active requests.
func (s *Server) Finish(patience time.Duration) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	_ = s.server.Shutdown(ctx) // an error means that requests are still active
	s.Close()
}

// CompleteAddress reads a port, or a host and a port. Without a host it is the loopback interface.
func CompleteAddress(text string) (string, error) {
	if _, err := strconv.Atoi(text); err == nil {
		text = ":" + text
	}
	host, port, err := net.SplitHostPort(text)
	if err != nil {
		return "", errors.New("want an address such as 127.0.0.1:9464, or a port")
	}
	if n, err := strconv.Atoi(port); err != nil || n < 0 || n > 65535 {
		return "", fmt.Errorf("port %q: want a number from 0 to 65535", port)
	}
	if host == "" {
		host = "127.0.0.1"
	}
	return net.JoinHostPort(host, port), nil
}

// IsLoopback reports whether an address can only be reached from this machine.
func IsLoopback(address string) bool {
	host, _, _ := net.SplitHostPort(address)
	ip := net.ParseIP(host)
	return host == "localhost" || ip != nil && ip.IsLoopback()
}

// RequireLocalHost refuses requests whose Host header is not this machine. That prevents DNS rebinding: a web
// page could otherwise read the answers through a local browser. hint ends the error's text.
func RequireLocalHost(h http.Handler, hint string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !HasLocalHost(r) {
			http.Error(w, "expected the address of this machine"+hint, http.StatusForbidden)
			return
		}
		h.ServeHTTP(w, r)
	})
}

// HasLocalHost reports whether the Host header of a request is this machine.
func HasLocalHost(r *http.Request) bool {
	host := r.Host
	if _, _, err := net.SplitHostPort(host); err != nil {
		host += ":80" // an IPv6 address has its brackets already
	}
	return IsLoopback(host)
}
