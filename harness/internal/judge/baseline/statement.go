package baseline

import (
	"fmt"
	"math"

	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
)

// A Statement is an Outcome for JSON. It is complete without the baseline file and the results. Unknown fields
// are absent.
type Statement struct {
	Baseline   string        `json:"baseline"`
	Kind       Kind          `json:"kind"`
	Verdict    verdict.Limit `json:"verdict"`
	Package    string        `json:"package"`
	Benchmark  string        `json:"benchmark"`
	Processors int           `json:"processors,omitempty"`
	Mode       string        `json:"mode,omitempty"`
	// Unit applies to Value, Low and High. It is "" for a scaling law, whose value is a ratio.
	Unit     string `json:"unit,omitempty"`
	Expected string `json:"expected"`
	// Samples is the number of samples used for the verdict. Without samples there is no value.
	Samples int      `json:"samples"`
	Value   *float64 `json:"value,omitempty"` // the median
	// Low and High are the 95 % confidence interval of the median, if there are enough samples.
	Low  *float64 `json:"low,omitempty"`
	High *float64 `json:"high,omitempty"`
	// Margin is a share of the limit, or of a band's allowance.
	Margin  *float64 `json:"margin,omitempty"`
	Note    string   `json:"note,omitempty"`
	Reason  string   `json:"reason"`
	Defined string   `json:"defined"` // file and line
}

// Statement returns the finding for JSON.
func (f *Outcome) Statement() Statement {
	e := f.Entry
	s := Statement{
		Baseline: e.Name, Kind: e.Kind, Verdict: f.Verdict, Package: e.Package, Benchmark: f.Row, Processors: f.Procs, Mode: f.Mode,
		Expected: e.Expected(), Samples: f.Summary.N, Note: f.Note, Reason: e.Reason, Defined: fmt.Sprintf("%s:%d", e.File, e.Line),
	}
	if e.Kind != Scaling {
		s.Unit = e.Unit
	}
	if f.Summary.N > 0 {
		s.Value, s.Low, s.High, s.Margin = finiteOrNil(f.Summary.Median), finiteOrNil(f.Summary.Low), finiteOrNil(f.Summary.High), finiteOrNil(f.Margin)
	}
	return s
}

// finiteOrNil returns nil for numbers that JSON cannot represent.
func finiteOrNil(v float64) *float64 {
	if math.IsInf(v, 0) || math.IsNaN(v) {
		return nil
	}
	return &v
}
