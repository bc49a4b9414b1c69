package planning

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/judge/benchio"
	"github.com/phantomdb/phantomdb/harness/internal/judge/capacity"
	"github.com/phantomdb/phantomdb/harness/internal/judge/forecast"
	"github.com/phantomdb/phantomdb/harness/internal/judge/slo"
)

// A capacityPlan has the results for one capacity. Fields that were not requested are absent.
type capacityPlan struct {
	headline
	clauses []clause

	Package   string   `json:"package"`
	Benchmark string   `json:"benchmark"`
	Level     string   `json:"service_level"`
	Capacity  float64  `json:"capacity_ops_per_second"`
	Samples   int      `json:"samples"`
	Vain      int      `json:"searches_in_vain,omitempty"`
	Broke     float64  `json:"lowest_that_broke_it,omitempty"`
	Load      float64  `json:"load,omitempty"`
	Headroom  *float64 `json:"headroom,omitempty"`
	Target    float64  `json:"target,omitempty"`
	Nodes     int      `json:"nodes,omitempty"`
	NodesHold float64  `json:"nodes_hold_ops_per_second,omitempty"` // with one of them down
	NoNodes   string   `json:"no_nodes,omitempty"`                  // why there is no number of nodes for Target
	Full      string   `json:"full_on,omitempty"`                   // the expected day on which the load reaches the capacity
	Earliest  string   `json:"full_before,omitempty"`               // the first day on which it may, by the prediction interval
	Latest    string   `json:"full_by,omitempty"`                   // the last one
}

// A planReport is the result of the plan command.
type planReport struct {
	headline

	Status       int            `json:"status"`
	Capacities   []capacityPlan `json:"capacities"`
	Forecast     *loadForecast  `json:"forecast,omitempty"`
	Verification *verification  `json:"verification,omitempty"`
	Assumptions  []string       `json:"assumptions"`
}

func formatLoad(v float64) string { return cli.Human(v, "ops/s") + "/s" }

// report plans for each capacity, verifies, prints, and returns the exit status. f is nil without a history.
func (s *planSpec) report(ctx context.Context, c *cli.Console, capacities []capacity.Capacity, f *forecast.Forecast) int {
	r := &planReport{Assumptions: s.assumptions()}
	if f != nil {
		r.Forecast = summarizeForecast(f)
	}
	for i := range capacities {
		r.Capacities = append(r.Capacities, s.planCapacity(&capacities[i], f, r.Forecast))
	}
	var err error
	worst := slices.MaxFunc(r.Capacities, func(a, b capacityPlan) int { return int(a.Verdict - b.Verdict) })
	clauses := worst.clauses
	if s.verifies {
		if r.Verification, err = s.verify(ctx, c, &r.Capacities[0], r.Forecast); ctx.Err() != nil {
			return cli.StatusInterrupted
		} else if err != nil {
			cli.Complain(c, "plan", fmt.Errorf("--verify: %w", err))
			r.Verification = nil
		}
		clauses = append(slices.DeleteFunc(clauses, func(c clause) bool { return c.conclusion == unasked }), r.Verification.clause())
	}
	if s.isIncomplete {
		clauses = append(slices.Clip(clauses), clause{notJudged, "not judged: the results are incomplete"})
	}
	if r.headline = newHeadline(clauses...); len(r.Capacities) > 1 && r.Verdict > notReached {
		r.Sentence = worst.Benchmark + ": " + r.Sentence
	} else if len(r.Capacities) > 1 {
		r.Sentence = "With the lowest capacity: " + slices.MinFunc(r.Capacities, func(a, b capacityPlan) int { return cmp.Compare(a.Capacity, b.Capacity) }).Sentence
	}
	r.Status = r.Verdict.status()
	if err := s.show(c, s.planDocument(r, f), cli.JSON(&s.json, r), r.Forecast.asCSV(c, &s.csv, r.headline)); err != nil {
		cli.Complain(c, "plan", err)
		return cli.StatusBadInput
	}
	return r.Verdict.status()
}

// planCapacity computes the plan for a capacity. Without a target, the number of nodes is that for the upper end of the forecast.
func (s *planSpec) planCapacity(x *capacity.Capacity, f *forecast.Forecast, told *loadForecast) capacityPlan {
	p := capacityPlan{Package: x.Package, Benchmark: x.Name, Level: x.Level, Capacity: x.LowerBound(), Samples: x.Rate.N, Vain: x.Vain, Broke: x.Broke, Load: s.load, Target: s.target}
	if p.Target == 0 && told != nil {
		p.Target = slices.Max(f.High)
	}
	if s.target > 0 || s.nodes > 0 || p.Target > 0 && (len(s.scaling) > 0 || s.machines >= slo.MinNodes) {
		s.planNodes(&p)
	}
	if f != nil {
		day := func(step int) string {
			if step < 0 {
				return ""
			}
			return told.Points[step].Time
		}
		full := limit{value: p.Capacity}.judge(f)
		p.Earliest, p.Full, p.Latest = day(full.earliest), day(full.expected), day(full.latest)
		p.clauses = append(p.clauses, full.clause(s.capacityWords(&p, full)))
	}
	if s.load > 0 {
		if p.Headroom = new(x.Headroom(s.load)); *p.Headroom < 0 {
			p.clauses = append(p.clauses, clause{exceeded, fmt.Sprintf("the load of %s exceeds the capacity of %s", formatLoad(s.load), formatLoad(p.Capacity))})
		} else if f == nil {
			p.clauses = append(p.clauses, clause{notReached, fmt.Sprintf("the load of %s is within the capacity of %s", formatLoad(s.load), formatLoad(p.Capacity))})
		}
	}
	if p.clauses = append(p.clauses, s.nodeClauses(&p, f)...); len(p.clauses) == 0 {
		p.clauses = []clause{{unasked, "the capacity is " + formatLoad(p.Capacity)}}
	}
	p.headline = newHeadline(p.clauses...)
	return p
}

