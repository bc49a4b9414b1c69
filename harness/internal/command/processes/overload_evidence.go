package processes

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/machineload"
	"github.com/phantomdb/phantomdb/harness/internal/base/pace"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/command/validate"
	"github.com/phantomdb/phantomdb/harness/internal/drive/loadtest"
)

// An observedSpike has the result of a mix, and what the cluster used during its spike.
type observedSpike struct {
	OverloadResult

	mix         string
	resources   string  // a sentence
	othersShare float64 // of the CPUs, if other programs kept them busy
}

// describe returns the measurements as the cause of a row.
func (x observedSpike) describe() string {
	recovery := fmt.Sprintf("was normal %.0f s after the spike", x.Recovery.Seconds())
	if !x.HasRecovered {
		recovery = fmt.Sprintf("was still high %.0f s after the spike", x.Recovery.Seconds())
	}
	return fmt.Sprintf("%s completed %s transactions per second in the spike, with %d retries and %d failures, and %s at its peak. "+
		"Its latency %s; a server at that peak drains the clients' backlog in %.0f s. %s",
		x.mix, loadtest.FormatRate(x.Completed), x.Retries, x.Failed, loadtest.FormatRate(x.Peak), recovery, x.Drain.Seconds(), x.resources)
}

// watchSpike reads the nodes and hosts for the length of a spike, and describes what they have used. A node that does not answer under
// overload must not cost the verdict.
func (b *bed) watchSpike(ctx context.Context) (resources string, othersShare float64) {
	ctx, cancel := context.WithTimeout(ctx, 2*spikeLength)
	defer cancel()
	begin := time.Now()
	before, err := b.read(ctx)
	firstRead := time.Now()
	var after reading
	if err == nil {
		pace.Sleep(ctx, spikeLength-time.Since(begin))
		after, err = b.read(ctx)
	}
	if err != nil {
		return fmt.Sprintf("The nodes could not be read in the spike: %v.", err), 0
	}
	elapsed, hosts := time.Since(firstRead), figures{}
	addHostFigures(hosts, b.allHosts(), len(b.Hosts), before, after, elapsed)
	return describeResources(before, after, hosts, elapsed), hosts[machineload.Unit]
}

// describeResources says how busy the CPUs and logs were between two readings, and how many statements waited for admission.
func describeResources(before, after reading, hosts figures, elapsed time.Duration) string {
	var cpus, syncing []float64
	for i := range after.cpu {
		cpus = append(cpus, float64(after.cpu[i]-before.cpu[i])/float64(elapsed))
		syncing = append(syncing, float64(after.syncTime[i]-before.syncTime[i])/float64(elapsed))
	}
	text := fmt.Sprintf("In the spike the busiest host's CPUs were %.0f %% busy", 100*min(hosts["cpu-busy"], 1))
	if others := hosts[machineload.Unit]; others > 0 {
		text += fmt.Sprintf(", and other programs took %.0f %%", 100*others)
	}
	if throttled := hosts[validate.ThrottledUnit]; throttled >= machineload.Busy {
		text += fmt.Sprintf(", and a CPU quota throttled %.0f %% of its periods", 100*throttled)
	}
	mostCPUs, mostSyncing := slices.Max(cpus), slices.Max(syncing)
	return text + fmt.Sprintf(". Node %d used the most CPUs (%.2f), node %d synced its log the longest (%.0f %% of the time), and %s waited for admission.",
		1+slices.Index(cpus, mostCPUs), mostCPUs, 1+slices.Index(syncing, mostSyncing), 100*min(mostSyncing, 1),
		textfmt.Plural(int(after.queuedStatements-before.queuedStatements), "statement"))
}
