package nodeload

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/consensus/account"
	"github.com/phantomdb/phantomdb/harness/internal/base/errorkinds"
	"github.com/phantomdb/phantomdb/harness/internal/base/pace"
	"github.com/phantomdb/phantomdb/harness/internal/explain/accounting"
	"github.com/phantomdb/phantomdb/harness/measure"
	"github.com/phantomdb/phantomdb/txn"
)

// A Kind names what clients do.
type Kind string

// The kinds.
const (
	// Management is the mix of BenchmarkClusterOps.
	Management Kind = "management"
	// Commands are those of BenchmarkPropose: 128 bytes for a group that the node leads.
	Commands Kind = "commands"
	// Pings are round trips to the other nodes.
	Pings Kind = "pings"
	// HalfCPUs confines the node to half of its CPUs, and OwnCPUs to its share of them, until a request for AllCPUs. None has clients.
	HalfCPUs Kind = "half-cpus"
	OwnCPUs  Kind = "own-cpus"
	AllCPUs  Kind = "all-cpus"
)

// A Request asks for a closed loop. One without clients only reads the counter.
type Request struct {
	Kind Kind
	// Clients are the numbers of this node's clients, which are unique in the cluster.
	Clients []int
	// Groups is the number of groups for Commands in the cluster.
	Groups int
	At     time.Time
	Length time.Duration
	// Place is that of the node, from 0, among the Places nodes of its host.
	Place, Places int
	// IsMetered asks for Reply.Parts.
	IsMetered bool
}

// A Reply has the outcomes of a request.
type Reply struct {
	Latency []byte // an encoded histogram of the successes
	Errors  errorkinds.Counts
	Elapsed time.Duration
	// Parts say where the successes have spent their time.
	Parts []accounting.Part
	// Operations are those that the node's shards have served since its start.
	Operations uint64
	// MemoryBytes is the node's --memory.
	MemoryBytes int64
	// OpenFiles counts the descriptors of the process, including sockets.
	OpenFiles int
}

// Histogram decodes the latencies.
func (r *Reply) Histogram() (*measure.Histogram, error) {
	h := new(measure.Histogram)
	return h, h.Decode(r.Latency)
}

// patience is how long an operation may outlast its request.
const patience = 10 * time.Second

// Serve answers requests until in ends.
func Serve(ctx context.Context, n *cluster.Node, p *txn.Participant, memoryBytes int64, in io.Reader, out io.Writer) {
	caller, err := txn.NewClient(n, p, txn.ClientOptions{})
	if err != nil {
		fmt.Fprintln(out, err) // the first request gets it instead of a reply
		return
	}
	clients := map[int]*client{} // they remember what they have changed
	cpus := ownCPUs()
	for requests := json.NewDecoder(in); ; {
		var r Request
		if requests.Decode(&r) != nil {
			return
		}
		if err := cpus.use(&r); err != nil {
			fmt.Fprintln(out, "cannot change its CPUs:", err)
			continue
		}
		var running []*client
		for _, id := range r.Clients {
			if clients[id] == nil {
				clients[id] = &client{node: n, caller: caller, id: id, random: rand.New(rand.NewPCG(1, uint64(id)))}
			}
			running = append(running, clients[id])
		}
		reply := run(ctx, &r, running)
		reply.Operations, reply.MemoryBytes = n.Ops(), memoryBytes
		if reply.OpenFiles, err = countOpenFiles(); err != nil {
			fmt.Fprintln(out, err)
		} else if json.NewEncoder(out).Encode(reply) != nil {
			return
		}
	}
}

func countOpenFiles() (int, error) {
	dir, err := os.Open("/dev/fd")
	if err != nil {
		return 0, err
	}
	defer dir.Close()
	names, err := dir.Readdirnames(0) // ReadDir could fail on a descriptor that closes meanwhile
	return len(names), err
}

func run(ctx context.Context, r *Request, clients []*client) *Reply {
	pace.Sleep(ctx, time.Until(r.At))
	ctx, cancel := context.WithTimeout(ctx, r.Length+patience)
	defer cancel()
	var (
		mu      sync.Mutex // guards the reply
		reply   Reply
		pool    measure.Pool
		running sync.WaitGroup
	)
	clock := measure.StartClock()
	for _, c := range clients {
		running.Go(func() {
			latencies := pool.Recorder()
			defer latencies.Flush()
			ctx, meter := ctx, account.NewMeter(ctx, uint64(c.node.ID()))
			if r.IsMetered {
				ctx = meter.Context()
				meter.FollowCalls() // all nodes run this program
			}
			var parts account.Parts
			for begin := clock.Now(); begin < r.Length && ctx.Err() == nil; begin = clock.Now() {
				meter.Start()
				switch did, err := c.do(ctx, r); {
				case err != nil:
					mu.Lock()
					reply.Errors.Add(err)
					mu.Unlock()
				case did:
					took := clock.Now() - begin
					latencies.Record(took)
					if r.IsMetered {
						parts = meter.Stop(took, parts)
					}
				}
			}
			mu.Lock()
			defer mu.Unlock()
			for _, p := range parts {
				if p.State == account.OtherNodes && p.Node == meter.Node() { // a poll or a quorum, and no link to this node
					p.Node = 0
				}
				reply.Parts = append(reply.Parts, accounting.Part{State: accounting.StateOf(p.State), Node: p.Node, Time: p.Time})
			}
		})
	}
	running.Wait()
	// The other clients have stopped while the last one finishes a slow merge.
	reply.Elapsed, reply.Latency = min(clock.Now(), r.Length), pool.Histogram().Encode()
	return &reply
}
