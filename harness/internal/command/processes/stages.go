package processes

import (
	"context"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/command/validate"
	"github.com/phantomdb/phantomdb/harness/internal/node/nodeload"
)

// The probes end after stageProbes, or after stageTimeout if a stage is slow. Either way each kind has run several times.
const stageProbes, stageTimeout = 600, 5 * time.Second

// measureStages finds the time that each stage of a request takes by itself. One client runs requests that differ by a stage, so no CPU
// is contended, and the stage is the difference of their median latencies.
func (b *bed) measureStages(ctx context.Context) error {
	b.Progress("the stages of a request")
	probes, err := b.connect(ctx, b, "stages", 1, stageProbes)
	if err != nil {
		return err
	}
	defer probes.Close()
	x, before, after, err := b.observe(ctx, loop{stageTimeout, probes.measureFor})
	if err != nil {
		return err
	}
	pings, _, _, err := b.observe(ctx, b.inNodes(nodeload.Pings, 1, 250*time.Millisecond))
	if err != nil {
		return err
	}
	took := map[string]float64{}
	for _, k := range x.Kinds {
		took[k.Name] = float64(k.Latency.Quantile(0.5))
	}
	wire, transport, sync := took["nothing"]/2, float64(pings.Latency.Quantile(0.5)), 0.0
	for i := range after.syncs {
		sync = max(sync, float64(after.syncTime[i]-before.syncTime[i])/float64(max(after.syncs[i]-before.syncs[i], 1)))
	}
	for _, s := range []struct {
		name string
		ns   float64
	}{
		{validate.WireStage, wire},
		{validate.TransportStage, transport},
		{validate.SyncStage, sync},
		{validate.PlannerStage, took["plan"] - 3*wire},
		{validate.ExecutionStage, took["read"] - 3*wire - transport},
		{validate.ReadCommitStage, took["autocommit"] - wire},
		// At most a commit goes to the leader and is replicated, and waits for two syncs.
		{validate.CommitStage, took["write"] - took["undo"] - 2*transport - 2*sync},
	} {
		b.writeLine(validate.StageName(s.name), x.Done(), map[string]float64{"p50-ns": max(s.ns, 0)})
	}
	return nil
}
