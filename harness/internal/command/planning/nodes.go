package planning

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/judge/slo"
	"github.com/phantomdb/phantomdb/harness/internal/read/benchtext"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
	"github.com/phantomdb/phantomdb/harness/scale"
)

// A nodeCurve is the measured throughput of clusters of several sizes, in any unit.
type nodeCurve struct {
	name    string
	work    map[int]float64 // by the number of nodes
	isModel bool            // it is from virtual time
}

// findNodeCurve returns the curve with most sizes in some results: one of phantom scale, or of phantom validate or load whose nodes
// reported their CPU time. With a machine for each node, the busiest node limits the throughput of such a load.
func findNodeCurve(set *results.Set) (*nodeCurve, error) {
	var curves []*nodeCurve
	for _, row := range set.Rows() {
		script, _ := row.Samples[0].Key("script")
		script = cmp.Or(script, row.Samples[0].Base)
		size, _ := row.Samples[0].Key("nodes")
		nodes, _ := strconv.Atoi(size)
		work, start := 1e9/row.Median("busiest-cpu-ns/op"), map[int]float64{}
		if mix, isScaling := row.Samples[0].Key("mix"); isScaling {
			// Of validate's cases this one gains least from nodes. Its efficiency is relative to clusters of three.
			if script != benchtext.ProcessRandomKeys || mix != "transfers" {
				continue
			}
			script, _, _ = strings.Cut(row.Name, "/nodes=")
			work, start[3] = float64(nodes)*row.Median("efficiency"), 3
		}
		if row.Median("busiest-cpu-ns/op") > 0 && nodes > 0 {
			i := slices.IndexFunc(curves, func(c *nodeCurve) bool { return c.name == script })
			if i < 0 {
				i, curves = len(curves), append(curves, &nodeCurve{name: script, work: start})
			}
			curves[i].work[nodes] = work
		}
	}
	for _, c := range scale.Curves(set, nil) {
		if c.Axis == scale.Nodes {
			curve := &nodeCurve{c.Name, map[int]float64{}, c.Virtual}
			for _, s := range c.Steps {
				curve.work[s.Size] = s.Work.Median
			}
			curves = append(curves, curve)
		}
	}
	curves = slices.DeleteFunc(curves, func(c *nodeCurve) bool { return len(c.work) < 2 })
	if len(curves) == 0 {
		return nil, errors.New("no scaling curve: expected the results of phantom scale, of phantom validate, or of phantom load with --rate and --metrics on clusters of two sizes or more")
	}
	return slices.MaxFunc(curves, func(a, b *nodeCurve) int { return len(a.work) - len(b.work) }), nil
}

func (c *nodeCurve) sizes() []int { return slices.Sorted(maps.Keys(c.work)) }

// at interpolates the throughput of a size. It returns 0 outside of the measured sizes.
func (c *nodeCurve) at(nodes int) float64 {
	sizes := c.sizes()
	i, isMeasured := slices.BinarySearch(sizes, nodes)
	switch {
	case isMeasured:
		return c.work[nodes]
	case i == 0 || i == len(sizes):
		return 0
	}
	below, above := sizes[i-1], sizes[i]
	return c.work[below] + (c.work[above]-c.work[below])*float64(nodes-below)/float64(above-below)
}

func (c *nodeCurve) String() string {
	return fmt.Sprintf("%s with %s nodes", c.name, strings.Trim(strings.ReplaceAll(fmt.Sprint(c.sizes()), " ", ", "), "[]"))
}

// holdsWith returns the load that some nodes hold with one of them down, each at --use, from the capacity of --machines.
func (s *planSpec) holdsWith(capacity float64, nodes int) float64 {
	return capacity * s.curve.at(nodes) / s.curve.at(s.machines) * float64(nodes-1) / float64(nodes) * s.use
}

// chooseNodes returns --nodes, or else the smallest cluster that holds a load, or else the measured one that holds most. It returns an
// error if no measurement supports any.
func (s *planSpec) chooseNodes(capacity, load float64) (int, error) {
	sizes := s.curve.sizes()
	switch largest := sizes[len(sizes)-1]; {
	case s.curve.at(s.machines) == 0 && len(sizes) > 1:
		return 0, fmt.Errorf("the capacity is that of --machines %d, which the scaling curve does not cover: it is %v", s.machines, s.curve)
	case len(sizes) == 1 && (largest < slo.MinNodes || s.nodes > 0 && s.nodes != largest):
		return 0, errors.New("no measurement shows how the capacity grows with nodes: expected --scaling with the results of phantom scale or phantom load")
	case s.nodes > 0 && s.curve.at(s.nodes) == 0 || largest < slo.MinNodes:
		return 0, fmt.Errorf("no measurement supports %d nodes: the scaling curve is %v", max(s.nodes, slo.MinNodes), s.curve)
	case s.nodes > 0:
		return s.nodes, nil
	}
	best := max(sizes[0], slo.MinNodes)
	for nodes := best; nodes <= sizes[len(sizes)-1] && s.holdsWith(capacity, best) < load; nodes++ {
		if s.holdsWith(capacity, nodes) > s.holdsWith(capacity, best) {
			best = nodes
		}
	}
	return best, nil
}
