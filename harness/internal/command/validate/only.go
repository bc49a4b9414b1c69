package validate

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/benchmode"
	"github.com/phantomdb/phantomdb/harness/internal/drive/agent"
	"github.com/phantomdb/phantomdb/harness/internal/read/benchtext"
)

const rowGroupsUsage = "end-to-end (not long-running), scaling (quick, standard), overload, size (--mode stress), leaks, age, idle (--mode long-running)"

func (o *options) addOnly(text string) error {
	for word := range strings.SplitSeq(text, ",") {
		if benchtext.RowGroups[word] == "" {
			return errors.New("expected some of " + rowGroupsUsage)
		}
		o.only = append(o.only, benchtext.RowGroups[word])
	}
	return nil
}

// selectsEndToEnd reports whether --only has the rows of the SQL load.
func (o *options) selectsEndToEnd() bool { return slices.Contains(o.only, ProcessTransactions) }

// applyOnly checks --only, and makes this machine the default host: all of its rows are measured on processes.
func (o *options) applyOnly() error {
	switch {
	case len(o.only) == 0:
	case o.isDeployed():
		return errors.New("--only is for clusters that validate starts: expected none with addresses")
	case slices.ContainsFunc(o.only, func(function string) bool { return !modeRuns(o.mode, function) }):
		return fmt.Errorf("--only names rows that --mode %s lacks: expected %s", o.mode, rowGroupsUsage)
	case !o.isHosted():
		o.layout.Hosts = agent.Specs{{Name: agent.Local}}
	}
	return nil
}

// modeRuns reports whether a benchmark measures some of a mode's further rows.
func modeRuns(mode benchmode.Mode, function string) bool {
	switch function {
	case ProcessTransactions:
		return mode != benchmode.LongRunning // there the SQL load is the search for leaks
	case ProcessScaleOut:
		return len(scaleOutPlans[mode].Sizes) > 0
	}
	return slices.ContainsFunc(modeCriteria[mode], func(c criterion) bool { return c.local.function() == function })
}

// Includes reports whether the plan has a benchmark that belongs to one mode.
func (p *ProcessPlan) Includes(function string) bool {
	return modeRuns(p.Mode, function) && (len(p.Only) == 0 || slices.Contains(p.Only, function))
}

// HasVertical reports whether the SQL load also runs with fewer resources. No baseline judges that, so the quick mode needs --only for it.
func (p *ProcessPlan) HasVertical() bool { return p.Mode != benchmode.Quick || len(p.Only) > 0 }

// HasSQLLoad reports whether the plan needs the cluster and the clients of its parameters. The storage benchmarks have their own.
func (p *ProcessPlan) HasSQLLoad() bool {
	return len(p.Only) == 0 || p.OnlySQL || p.Includes(ProcessOverload) || p.Includes(ProcessSoak)
}
