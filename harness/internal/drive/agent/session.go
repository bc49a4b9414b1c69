package agent

import (
	"context"
	"errors"
	"io"
	"os"
)

// A session is a further agent in the process of a remote one, its carrier. A stream is its input and output. It has its own
// directory, processes and relays, which end with the stream.
var openSession = streamOperation[none]("session")

func (h *Host) startSession(ctx context.Context, s Spec) (*Host, error) {
	lasting, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer context.AfterFunc(ctx, cancel)()
	stream, err := openSession.open(lasting, h, none{})
	if err != nil {
		return nil, err
	}
	out, sessionsOut, err := os.Pipe() // its buffer takes the last frames, which nothing reads
	if err != nil {
		return nil, errors.Join(err, stream.Close())
	}
	session := newHost(s, stream.in, out, h.stderr, func() {
		cancel()
		_ = out.Close()
	})
	go func() {
		if _, err := io.Copy(sessionsOut, stream); err != nil {
			_ = h.lost(lasting) // waits for the launcher's last words
		}
		_, _ = sessionsOut.Close(), stream.Close()
		close(session.ended)
	}()
	return session.openCalls(ctx)
}

func (s *server) serveSession(ctx context.Context, _ none) (func(io.ReadWriter), error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.isEnding {
		return nil, errors.New("the agent is ending")
	}
	session, err := newServer()
	if err != nil {
		return nil, err
	}
	s.sessions.Add(1)
	return func(controller io.ReadWriter) {
		answers, out := io.Pipe() // a late answer must not reach the stream after this handler
		defer answers.Close()
		go func() {
			defer s.sessions.Done()
			_ = out.CloseWithError(session.serve(ctx, controller, out))
		}()
		_, _ = io.Copy(controller, answers)
	}, nil
}
