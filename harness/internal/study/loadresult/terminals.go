package loadresult

import (
	"fmt"

	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
)

// A TerminalRate is the throughput of terminals. As in TPC-C, only the first script counts.
type TerminalRate struct {
	Terminals int     `json:"count"`
	Script    string  `json:"script"`
	PerMinute float64 `json:"unaudited_per_minute"`
	Ceiling   float64 `json:"ceiling_per_minute"`
}

// TerminalRate returns nil for another load, or if the measurement is not valid.
func (r *Result) TerminalRate() *TerminalRate {
	if r.Load.Shape != Terminals || !r.HasFigures() || r.Measurements[0].Result.InvalidReason() != "" {
		return nil
	}
	x := r.Measurements[0].Result
	return &TerminalRate{r.Load.Terminals, x.Kinds[0].Name, float64(x.Kinds[0].Latency.Count()) / x.Elapsed.Minutes(), r.Load.CeilingPerMinute}
}

// String returns "" for nil.
func (t *TerminalRate) String() string {
	if t == nil {
		return ""
	}
	return fmt.Sprintf("%.1f %s transactions per minute (unaudited), %.0f %% of the ceiling of %.1f for %s",
		t.PerMinute, t.Script, 100*t.PerMinute/t.Ceiling, t.Ceiling, textfmt.Plural(t.Terminals, "terminal"))
}
