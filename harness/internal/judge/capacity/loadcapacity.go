package capacity

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/judge/slo"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

// loadCapacities returns a capacity for each script and number of clients in the rows of phantom load. A load that varies, such as a ramp,
// is harder than a constant one with its mean. So it shows that mean if it holds, and nothing otherwise. No load above the throughput of the closed loop can hold.
func loadCapacities(rows []*results.Row, skips []results.Skip, p99 time.Duration) (list []Capacity) {
	level := "the rate that the server keeps up with"
	if p99 > 0 {
		level = fmt.Sprintf("p99 <= %v", p99)
	}
	var broke [][]float64
	for _, row := range rows {
		first := row.Samples[0]
		script, _ := first.Key("script")
		clients, _ := first.Key("clients")
		last, name := first.Keys[max(len(first.Keys)-1, 0):], fmt.Sprintf("Load/script=%s/clients=%s", script, clients)
		if len(last) == 0 || last[0].Name != "load" && last[0].Name != "rate" {
			continue
		}
		i := slices.IndexFunc(list, func(c Capacity) bool { return c.Name == name })
		if i < 0 {
			i, list, broke = len(list), append(list, Capacity{Package: row.Package, Name: name, Procs: row.Procs, Level: level}), append(broke, nil)
		}
		asked, err := strconv.ParseFloat(last[0].Value, 64)
		switch state := judgeLoad(row, countOverloads(row, skips), p99); {
		case last[0].Value == "max":
			broke[i] = append(broke[i], row.Median("ops/s"))
		case state == verdict.Undecided || state == verdict.Miss && err != nil:
		case state == verdict.Miss && last[0].Name == "rate":
			broke[i] = append(broke[i], asked)
		case state == verdict.Miss:
			broke[i] = append(broke[i], row.Median("ops/s")) // 0 if it was overloaded
		case row.Median("ops/s") > list[i].Rate.Median:
			list[i].Rate = results.Summarize(row.Values("ops/s"))
		}
	}
	for i := range list {
		if above := slices.DeleteFunc(broke[i], func(rate float64) bool { return rate <= list[i].Rate.Median }); len(above) > 0 {
			list[i].Broke = slices.Min(above)
		}
	}
	return slices.DeleteFunc(list, func(c Capacity) bool { return c.Rate.N == 0 })
}

// countOverloads returns how many samples of a row were overloaded. Others are invalid because of an interrupt or a late generator.
func countOverloads(row *results.Row, skips []results.Skip) (n int) {
	for _, s := range skips {
		if s.Of(row.Package, row.Name) && strings.HasPrefix(s.Why, "overloaded") {
			n++
		}
	}
	return n
}

// judgeLoad says whether the server kept up with the load of a row, in most samples, and within p99 unless that is 0.
func judgeLoad(row *results.Row, overloads int, p99 time.Duration) verdict.Limit {
	switch valid := len(row.Samples) - row.Invalid(); {
	case valid == 0 && overloads == 0:
		return verdict.Undecided
	case overloads >= valid || row.Median("ops/s") == 0:
		return verdict.Miss
	}
	s := slo.Summary{
		FailedShare: row.Median("errors/op"), P50: row.Median("p50-ns"), P90: row.Median("p90-ns"), P99: row.Median("p99-ns"),
		P999: row.Median("p99.9-ns"), Max: row.Median("max-ns"),
	}
	if len(row.Values(slo.P99Unit)) == len(row.Values("p99-ns")) { // otherwise the median would lack the worst samples
		s.P99OfAll = row.Median(slo.P99Unit)
	}
	return slo.Percentile(0.99, max(p99, 0)).JudgeSummary(s)
}
