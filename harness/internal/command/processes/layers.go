package processes

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/drive/loadtest"
	"github.com/phantomdb/phantomdb/harness/internal/node/nodeload"
)

// groupsPerNode is as in BenchmarkPropose.
const groupsPerNode = 3

// inNodes returns the closed loop of clients that run inside the nodes, spread over all of them.
func (b *bed) inNodes(kind nodeload.Kind, clients int, length time.Duration) loop {
	return loop{length, func(ctx context.Context, length time.Duration) (*loadtest.Result, error) {
		replies, err := b.askNodes(ctx, b.request(kind, length), clients)
		sum := new(loadtest.Result)
		for _, r := range replies {
			h, invalid := r.Histogram()
			if err = errors.Join(err, invalid); err == nil {
				sum.Add(&loadtest.Result{Latency: h, Errors: r.Errors, Elapsed: r.Elapsed}, 0)
			}
		}
		return sum, err
	}}
}

func (b *bed) request(kind nodeload.Kind, length time.Duration) nodeload.Request {
	return nodeload.Request{Kind: kind, Groups: groupsPerNode * len(b.Nodes), Length: length}
}

// askNodes sends a request to all nodes, which begin at the same time.
func (b *bed) askNodes(ctx context.Context, r nodeload.Request, clients int) ([]nodeload.Reply, error) {
	defer context.AfterFunc(ctx, b.Hosts.Close)() // that ends the wait for the replies
	at := time.Now()
	for _, h := range b.Hosts {
		if begin := time.Now().Add(10*time.Millisecond + h.RoundTrip); clients > 0 && begin.After(at) {
			at = begin
		}
	}
	replies, errs := make([]nodeload.Reply, len(b.Nodes)), make([]error, len(b.Nodes))
	var asking sync.WaitGroup
	for i := range b.Nodes {
		own := r
		own.At = at.Add(b.Host(i + 1).ClockOffset)
		hosts := len(b.Hosts) // they take turns
		own.Place, own.Places = i/hosts, (len(b.Nodes)-i%hosts+hosts-1)/hosts
		for id := i; id < clients; id += len(b.Nodes) {
			own.Clients = append(own.Clients, id)
		}
		asking.Go(func() {
			request, _ := json.Marshal(own) // it has only numbers and texts
			answer, err := b.Ask(i+1, string(request))
			if errs[i] = err; err == nil && json.Unmarshal([]byte(answer), &replies[i]) != nil {
				errs[i] = fmt.Errorf("node %d: %s", i+1, answer)
			}
		})
	}
	asking.Wait()
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	return replies, nil
}
