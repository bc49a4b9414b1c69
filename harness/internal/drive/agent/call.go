package agent

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
)

// An operation is a call with an argument and a result. Both sides share its declaration, so their types agree.
type operation[A, R any] string

type none struct{}

// call runs an operation on a host.
func (op operation[A, R]) call(ctx context.Context, h *Host, argument A) (result R, err error) {
	err = h.call(ctx, string(op), argument, &result)
	return result, err
}

// call is the part of operation.call that compiles once for all operations. result is a pointer.
func (h *Host) call(ctx context.Context, name string, argument, result any) error {
	out, err := h.request(ctx, name, argument, nil)
	if err != nil {
		return err
	}
	defer out.Close()
	if err := json.NewDecoder(out).Decode(result); err != nil {
		return h.lost(ctx)
	}
	return nil
}

// serve registers the agent's side of an operation.
//
//go:noinline
func (op operation[A, R]) serve(mux *http.ServeMux, do func(context.Context, A) (R, error)) {
	serveCalls(mux, string(op), func(ctx context.Context, text []byte) (func(io.ReadWriter), error) {
		var argument A
		if err := json.Unmarshal(text, &argument); err != nil {
			return nil, err
		}
		return resultWriter(do(ctx, argument))
	})
}

//go:noinline
func resultWriter(result any, err error) (func(io.ReadWriter), error) {
	return func(s io.ReadWriter) { _ = json.NewEncoder(s).Encode(result) }, err // the controller notices a lost result
}

// A streamOperation is a call with an argument, after which bytes flow both ways.
type streamOperation[A any] string

// A stream is the controller's end of a streamOperation.
type stream struct {
	out io.ReadCloser
	in  io.WriteCloser
}

func (s stream) Read(p []byte) (int, error)  { return s.out.Read(p) }
func (s stream) Write(p []byte) (int, error) { return s.in.Write(p) }
func (s stream) Close() error                { return errors.Join(s.in.Close(), s.out.Close()) }

// open begins an operation on a host. It lasts until ctx ends, or one side closes it.
func (op streamOperation[A]) open(ctx context.Context, h *Host, argument A) (stream, error) {
	body, in := io.Pipe()
	out, err := h.request(ctx, string(op), argument, body)
	return stream{out, in}, err
}

// serve registers the agent's side of an operation. accept checks the call, and returns the function that uses the stream.
//
//go:noinline
func (op streamOperation[A]) serve(mux *http.ServeMux, accept func(context.Context, A) (func(io.ReadWriter), error)) {
	serveCalls(mux, string(op), func(ctx context.Context, text []byte) (func(io.ReadWriter), error) {
		var argument A
		if err := json.Unmarshal(text, &argument); err != nil {
			return nil, err
		}
		return accept(ctx, argument)
	})
}

// serveCalls is the part of both serve methods that compiles once for all operations. accept receives the argument as JSON.
//
//go:noinline
func serveCalls(mux *http.ServeMux, name string, accept func(context.Context, []byte) (func(io.ReadWriter), error)) {
	mux.HandleFunc("/"+name, func(w http.ResponseWriter, r *http.Request) {
		use, err := accept(r.Context(), []byte(r.URL.Query().Get("argument")))
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		s := servedStream{r.Body, w}
		_, _ = s.Write(nil) // the controller waits for the header
		use(s)
	})
}

// A servedStream is the agent's end of a streamOperation. It is only valid during the handler.
type servedStream struct {
	io.Reader

	w http.ResponseWriter
}

func (s servedStream) Write(p []byte) (int, error) {
	n, err := s.w.Write(p)
	return n, errors.Join(err, http.NewResponseController(s.w).Flush())
}

// request sends a call, and returns the body of the answer.
func (h *Host) request(ctx context.Context, name string, argument any, body io.Reader) (io.ReadCloser, error) {
	text, err := json.Marshal(argument)
	if err != nil {
		return nil, err
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://agent/"+name+"?argument="+url.QueryEscape(string(text)), body)
	if err != nil {
		return nil, err
	}
	answer, err := h.calls.RoundTrip(r)
	if err != nil {
		return nil, h.lost(ctx)
	}
	if answer.StatusCode != http.StatusOK {
		defer answer.Body.Close()
		text, _ := io.ReadAll(answer.Body)
		return nil, fmt.Errorf("%s: %s", h.Name, strings.TrimSpace(string(text)))
	}
	return answer.Body, nil
}
