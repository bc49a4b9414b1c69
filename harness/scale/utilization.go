package scale

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"github.com/phantomdb/phantomdb/harness/artifact"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

// Busy is the utilization from which a resource counts as the bottleneck.
const Busy = 0.7

// A Use is the utilization of a resource.
type Use struct {
	Resource string  `json:"resource"`
	Share    float64 `json:"share"`    // of the time, or of an operation's
	Evidence string  `json:"evidence"` // the units and meters that the share was computed from
}

// The resources.
const (
	processors = "processors"
	others     = "other programs"
	disk       = "disk"
	mutexes    = "mutexes"
	locks      = "locks of transactions"
)

// utilizationUnits lists the resources whose utilization follows from the units of a benchmark line: from one that is a share,
// or from the ratio of two times.
var utilizationUnits = []struct{ resource, unit, of string }{
	{processors, "cpu-busy", ""},
	{disk, "disk-busy", ""},
	{locks, "wait-ns", "avg-ns"},
}

// resourceUses returns the utilization of resources by a row, busiest first: the medians over its samples, from
// their lines and artifacts.
func resourceUses(c *Curve, row *results.Row, tree *artifact.Tree) []Use {
	shares, evidence := map[string][]float64{}, map[string]string{}
	note := func(resource string, share float64, from string) {
		shares[resource], evidence[resource] = append(shares[resource], share), from
	}
	for _, s := range row.Samples {
		if s.Invalid {
			continue
		}
		rate, _ := s.Get("ops/s")
		if cost, ok := s.Get("cpu-ns/op"); ok && !c.Virtual {
			note(processors, rate*cost/1e9/float64(s.Procs), "cpu-ns/op, ops/s")
		}
		for _, u := range utilizationUnits {
			part, ok := s.Get(u.unit)
			whole, known := s.Get(u.of)
			switch {
			case ok && u.of == "":
				note(u.resource, part, u.unit)
			case ok && known && whole > 0:
				note(u.resource, part/whole, u.unit+", "+u.of)
			}
		}
		if tree != nil {
			noteMeterUses(s, tree, note)
		}
	}
	var list []Use
	for resource, values := range shares {
		list = append(list, Use{resource, results.Summarize(values).Median, evidence[resource]})
	}
	slices.SortFunc(list, func(a, b Use) int {
		return cmp.Or(cmp.Compare(b.Share, a.Share), cmp.Compare(a.Resource, b.Resource))
	})
	return list
}

// noteMeterUses computes the utilization by other programs, of the disk and of mutexes from the meters of a
// sample, and passes each to note. It ignores samples without readable artifacts. It finds the sample's folder with
// tree.Bind, which returns each folder only once.
func noteMeterUses(s *results.Sample, tree *artifact.Tree, note func(resource string, share float64, from string)) {
	name, values := "Benchmark"+s.Name, map[string]float64{}
	if s.Procs != 1 {
		name = fmt.Sprintf("%s-%d", name, s.Procs)
	}
	for _, v := range s.Values {
		values[v.Unit] = v.Value
	}
	folder, _, ok := tree.Bind(s.Package, name, values)
	if !ok || folder.Sample.Elapsed <= 0 {
		return
	}
	meters, ok, err := folder.Meters()
	if !ok || err != nil {
		return
	}
	grown := func(name string) (float64, bool) {
		m, ok := meters.Meter(name)
		if !ok || m.Delta == nil {
			return 0, false
		}
		return *m.Delta, true
	}
	elapsed := float64(folder.Sample.Elapsed)
	user, _ := grown("cpu-user")
	system, _ := grown("cpu-system")
	all, hasTotal := grown("machine-cpu")
	if idle, ok := grown("machine-idle"); ok && hasTotal && all+idle > 0 {
		note(others, max(0, all-user-system)/(all+idle), "machine-cpu, cpu-user, cpu-system")
	}
	for _, name := range []string{"cgroup-psi-io-some", "psi-io-some"} {
		if stalled, ok := grown(name); ok {
			note(disk, stalled/elapsed, name)
			break
		}
	}
	text, _ := s.Key(string(Clients))
	if clients, err := strconv.Atoi(text); err == nil && clients > 0 {
		if waited, ok := grown("mutex-wait"); ok {
			note(mutexes, waited/elapsed/float64(clients), "mutex-wait, clients")
		}
	}
}

// Bottleneck returns the busiest resource, if its utilization is at least Busy. Processor time of this and of
// other programs is added, and the program that used more is named.
func (s *Step) Bottleneck() (Use, bool) {
	together, most := 0.0, Use{}
	for _, u := range s.Uses {
		if u.Resource == processors || u.Resource == others {
			if together += u.Share; u.Share > most.Share {
				most = u
			}
		}
	}
	if len(s.Uses) > 0 && s.Uses[0].Share > together {
		most, together = s.Uses[0], s.Uses[0].Share
	}
	return most, together >= Busy
}
