package processes

import (
	"context"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/gobench/validate"
	"github.com/phantomdb/phantomdb/harness/internal/node/nodeload"
)

// measureStages finds the time that each stage of a request takes by itself. One client runs requests that differ by a stage, so no CPU
// is contended, and the stage is the difference of their median latencies.
func (b *bed) measureStages(ctx context.Context) error {
	b.Progress("the stages of a request")
	length := min(2*b.Length, 2*time.Second)
	probes, err := b.connect(ctx, "stages", 1, 0)
	if err != nil {
		return err
	}
	defer probes.Close()
	x, before, after, err := b.observe(ctx, probes.loop(length))
	if err != nil {
		return err
	}
	heartbeats, _, _, err := b.observe(ctx, b.inNodes(nodeload.Heartbeats, 1, length/4))
	if err != nil {
		return err
	}
	took := map[string]float64{}
	for _, k := range x.Kinds {
		took[k.Name] = float64(k.Latency.Quantile(0.5))
	}
	wire, transport, sync := took["nothing"], float64(heartbeats.Latency.Quantile(0.5)), 0.0
	for i := range after.syncs {
		sync = max(sync, 1e9*(after.syncTime[i]-before.syncTime[i])/max(after.syncs[i]-before.syncs[i], 1))
	}
	for _, s := range []struct {
		name string
		ns   float64
	}{
		{validate.WireStage, wire},
		{validate.TransportStage, transport},
		{validate.SyncStage, sync},
		{validate.PlannerStage, took["plan"] - wire},
		{validate.ExecutionStage, took["point"] - wire - transport},
		// A write has two more statements. At most it locks, commits and replicates by a round trip each, and waits for two syncs.
		{validate.CommitStage, took["write"] - took["point"] - 2*wire - 3*transport - 2*sync},
	} {
		b.writeLine(validate.StageName(s.name), x.Done(), map[string]float64{"p50-ns": max(s.ns, 0)})
	}
	return nil
}
