package processes

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/machineload"
	"github.com/phantomdb/phantomdb/harness/internal/command/validate"
	"github.com/phantomdb/phantomdb/harness/internal/drive/agent"
	"github.com/phantomdb/phantomdb/harness/internal/drive/loadtest"
	"github.com/phantomdb/phantomdb/harness/internal/drive/serverusage"
	"github.com/phantomdb/phantomdb/harness/internal/node/nodeload"
	"github.com/phantomdb/phantomdb/harness/internal/read/benchtext"
	"github.com/phantomdb/phantomdb/harness/internal/study/loadresult"
	"github.com/phantomdb/phantomdb/harness/internal/study/loadtext"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// A loop is a closed loop of clients.
type loop struct {
	length time.Duration // of a sample
	run    func(ctx context.Context, length time.Duration) (*loadtest.Result, error)
}

// A reading has the counters of all nodes and hosts.
type reading struct {
	cpu, syncTime, syncs, operations, statements []int64       // by node; times in nanoseconds
	hosts                                        []agent.Usage // of the nodes, and then of the generators
	controller                                   time.Duration // the CPU time of this process
	residentBytes                                float64       // of the largest node
	memoryBytes                                  int64         // the largest --memory
	queuedStatements                             int64         // that have waited for admission, on all nodes
}

func (b *bed) read(ctx context.Context) (r reading, err error) {
	nodes, err := b.scrape(ctx)
	if err != nil {
		return r, err
	}
	for _, m := range nodes {
		r.cpu = append(r.cpu, int64(1e9*(m[serverusage.UserMetric]+m[serverusage.SystemMetric])))
		r.residentBytes = max(r.residentBytes, m[serverusage.MemoryMetric])
		r.queuedStatements += int64(m["phantomdb_admission_queued_total"])
		r.statements = append(r.statements, int64(m["phantomdb_sql_statement_seconds_count"]))
		r.syncTime, r.syncs = append(r.syncTime, int64(1e9*m["phantomdb_log_sync_seconds_total"])), append(r.syncs, int64(m[syncsMetric]))
	}
	replies, err := b.askNodes(ctx, nodeload.Request{}, 0)
	for _, reply := range replies {
		r.memoryBytes = max(r.memoryBytes, reply.MemoryBytes)
		r.operations = append(r.operations, int64(reply.Operations))
	}
	r.controller = machineload.ProcessTime(os.Getpid())
	for _, h := range b.allHosts() {
		u, lost := h.Usage(ctx)
		r.hosts, err = append(r.hosts, u), errors.Join(err, lost)
	}
	return r, err
}

// observe measures a loop between two readings.
func (b *bed) observe(ctx context.Context, l loop) (x *loadtest.Result, before, after reading, err error) {
	if before, err = b.read(ctx); err != nil {
		return nil, before, after, err
	}
	if x, err = l.run(ctx, l.length); err != nil {
		return nil, before, after, err
	}
	if b.timeline.add(x); x.Done() == 0 {
		return nil, before, after, loadresult.NoSuccessError(x.Errors)
	}
	after, err = b.read(ctx)
	return x, before, after, err
}

func (b *bed) meter(ctx context.Context, l loop) (*loadtest.Result, figures, error) {
	x, before, after, err := b.observe(ctx, l)
	if err != nil {
		return nil, nil, err
	}
	values := loadtext.Figures(x)
	values[validate.ResidentUnit], values[validate.MemoryLimitUnit] = after.residentBytes, float64(after.memoryBytes)
	for i := range after.cpu {
		cpu := float64(after.cpu[i]-before.cpu[i]) / float64(x.Done())
		values["cpu-ns/op"], values["busiest-cpu-ns/op"] = values["cpu-ns/op"]+cpu, max(values["busiest-cpu-ns/op"], cpu)
	}
	// Operations show uneven leaders, statements uneven clients, and CPU time any other cause.
	for _, load := range [][2][]int64{{before.operations, after.operations}, {before.statements, after.statements}, {before.cpu, after.cpu}} {
		if cv, most, ok := measure.Variation(load[0], load[1]); ok && cv >= values["load-cv"] {
			values["load-cv"], values["load-max"] = cv, most
		}
	}
	addHostFigures(values, b.allHosts(), len(b.Hosts), before, after, x.Elapsed)
	return x, values, nil
}

func (s *session) writeLine(name string, operations int64, values figures) {
	s.text.WriteString(s.line(name, operations, values))
}

// line returns a sample as benchmark text.
func (s *session) line(name string, operations int64, values figures) string {
	if s.results.NotDurable != nil {
		values[benchtext.NotDurableUnit] = 1
	}
	var text strings.Builder
	fmt.Fprintf(&text, "Benchmark%s\t%d", name, operations)
	for _, unit := range slices.Sorted(maps.Keys(values)) {
		fmt.Fprintf(&text, "\t%.5g %s", values[unit], unit)
	}
	return text.String() + "\n"
}
