package processes

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/statistics"
	"github.com/phantomdb/phantomdb/harness/internal/command/validate"
	"github.com/phantomdb/phantomdb/harness/internal/drive/serverusage"
)

// A caseRun is a case of the scaling at one size, with its samples so far.
type caseRun struct {
	validate.ScaleOutCase

	name    string
	length  time.Duration // of a sample
	clients fleetClients
	samples []fleetSample
	counts  figures // all samples have those of the first, since a scrape takes long
}

// measureMix writes the samples of some cases, and checks the data of all clusters. The cases take turns, so that a disturbance of some
// seconds cannot reach most samples of one.
func (c *comparison) measureMix(ctx context.Context, all fleet, cases []validate.ScaleOutCase) (err error) {
	nodes := len(all[0].Nodes)
	placed, err := all.findHomes(ctx)
	if err != nil {
		return err
	}
	var runs []*caseRun
	for _, x := range cases {
		r := &caseRun{ScaleOutCase: x, name: x.Name(nodes), length: c.crowded(c.ScaleOut.LengthOf(x))}
		c.Progress(r.name + ", warming up")
		r.clients, err = all.connect(ctx, x, placed[x.Tables])
		defer r.clients.close()
		if err == nil {
			_, err = r.clients.run(ctx, r.length/2) // each client prepares its statements, and each node connects to the others
		}
		if err != nil {
			return err
		}
		runs = append(runs, r)
	}
	u, err := measureUsage(ctx, all[:1].scrape, func() error { return c.takeSamples(ctx, all, runs) })
	if err != nil {
		return err
	}
	for _, r := range runs {
		r.counts[validate.LeaderChangesUnit] = math.Round(u.increase(serverusage.ElectionsMetric) * float64(nodes))
		c.finish(r, nodes)
		err = errors.Join(err, all.each(func(i int, _ *bed) error { return r.clients[i].check(ctx) }))
	}
	return errors.Join(err, context.Cause(ctx))
}

// takeSamples takes the planned samples, and then further ones of the cases near a limit, while there is spare time.
func (c *comparison) takeSamples(ctx context.Context, all fleet, runs []*caseRun) error {
	for {
		due := slices.DeleteFunc(slices.Clone(runs), func(r *caseRun) bool { return len(r.samples) >= c.ScaleOut.SamplesOf(r.ScaleOutCase) })
		isSpare, began := len(due) == 0, time.Now()
		if isSpare && c.spare > 0 {
			var text strings.Builder
			text.WriteString(c.text.String())
			for _, r := range runs {
				text.WriteString(c.lines(r, len(all[0].Nodes)))
			}
			due = slices.DeleteFunc(slices.Clone(runs), func(r *caseRun) bool { return !c.IsNearLimit(r.name, text.String()) })
		}
		if len(due) == 0 {
			return nil
		}
		for _, r := range due {
			c.Progress(fmt.Sprintf("%s, sample %d", r.name, len(r.samples)+1))
			all.deal(ctx, c.random)
			if err := r.addSample(ctx, all); err != nil {
				return err
			}
		}
		if isSpare {
			c.spare -= time.Since(began)
		}
	}
}

func (r *caseRun) addSample(ctx context.Context, all fleet) error {
	add := func() error {
		s, err := all.sample(ctx, r.clients, r.length)
		r.samples = append(r.samples, s)
		return err
	}
	if r.counts != nil {
		return add()
	}
	u, err := measureUsage(ctx, all.scrape, add)
	if err == nil {
		r.counts = divide(r.samples, len(all[0].Nodes)).counts(u)
	}
	return err
}

// lines returns the samples of a case as benchmark text. A further sample changes all of them if it makes another node the busiest.
func (c *comparison) lines(r *caseRun, nodes int) string {
	var text strings.Builder
	sides := divide(r.samples, nodes)
	for i, s := range r.samples {
		values := sides.figures(i, c.smaller[r.ScaleOutCase])
		maps.Copy(values, r.counts)
		if c.hasOwnCPUs { // otherwise the scheduler decides how the sides share the CPUs
			values[validate.RateUnit] = values[validate.MeanEfficiencyUnit] * values[validate.SaturationUnit]
		}
		text.WriteString(c.line(r.name, s.results[0].Done(), values))
	}
	return text.String()
}

// finish writes the samples of a case, and keeps its efficiency for the next size.
func (c *comparison) finish(r *caseRun, nodes int) {
	c.text.WriteString(c.lines(r, nodes))
	sides := divide(r.samples, nodes)
	var efficiencies []float64
	for i, s := range r.samples {
		c.noteErrors(r.name, s.results[0])
		_, ofBusiest := sides.cluster.efficiencies(i, sides.reference)
		efficiencies = append(efficiencies, ofBusiest)
	}
	c.smaller[r.ScaleOutCase] = efficiencyAt{nodes, statistics.Median(efficiencies)}
}
