package testbed

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/node/serve"
)

// AwaitReplicated waits until all shards are fully replicated and all replicas have caught up. Another node may then
// stop.
func (f *Cluster) AwaitReplicated(ctx context.Context) error {
	for {
		s, err := f.status(ctx)
		missing := err != nil || s.Cluster == nil || s.Verdict.State != "kept" || len(s.Cluster.Moves) > 0
		if !missing {
			for _, shard := range s.Cluster.Shards {
				missing = missing || len(shard.Members) < min(3, len(f.Nodes)) || shard.Lag > 0
			}
		}
		if !missing {
			return nil
		}
		if ctx.Err() != nil {
			return fmt.Errorf("the nodes do not become healthy: %s %s: %w", s.Verdict.Sentence, s.Verdict.Detail, errors.Join(err, ctx.Err()))
		}
		time.Sleep(10 * time.Millisecond) // the status can only be polled
	}
}

// httpAddress returns the HTTP address of the first node that is up.
func (f *Cluster) httpAddress() (address string, err error) {
	for _, m := range f.Nodes {
		if address = m.HTTPAddress(); address != "" {
			return address, nil
		}
	}
	return "", errors.New("no node serves")
}

// status returns the status page's content, from the first node that is up.
func (f *Cluster) status(ctx context.Context) (s serve.Status, err error) {
	at, err := f.httpAddress()
	if err != nil {
		return s, err
	}
	code, text, err := readPage(ctx, at, "/status.json")
	if err == nil && code != http.StatusOK {
		err = fmt.Errorf("%s: %s", at, text)
	}
	if err != nil {
		return s, err
	}
	return s, json.Unmarshal(text, &s)
}

// readPage sends an HTTP GET to a node and returns the status code and the body.
func readPage(ctx context.Context, address, path string) (code int, text []byte, err error) {
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+path, nil)
	if err != nil {
		return 0, nil, err
	}
	a, err := http.DefaultClient.Do(q)
	if err != nil {
		return 0, nil, err
	}
	defer func() { _ = a.Body.Close() }() // the body was read
	text, err = io.ReadAll(a.Body)
	return a.StatusCode, text, err
}

// awaitHealthy waits until each running node has caught up and all shards are fully replicated. Clients may run
// meanwhile.
func (f *Cluster) awaitHealthy(ctx context.Context) error {
	for {
		s, err := f.status(ctx)
		if err == nil && s.Verdict.State != "kept" {
			err = errors.New(s.Verdict.Sentence + " " + s.Verdict.Detail)
		}
		for _, m := range f.Nodes {
			at := m.HTTPAddress()
			if err != nil || at == "" {
				continue
			}
			var code int
			var text []byte
			if code, text, err = readPage(ctx, at, "/readyz"); err == nil && code != http.StatusOK {
				err = errors.New(string(text))
			}
		}
		if err == nil {
			return nil
		}
		if ctx.Err() != nil {
			return fmt.Errorf("the nodes do not recover: %w", err)
		}
		time.Sleep(20 * time.Millisecond) // the pages can only be polled
	}
}
