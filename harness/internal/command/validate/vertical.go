package validate

import (
	"fmt"
	"slices"

	"github.com/phantomdb/phantomdb/harness/internal/base/machineload"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/command/report"
	"github.com/phantomdb/phantomdb/harness/internal/explain/advice"
	"github.com/phantomdb/phantomdb/harness/internal/present/document"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

// Resources are what the nodes have in a case of the vertical scaling.
type Resources string

// The resources, as the names of cases have them.
const (
	AllResources Resources = "all"
	HalfCPUs     Resources = "half-cpus"
	HalfMemory   Resources = "half-memory"
)

// VerticalMixes are the mixes of the SQL load that the vertical scaling runs.
var VerticalMixes = []string{"transactions", "cross-shard"}

var (
	verticalSizes  = []Resources{AllResources, HalfCPUs, HalfMemory}
	verticalTitles = map[Resources]string{AllResources: "all resources", HalfCPUs: "half the CPUs", HalfMemory: "half the memory"}
	mixTitles      = map[string]string{"transactions": "transactions", "cross-shard": "cross-shard queries"}
)

// VerticalName returns the name of a case of the vertical scaling.
func VerticalName(mix string, r Resources) string {
	return fmt.Sprintf("%s/mix=%s/resources=%s", processVertical, mix, r)
}

// HalfMemoryMayBind reports whether half of a node's --memory can change its speed. The block cache and the row cache get an eighth each,
// and a node whose whole resident memory is less than one of them fills neither. Its samples would only show noise.
func HalfMemoryMayBind(residentBytes, limitBytes float64) bool { return residentBytes > limitBytes/2/8 }

// A verticalScaling has a curve for each mix. No baseline judges it.
type verticalScaling []verticalCurve

// A verticalCurve has the throughput of a mix with all resources, and then with the halves that were measured.
type verticalCurve struct {
	Mix   string        `json:"mix"`
	Steps []advice.Step `json:"steps"`
	// Memory has the --memory of a node, and then its resident memory.
	Memory []advice.Fact `json:"memory"`
	// IsDisturbed says that other programs kept the machine busy in most samples of a step.
	IsDisturbed bool `json:"busy_machine,omitempty"`
}

func (c verticalCurve) title() string {
	if c.IsDisturbed {
		return mixTitles[c.Mix] + " (busy machine)"
	}
	return mixTitles[c.Mix]
}

func verticalScalingOf(set *results.Set) (all verticalScaling) {
	rows := set.Rows()
	for _, mix := range VerticalMixes {
		curve := verticalCurve{Mix: mix}
		for _, size := range verticalSizes {
			i := slices.IndexFunc(rows, func(r *results.Row) bool { return r.Name == VerticalName(mix, size) && r.Invalid() == 0 })
			if i < 0 || (size != AllResources && curve.Steps == nil) {
				continue
			}
			step := advice.Step{Size: verticalTitles[size], Rate: rows[i].Median("ops/s"), Factor: 1, Latency: rows[i].Median("avg-ns")}
			if size == AllResources {
				curve.Memory = []advice.Fact{
					{Name: "--memory of a node", Value: rows[i].Median(MemoryLimitUnit), Unit: "B"}, {Name: "resident", Value: rows[i].Median(ResidentUnit), Unit: "B"},
				}
			} else {
				step.Factor = step.Rate / curve.Steps[0].Rate
			}
			curve.IsDisturbed = curve.IsDisturbed || 2*len(rows[i].Values(machineload.Unit)) > len(rows[i].Samples)
			curve.Steps = append(curve.Steps, step)
		}
		if len(curve.Steps) > 1 {
			all = append(all, curve)
		}
	}
	return all
}

// blocks returns the table of the screen, and why it lacks half the memory.
func (all verticalScaling) blocks() []document.Block {
	if len(all) == 0 {
		return nil
	}
	var sizes []string
	for _, size := range verticalSizes {
		if all.has(size) {
			sizes = append(sizes, verticalTitles[size])
		}
	}
	t := &document.Table{Columns: append(document.Left("vertical scaling"), document.Right(sizes...)...)}
	for _, curve := range all {
		texts := slices.Repeat([]string{"-"}, len(t.Columns))
		texts[0], texts[1] = curve.title(), format(curve.Steps[0].Rate, "ops/s")
		for _, step := range curve.Steps[1:] {
			texts[1+slices.Index(sizes, step.Size)] = percent(step.Factor)
		}
		t.Add(document.Cells(texts...)...)
	}
	if limit, resident := all[0].Memory[0].Value, all[0].Memory[1].Value; !all.has(HalfMemory) && !HalfMemoryMayBind(resident, limit) {
		return []document.Block{t, document.Sayf("Half the memory would be no limit: a node uses %sB of its %sB.", textfmt.SI(resident), textfmt.SI(limit))}
	}
	return []document.Block{t}
}

// has reports whether a mix was measured with some resources.
func (all verticalScaling) has(size Resources) bool {
	return slices.ContainsFunc(all, func(c verticalCurve) bool {
		return slices.ContainsFunc(c.Steps, func(s advice.Step) bool { return s.Size == verticalTitles[size] })
	})
}

// pathTo returns the part of the report with the curve that begins at a case, if there is one.
func (all verticalScaling) pathTo(c *report.Case) (paths []report.Path) {
	for _, curve := range all {
		if c.Name == VerticalName(curve.Mix, AllResources) {
			question := "Vertical scaling of " + curve.title() + ": what remains with fewer resources?"
			paths = append(paths, report.Path{Question: question, Case: c.ID, Name: c.Name, Facts: curve.Memory, Steps: curve.Steps})
		}
	}
	return paths
}
