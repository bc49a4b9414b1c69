package harness

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/google/pprof/profile"

	"github.com/phantomdb/phantomdb/consensus/account"
	"github.com/phantomdb/phantomdb/harness/internal/base/machineload"
	"github.com/phantomdb/phantomdb/harness/internal/explain/accounting"
	"github.com/phantomdb/phantomdb/harness/load"
)

// An accountant divides the time of a run's operations among the states of package account. The methods of a nil accountant do nothing.
type accountant struct {
	mix     load.Mix
	clients []clientAccount
}

// A clientAccount belongs to the goroutine of its client while operations run.
type clientAccount struct {
	meter      *account.Meter
	operations int64
	byKind     []account.Parts
}

// newAccountant returns nil unless the run has a CPU profile, and this process has both the system and a closed loop. The generator of an
// open loop takes most of the CPU time.
func newAccountant(ctx context.Context, s *Spec) *accountant {
	if l := activeArtifactWriter.Load(); l == nil || !slices.Contains(l.profiles, "cpu") || s.Elsewhere || s.Schedule != nil {
		return nil
	}
	a := &accountant{s.Mix, make([]clientAccount, s.Clients)}
	for i := range a.clients {
		a.clients[i].meter = account.NewMeter(ctx, 0)
		a.clients[i].meter.FollowCalls()
	}
	a.reset()
	return a
}

// metered returns op with an interval of its client's meter around each call.
func (a *accountant) metered(op Op) Op {
	if a == nil {
		return op
	}
	return func(c *Client) error {
		own, kind := &a.clients[c.ID], c.Kind
		c.Context = own.meter.Context()
		own.meter.Start()
		began := account.Now()
		err := op(c)
		own.byKind[kind] = own.meter.Stop(account.Now()-began, own.byKind[kind])
		own.operations++
		return err
	}
}

// reset discards what has been measured. No operation may be running.
func (a *accountant) reset() {
	if a == nil {
		return
	}
	for i := range a.clients {
		a.clients[i].operations, a.clients[i].byKind = 0, make([]account.Parts, max(a.mix.Len(), 1))
	}
}

// sum returns the account of the pass that a meter has measured. It is nil if no code has charged a wait or named a node: the waits of such a
// system would pass for waits for a CPU.
func (a *accountant) sum(m *meter) *accounting.Account {
	if a == nil {
		return nil
	}
	sum, isCharged := &accounting.Account{Elapsed: m.elapsed, Nodes: []accounting.Node{m.resources()}}, false
	for _, c := range a.clients {
		sum.Operations += c.operations
		for kind, parts := range c.byKind {
			for _, p := range parts {
				part := accounting.Part{State: accounting.StateOf(p.State), Node: p.Node, Time: p.Time}
				if a.mix.Len() > 0 {
					part.Statement = "kind=" + a.mix.Kind(kind).Name
				}
				if p.State == account.Running || p.State == account.CPUWait { // all nodes have the CPUs of this process
					part.Node = 0
				}
				isCharged = isCharged || p.Node != 0 || (p.State != account.Running && p.State != account.CPUWait)
				sum.Add(part)
			}
		}
	}
	if !isCharged {
		return nil
	}
	return sum
}

// resources returns what this process has used in the measured part.
func (m *meter) resources() accounting.Node {
	cpus := func(d time.Duration) float64 { return float64(d) / float64(max(m.elapsed, 1)) }
	before, _, _ := m.machine[0].Times()
	after, _, machineCPUs := m.machine[1].Times()
	return accounting.Node{
		Machine: machineload.Identity(), CPUs: machineload.UsableCPUs(), UsedCPUs: cpus(m.to.cpu - m.from.cpu),
		MachineCPUs: float64(machineCPUs), MachineUsedCPUs: cpus(after - before), GCCycles: int64(m.heap[1].NumGC - m.heap[0].NumGC),
	}
}

// writeAccount writes the account of the run, if it has one, with the functions of its CPU profile.
func (w *watcher) writeAccount(dir string) error {
	if w.account == nil {
		return nil
	}
	text, err := os.ReadFile(filepath.Join(dir, "cpu.pprof"))
	if err != nil {
		return err
	}
	p, err := profile.ParseData(text)
	if err != nil {
		return err
	}
	if sum := accounting.Summarize(p); sum != nil {
		w.account.Functions = sum.Top
	}
	return w.account.Write(dir)
}
