package benchtool

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/cli"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// A verification compares a prediction with a run of the load.
type verification struct {
	Load float64 `json:"load"`
	// Predicted and Measured are holds or lost. Between a load that held and one that did not, nothing is predicted.
	Predicted string  `json:"predicted,omitempty"`
	Measured  string  `json:"measured"`
	P99       float64 `json:"p99_ms,omitempty"`
}

const holds, lost = "holds", "lost"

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
	if v.Load <= p.Capacity {
		v.Predicted = holds
	} else if p.Broke > 0 && v.Load >= p.Broke {
		v.Predicted = lost
	}
	length := min(max(time.Duration(1.2*float64(measure.MinCount(0.99))/v.Load)*time.Second, minVerifyTime), maxVerifyTime)
	args := slices.Concat([]string{"--for", length.String()}, s.loadArgs, []string{"--rate", strconv.FormatFloat(v.Load, 'f', 1, 64), "--advice=false", "--json", "-"})
	if s.p99 > 0 {
		args = append(args, "--level", fmt.Sprint("p99 < ", s.p99))
	}
	var out bytes.Buffer
	console := *c
	console.Out = &out
	status := s.loadCommand.Run(ctx, &console, s.loadCommand, args)
	var run struct {
		Verdict      string
		Measurements []struct {
			Overloaded bool
			Levels     []struct{ State string }
			Latency    struct{ P99 float64 } `json:"latency_ms"`
		}
	}
	if json.Unmarshal(out.Bytes(), &run) != nil || len(run.Measurements) != 1 {
		return nil, errors.New("the load has no result")
	}
	m := run.Measurements[0]
	switch v.P99 = m.Latency.P99; {
	case status == cli.StatusOK:
		v.Measured = holds
	case status == cli.StatusMiss && (m.Overloaded || slices.ContainsFunc(m.Levels, func(l struct{ State string }) bool { return l.State == "missed" })):
		v.Measured = lost
	default:
		return nil, fmt.Errorf("the load has no result: %s", run.Verdict)
	}
	return v, nil
}

func (v *verification) isRefuted() bool { return v.Predicted != "" && v.Predicted != v.Measured }

func (v *verification) String() string {
	measured := map[string]string{holds: "the level held", lost: "the level was lost"}[v.Measured]
	if v.P99 > 0 {
		measured += ", with a p99 of " + cli.HumanTime(v.P99*1e6)
	}
	switch {
	case v.Predicted == "":
		return fmt.Sprintf("No measurement predicted the level at %s. In a run %s.", formatLoad(v.Load), measured)
	case v.isRefuted():
		return fmt.Sprintf("The prediction did not hold: at %s %s.", formatLoad(v.Load), measured)
	}
	return fmt.Sprintf("The prediction held: at %s %s.", formatLoad(v.Load), measured)
}
