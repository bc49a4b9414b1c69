package sqlload

import (
	"fmt"
	"math"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/drive/loadtest"
	"github.com/phantomdb/phantomdb/harness/internal/drive/pgbench"
	"github.com/phantomdb/phantomdb/harness/internal/drive/schedule"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// maxTerminals guards against a typo: each terminal is a goroutine.
const maxTerminals = 1_000_000

// useTerminals makes the terminals of the mix the load. It needs the levels.
func (p *arguments) useTerminals() error {
	c := pgbench.NewClients(1, p.Options)[0]
	if p.Workload.Define != nil {
		if err := c.Define(p.Workload.Define); err != nil {
			return err
		}
	}
	count, err := c.Evaluate(p.MixTerminals.Count)
	if err != nil {
		return fmt.Errorf("[terminals]: %w", err)
	}
	if count < 1 || count > maxTerminals {
		return fmt.Errorf("%d terminals: expected 1 to %d", count, maxTerminals)
	}
	p.Terminals = &loadtest.Terminals{Count: int(count)}
	for _, k := range p.Kinds() {
		p.Terminals.Waits = append(p.Terminals.Waits, p.MixTerminals.Waits[k.Name])
	}
	if !p.hasLength {
		p.Length = p.lengthForLevels()
	}
	p.Phases = []schedule.Phase{{Title: textfmt.Plural(int(count), "terminal"), Length: p.Length}}
	return nil
}

// lengthForLevels returns the time in which the terminals enter enough transactions to judge each percentile.
func (p *arguments) lengthForLevels() time.Duration {
	const (
		minMinutes = 5.0
		reserve    = 1.5 // four standard deviations above the 100 transactions of a p90
	)
	minutes := minMinutes
	for _, l := range p.Levels {
		perMinute := 0.0
		for i, k := range p.Kinds() {
			if l.Script == "" || l.Script == k.Name {
				perMinute += 60 * p.Terminals.Ceiling(p.Mix, i)
			}
		}
		if l.Quantile > 0 && perMinute > 0 {
			minutes = max(minutes, reserve*float64(measure.MinCount(l.Quantile))/perMinute)
		}
	}
	return time.Duration(math.Ceil(minutes)) * time.Minute
}