// planNodes sets the number of nodes, or why there is none. A forecast gets one that holds for a part of it too.
func (s *planSpec) planNodes(p *capacityPlan) {
	nodes, err := s.chooseNodes(p.Capacity, p.Target)
	if err != nil {
		p.NoNodes = err.Error()
	} else if held := s.holdsWith(p.Capacity, nodes); held < s.target && s.nodes == 0 {
		p.NoNodes = fmt.Sprintf("no measurement supports more than %s, on %d nodes", formatLoad(held), nodes)
		if s.curve.isModel {
			p.NoNodes = fmt.Sprintf("the model supports no more than %s, on %d nodes", formatLoad(held), nodes)
		}
	} else {
		p.Nodes, p.NodesHold = nodes, held
	}
}

// capacityWords names the capacity, or the level that defines it. No run has shown the level between the capacity and the load that broke it.
func (s *planSpec) capacityWords(p *capacityPlan, full crossing) wording {
	switch {
	case s.p99 == 0:
		return wording{"the capacity", "reached", "is exceeded", formatLoad}
	case p.Broke > 0 && full.worst.Value >= p.Broke:
		return wording{"the p99 level", "missed", "is missed", formatLoad}
	}
	return wording{"the p99 level", "missed", "may be missed", formatLoad}
}

// nodeClauses says whether the nodes hold --target, and how long they hold the forecast.
func (s *planSpec) nodeClauses(p *capacityPlan, f *forecast.Forecast) (list []clause) {
	add := func(v conclusion, format string, args ...any) {
		text := fmt.Sprintf("%d nodes %s, with one down", p.Nodes, fmt.Sprintf(format, args...))
		if s.curve.isModel {
			text += " (by a model)"
		}
		list = append(list, clause{v, text})
	}
	switch {
	case p.NoNodes != "" && (s.target > 0 || s.nodes > 0) && !s.verifies: // --verify runs the target on the nodes that exist
		return []clause{{notJudged, "the number of nodes is not judged: " + p.NoNodes}}
	case p.Nodes == 0:
		return nil
	case p.NodesHold < s.target:
		add(exceeded, "do not hold %s", formatLoad(s.target))
	case f == nil:
		add(notReached, "hold %s", formatLoad(p.NodesHold))
	}
	if f == nil {
		return list
	}
	switch full := (limit{value: p.NodesHold}).judge(f); {
	case full.conclusion == exceeded || full.expected == 0:
		add(full.conclusion, "do not hold even now")
	case full.earliest == 0:
		add(full.conclusion, "may not hold even now")
	case full.earliest > 0:
		add(full.conclusion, "hold until %s", full.date(full.earliest-1))
	case full.conclusion == notReached:
		add(full.conclusion, "hold at least until %s", full.date(len(f.Values)-1))
	default:
		add(full.conclusion, "may not hold until %s", full.date(len(f.Values)-1))
	}
	return list
}

// assumptions lists the assumptions behind the results.
func (s *planSpec) assumptions() []string {
	list := []string{
		"a capacity of fewer than 6 samples is their median, else the lower end of its interval",
		"the load is like the measured one, in kind and in size",
	}
	if len(s.scaling) > 0 {
		list = append(list, fmt.Sprintf("the capacity is that of %s, and grows as in %v", textfmt.Plural(s.machines, "machine"), s.curve))
		if s.curve.isModel {
			list = append(list, "that curve holds, although it is a model: "+benchio.ModelHint)
		}
	}
	if len(s.scaling) > 0 || s.machines >= slo.MinNodes {
		list = append(list, fmt.Sprintf("with one node down the others are used to %.0f %%", 100*s.use))
	}
	if s.history != "" {
		list = append(list, "the trend and the cycles of the load go on")
	}
	return list
}

// facts returns the lines of a plan.
func (p *capacityPlan) facts() []string {
	capacity := fmt.Sprintf("capacity %s, n = %d, within %s", formatLoad(p.Capacity), p.Samples, p.Level)
	if p.Broke > 0 {
		capacity += fmt.Sprintf("; %s broke it", formatLoad(p.Broke))
	}
	if p.Vain > 0 {
		capacity += fmt.Sprintf("; %d more searches found none", p.Vain)
	}
	lines := []string{capacity}
	if p.Headroom != nil {
		lines = append(lines, fmt.Sprintf("headroom %.0f %% at %s", 100**p.Headroom, formatLoad(p.Load)))
	}
	if p.Nodes > 0 {
		lines = append(lines, fmt.Sprintf("%d nodes hold %s with one of them down", p.Nodes, formatLoad(p.NodesHold)))
		if p.NodesHold < p.Target {
			lines[len(lines)-1] += ", less than " + formatLoad(p.Target)
		}
	}
	if p.NoNodes != "" {
		lines = append(lines, "no number of nodes: "+p.NoNodes)
	}
	return lines
}

// loadFacts returns the lines of a forecast of loads.
func (s *loadForecast) loadFacts(f *forecast.Forecast) []string {
	return append([]string{
		fmt.Sprintf("load on %s: %s, from %s to %s with %.0f %%; %s/s per day", s.Day, formatLoad(s.Load), formatLoad(s.Low), formatLoad(s.High),
			100*forecast.Confidence, textfmt.SignedDigits(s.PerDay, 3)),
		"history: " + describeHistory(f), s.record(),
	}, describePatterns(f)...)
}
