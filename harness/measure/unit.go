package measure

import (
	"bufio"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/unitname"
)

// A Unit is a unit of benchmark values, with the direction in which they improve.
type Unit struct {
	Name   string
	Better string // "higher" or "lower"
}

// units holds every unit of our own. The package testing knows ns/op, MB/s,
// B/op and allocs/op by itself, and their directions are built into the tools.
//
// A percentile ends in -ns and not in -ns/op, since it is no mean per
// operation; benchstat scales both.
var units = []Unit{
	{"ops/s", "higher"},
	{"entries/s", "higher"},
	{"avg-ns", "lower"},
	{"min-ns", "lower"},
	{"p50-ns", "lower"},
	{"p90-ns", "lower"},
	{"p99-ns", "lower"},
	{"p99-all-ns", "lower"}, // with failed operations as the slowest
	{"p99.9-ns", "lower"},
	{"max-ns", "lower"},
	{"offered-ops/s", "higher"},
	{"lag-avg-ns", "lower"},
	{"lag-p99-ns", "lower"},
	{"invalid", "lower"},
	{"capacity-ops/s", "higher"},
	{"capacity-limit-ops/s", "higher"},
	{"steps", "lower"},
	{"confirms", "lower"},
	{"cpu-ns/op", "lower"},
	{"busiest-cpu-ns/op", "lower"}, // of one node
	{"virtual-ns/op", "lower"},     // mean latency in virtual time
	{"fsyncs/op", "lower"},
	{"disk-B/op", "lower"},
	{"wire-B/op", "lower"},
	{"msgs/op", "lower"},
	{"errors/op", "lower"},
	{"mallocs/op", "lower"},
	{"elections", "lower"},
	{"other-cpu", "lower"}, // share of the machine that other programs took
	{"load-cv", "lower"},
	{"load-max", "lower"},
	// A cluster, compared with as many nodes in clusters of three.
	{"efficiency", "higher"},      // operations per node and CPU time of the busiest node, relative to theirs
	{"mean-efficiency", "higher"}, // the same by the CPU time of all nodes
	{"self-efficiency", "higher"}, // these two for one half of the clusters of three, relative to the other
	{"self-mean-efficiency", "higher"},
	{"rate-efficiency", "higher"},   // operations per node, relative to theirs, if each node has a CPU
	{"saturation", "higher"},        // CPU time per node, relative to theirs
	{"node-loss", "lower"},          // the share of the efficiency that each added node has cost
	{"calls/op", "lower"},           // between nodes
	{"reference-calls/op", "lower"}, // in the clusters of three
	{"commands/op", "lower"},        // applied by all replicas
	{"leader-changes", "lower"},     // during all samples of the mix; unlike elections they are a result and no disturbance
	// Utilization of the machines in a model.
	{"cpu-busy", "lower"},
	{"disk-busy", "lower"},
	{"cpu-throttled", "lower"}, // share of the periods of a CPU quota in which it stopped a host
	{"cpu-quota", "higher"},
	{"not-durable", "lower"},     // 1 if the syncs of a host cost nothing
	{"clients-busy", "lower"},    // share of their CPUs that the clients used
	{"rss-B", "lower"},           // of the largest node
	{"memory-limit-B", "higher"}, // --memory of a node
	{"memory-share", "lower"},    // resident memory over --memory
	// Sustained growth during a long run, as a share of the level.
	{"heap-growth", "lower"},
	{"goroutine-growth", "lower"},
	{"file-growth", "lower"},
	{"cost-growth", "lower"},
	{"wait-growth", "lower"},
	{"growth", "lower"}, // of what the case names
	// The cost of large, aged or idle data.
	{"cost-ratio", "lower"}, // CPU time, as a multiple of that with small or fresh data
	{"sync-ratio", "lower"},
	{"read-B", "lower"},     // by read calls
	{"read-share", "lower"}, // read-B over the size of the table
	{"core-share", "lower"}, // CPU time over wall time
	{"frames/op", "lower"},
	{"commit-ns", "lower"},
	{"applied-ns", "lower"},
	{"applied-p99-ns", "lower"},
	{"detect-ns", "lower"},
	{"vote-ns", "lower"},
	{"ready-ns", "lower"},
	{"suspect-ns", "lower"},
	{"moves", "lower"},
	{"excess", "lower"},
	{"plan-ns", "lower"},
	{"uneven", "lower"},
	{"uneven-before", "lower"},
	{"cpu-ns/node-s", "lower"},
	{"beats/node-s", "lower"},
	{"frames/pair-beat", "lower"},
	{"false-dead", "lower"},
	{"false-fence", "lower"},
	{"learner-ns", "lower"},
	{"promote-ns", "lower"},
	{"remove-ns", "lower"},
	{"dip", "lower"},
	{"cpu-ns/group-s", "lower"},
	{"heap-B/replica", "lower"},
	{"peak-heap-B", "lower"},
	{"peak-log-B", "lower"},
	{"verified-ops", "higher"},
	{roundTrips, "lower"},
	{"consensus-rounds/op", "lower"}, // counted
	// Sequential round trips of an SQL operation, counted, by the place of its client.
	{"leaseholder-trips/op", "lower"},
	{"other-trips/op", "lower"},
	{"spread-trips/op", "lower"},
	{"spilled-B/op", "lower"},
	{"proposals/op", "lower"},
	{"entries/op", "lower"},
	{"retries/op", "lower"},
	{"aborts/op", "lower"},
	{"wait-ns", "lower"},
	{"fairness", "higher"},
	{"partial-share", "higher"},
	{"transfer-share", "lower"},
	{"merge-share", "lower"},
	{"writes/s", "higher"},
	// The impact of a disturbance on clients.
	{"client-errors/op", "lower"},
	{"pause-ns", "lower"},
	{"recover-ns", "lower"},        // from its end until the performance has recovered
	{"missed-ns", "lower"},         // beyond the service level
	{"peak-ops/s", "higher"},       // the capacity, of which an overload is a multiple
	{"peak-share", "higher"},       // share of the peak that is completed during an overload
	{"calm-ops/s", "higher"},       // without the disturbance
	{"excess-recover-ns", "lower"}, // beyond the time that the peak needs for the backlog
	{"unknown-ops", "lower"},
	{"waiting-ops", "lower"}, // for a client, at most
	// Stages of a transaction; commit-ns is one too.
	{"begin-ns", "lower"},
	{"select-accounts-ns", "lower"},
	{"select-points-ns", "lower"},
	{"select-ranges-ns", "lower"},
	{"update-accounts-ns", "lower"},
	{"update-tellers-ns", "lower"},
	{"update-branches-ns", "lower"},
	{"update-index-ns", "lower"},
	{"update-nonindex-ns", "lower"},
	{"insert-history-ns", "lower"},
	{"insert-ns", "lower"},
	{"delete-ns", "lower"},
	{"handover-p50-ns", "lower"}, // from one holder's commit to the next one's write
	// Protocol costs that do not depend on timing.
	{exactPrefix + "msgs/op", "lower"},
	{exactPrefix + "wire-B/op", "lower"},
	{exactPrefix + "fsyncs/op", "lower"},
	{exactPrefix + "disk-B/op", "lower"},
}

