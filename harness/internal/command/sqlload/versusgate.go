package sqlload

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/wholefile"
	"github.com/phantomdb/phantomdb/harness/internal/study/versus"
)

// A Gate is the part of the versus command that judges one side against another. It copies databases, so a higher tier has it.
type Gate interface {
	// DefineFlags defines its own flags. Any of them selects the gate.
	DefineFlags(*flag.FlagSet)
	// Run returns the exit status.
	Run(context.Context, *cli.Console, GateInput) int
}

// A GateInput has the arguments of versus, and the flags that the gate shares with it.
type GateInput struct {
	Trials  *Trials
	Servers []string
	// Rate is that during a migration, 0 if the user has named none.
	Rate float64
	JSON *cli.Format
	Out  string
}

// The runs of a gate are short by default, because the machine's speed then drifts less within a pair.
const gateLength, gateWarmUp = 500 * time.Millisecond, 100 * time.Millisecond

const minGateLength = 100 * time.Millisecond

// notForGate are the flags that only a comparison of latency curves has.
var notForGate = []string{"isolation", "latency", "rounds", "cache", "assume", "page", "check", "adapter", "lag"}

// gateInput reads the workload of a gate.
func (p *arguments) gateInput(fs *flag.FlagSet, args []string, v *versus.Comparison) (*GateInput, error) {
	in := &GateInput{Trials: &Trials{plan: p}, JSON: &v.JSON, Out: p.outputs.Path("out")}
	p.rateText = maxRate // which omits the phases and levels of a workload
	p.minLength = minGateLength
	var errs [5]error
	if in.Servers, errs[0] = in.Trials.readScripts(fs, args); len(v.Rates) > 1 {
		errs[1] = errors.New("--rate: expected one rate, at which the migration runs")
	} else if v.HasRates {
		in.Rate = v.Rates[0]
	}
	p.WritesOrigin = p.WritesOrigin || len(in.Servers) == 1 // only its copies get the load
	errs[2], errs[3] = p.validate(), p.outputs.Prepare(p.inputFiles(), wholefile.Page)
	hasWarmUp := false
	fs.Visit(func(f *flag.Flag) {
		if hasWarmUp = hasWarmUp || f.Name == "warmup"; slices.Contains(notForGate, f.Name) {
			errs[4] = errors.Join(errs[4], fmt.Errorf("--%s does not apply to the gate", f.Name))
		}
	})
	if !p.hasLength {
		p.Length = gateLength
	}
	if !hasWarmUp {
		p.WarmUp = gateWarmUp
	}
	in.Trials.length = p.Length
	return in, errors.Join(errs[:]...)
}
