package planning

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/judge/slo"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// A verification compares a prediction with a run of the load.
type verification struct {
	Load float64 `json:"load"`
	// Predicted and Measured are holds or lost. Between a load that held and one that did not, nothing is predicted.
	Predicted string  `json:"predicted,omitempty"`
	Measured  string  `json:"measured"`
	P99       float64 `json:"p99_ms,omitempty"`
	Done      int64   `json:"done"`
	Failed    int64   `json:"failed"`
}

const holds, lost = "holds", "lost"

// minVerifyLoad is in transactions per second.
const minVerifyLoad = 0.5

// A run is long enough for a p99, within these bounds.
const minVerifyTime, maxVerifyTime = 10 * time.Second, 5 * time.Minute

// verify runs phantom load at the load of --target, or else that of the forecast, or else the capacity.
func (s *planSpec) verify(ctx context.Context, c *cli.Console, p *capacityPlan, told *loadForecast) (*verification, error) {
	v := &verification{Load: p.Capacity}
	if s.target > 0 {
		v.Load = s.target
	} else if told != nil {
		v.Load = told.Load
	}
	if v.Load < minVerifyLoad {
		return nil, fmt.Errorf("a load of %s is too low to verify: expected --target", formatLoad(v.Load))
	}
	if v.Load <= p.Capacity {
		v.Predicted = holds
	} else if p.Broke > 0 && v.Load >= p.Broke {
		v.Predicted = lost
	}
	length := min(max(time.Duration(1.2*float64(measure.MinCount(0.99))/v.Load)*time.Second, minVerifyTime), maxVerifyTime)
	args := []string{"--for", length.String()}
	if _, clients, ok := strings.Cut(p.Benchmark, "/clients="); ok && strings.HasPrefix(p.Benchmark, "Load/") {
		args = append(args, "-c", clients)
	}
	args = slices.Concat(args, s.loadArgs, []string{"--rate", strconv.FormatFloat(v.Load, 'f', 1, 64), "--advice=false", "--json", "-"})
	var out bytes.Buffer
	console := *c
	console.Out = &out
	status := s.loadCommand.Run(ctx, &console, s.loadCommand, args)
	return v, v.judge(out.Bytes(), status, s.p99)
}

// A verifiedRun has the parts of the JSON of phantom load that decide a verification.
type verifiedRun struct {
	Problems     []string
	Measurements []struct {
		Done, Failed int64
		Invalid      string
		Overloaded   bool
		Errors       map[string]int64
		Latency      map[string]float64 `json:"latency_ms"`
	}
}

// judge sets the measured outcome, by the same rules as for the capacity. It returns an error if the run does not decide it.
func (v *verification) judge(output []byte, status int, p99 time.Duration) error {
	var run verifiedRun
	if json.Unmarshal(output, &run) != nil || len(run.Measurements) != 1 {
		return errors.New("the load has no result")
	}
	m := run.Measurements[0]
	nanos := func(name string) float64 { return 1e6 * m.Latency[name] }
	state := slo.Percentile(0.99, p99).JudgeSummary(slo.Summary{
		FailedShare: slo.FailedShare(m.Done, m.Failed), P90: nanos("p90"), P99: nanos("p99"), Max: nanos("max"), P99OfAll: nanos("p99_all"),
	})
	v.P99, v.Done, v.Failed, v.Measured = cmp.Or(m.Latency["p99_all"], m.Latency["p99"]), m.Done, m.Failed, lost
	switch {
	case m.Done == 0:
		return fmt.Errorf("no transaction succeeded: %v; load by itself shows the messages", m.Errors)
	case m.Overloaded || state == verdict.Miss:
	case m.Invalid != "":
		return fmt.Errorf("the load has no result: %s", m.Invalid)
	case state == verdict.Undecided:
		return fmt.Errorf("%d transactions are too few for a p99: expected a longer --for", m.Done)
	case status != cli.StatusOK:
		return fmt.Errorf("the load has failed: %s", strings.Join(run.Problems, "; "))
	default:
		v.Measured = holds
	}
	return nil
}

// clause says whether the prediction held. v is nil if the run has no result.
func (v *verification) clause() clause {
	if v == nil {
		return clause{notJudged, "the prediction is not judged: its run has no result"}
	}
	measured := map[string]string{holds: "the level held", lost: "the level was missed"}[v.Measured]
	if v.P99 > 0 {
		measured += ", with a p99 of " + cli.HumanTime(v.P99*1e6)
	}
	if measured += fmt.Sprintf(", in %d transactions", v.Done+v.Failed); v.Failed > 0 {
		measured += fmt.Sprintf(" of which %d failed", v.Failed)
	}
	switch load := formatLoad(v.Load); {
	case v.Predicted == "" && v.Measured == lost:
		return clause{notJudged, fmt.Sprintf("no measurement predicted the level at %s; in a run %s", load, measured)}
	case v.Predicted == "":
		return clause{verified, fmt.Sprintf("no measurement predicted the level at %s; in a run %s", load, measured)}
	case v.Predicted != v.Measured:
		return clause{refuted, fmt.Sprintf("the prediction did not hold: at %s %s", load, measured)}
	default:
		return clause{verified, fmt.Sprintf("the prediction held: at %s %s", load, measured)}
	}
}