// exactPrefix begins the units whose values are equal in every sample, so that tools show a difference of one and
// warn about noise. A counter gets it after a hundred repetitions without a deviation.
const exactPrefix = "exact-"

// builtin are the units that package testing and the tools declare.
var builtin = []string{"ns/op", "MB/s", "B/op", "allocs/op"}

// Exact reports whether a unit of this project has the same value in all samples.
func Exact(unit string) bool { return strings.HasPrefix(unit, exactPrefix) && Known(unit) }

// Units returns the units of this project in the order of their declaration.
func Units() []Unit { return slices.Clone(units) }

// Known reports whether the unit is declared, by this project or by package testing.
func Known(unit string) bool {
	return slices.Contains(builtin, unit) ||
		slices.ContainsFunc(units, func(u Unit) bool { return u.Name == unit })
}

// Better returns 1 if higher values of a unit are better, -1 if lower ones are, and 0 if that is unknown. For
// undeclared units it goes by the name, in any case: rates (req/min, tps, IOPS) should rise, and times, sizes, costs
// and rates of errors should fall.
func Better(unit string) int {
	for _, u := range units {
		if u.Name == unit {
			if u.Better == "higher" {
				return 1
			}
			return -1
		}
	}
	return unitname.Parse(unit).Better()
}

// HigherIsBetter reports whether higher values of a unit are better.
func HigherIsBetter(unit string) bool { return Better(unit) > 0 }

// roundTrips is a latency as a multiple of the network's round trip, so a time although its name reads as a count.
const roundTrips = "rounds/op"

// Timed reports whether a unit is a time or a rate, which depends on the speed of the machine.
func Timed(unit string) bool {
	if strings.HasSuffix(unit, "/s") || strings.HasSuffix(unit, "-s") || Nanoseconds(unit) || unit == roundTrips {
		return true
	}
	name := unitname.Parse(unit)
	return name.IsTime() || name.IsRate()
}

// Nanoseconds reports whether a unit is in nanoseconds.
func Nanoseconds(unit string) bool {
	return strings.HasSuffix(unit, "-ns") || strings.HasPrefix(unit, "ns/") || strings.Contains(unit, "-ns/")
}

// WriteUnits writes the declarations of all units in the benchmark format. A text may have them several times,
// so every test binary can print them.
func WriteUnits(w io.Writer) error {
	buf := bufio.NewWriter(w)
	for _, u := range units {
		assume := ""
		if strings.HasPrefix(u.Name, exactPrefix) {
			assume = " assume=exact"
		}
		fmt.Fprintf(buf, "Unit %s better=%s%s\n", u.Name, u.Better, assume)
	}
	if err := buf.Flush(); err != nil {
		return fmt.Errorf("measure: units: %w", err)
	}
	return nil
}
