package validate

import (
	"slices"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/benchmode"
)

// A step is one process of a test binary, which measures one sample.
type step struct {
	task // its phase is the title of the suite

	benchmark benchmark
	args, env []string
	// profiled is set for a run that only explains a case. Profiles cost time, so its sample is not a result.
	profiled bool
}

// Guesses of a step's work on two processors.
const (
	startWork     = time.Second // to start and fill a cluster, and to check it afterwards
	operationWork = 300 * time.Microsecond
)

// These keep a standard run short. They are the defaults there for SQL without --hosts, and for a timed case without a baseline.
const shortDuration, unjudgedDuration = 18 * time.Second, 12 * time.Second

// tightFactor multiplies the samples of transactions and queries in a standard run. They are short, and close to their limits on a small
// machine. The confidence interval of six samples reaches to the worst one, so one slow second would take the verdict away.
const tightFactor = 2

// schedule returns the steps of a validation. The samples of a case are interleaved with those of the other cases and the
// profiles, so that a short disturbance of the machine cannot reach all of them. The brief cases come last.
func (v *validation) schedule() (steps []step) {
	plan := v.options.plan()
	var repeated, again, once, last []step
	for _, s := range v.options.suites() {
		for _, b := range s.cases {
			base := step{task: task{phase: s.title, work: startWork}, benchmark: b}
			switch b.role {
			case brief:
				last = append(last, base.lasting(plan.brief))
			case timed:
				if !hasBaseline(b) && v.options.mode == benchmode.Standard && v.options.duration == 0 {
					repeated = append(repeated, base.lasting(unjudgedDuration/time.Duration(plan.samples)))
					break
				}
				repeated = append(repeated, base.lasting(plan.duration/time.Duration(plan.samples)))
			case counted:
				repeated = append(repeated, v.options.countedStep(base))
				if v.options.mode == benchmode.Standard {
					again = append(again, v.options.countedStep(base))
				}
			}
			if hasBaseline(b) {
				base.profiled, base.length = true, max(plan.brief, time.Second) // a hundred samples per processor
				base.args, base.env = []string{"-test.benchtime=" + base.length.String()}, []string{"PHANTOM_PROFILE=cpu,mutex"}
				once = append(once, base)
			}
		}
	}
	gaps := max(plan.samples-1, 1) // between the rounds
	for round := range plan.samples {
		steps = append(steps, repeated...)
		if round < gaps {
			steps = append(steps, once[round*len(once)/gaps:(round+1)*len(once)/gaps]...)
		}
		steps = append(steps, slices.Repeat(again, tightFactor-1)...)
	}
	return append(steps, last...)
}

// samplesIn returns how many of some steps measure a sample of the same case.
func (s step) samplesIn(steps []step) (n int) {
	for _, other := range steps {
		if other.benchmark == s.benchmark && !other.profiled {
			n++
		}
	}
	return n
}

// lasting returns the step with a measured time.
func (s step) lasting(d time.Duration) step {
	s.length = d.Round(time.Millisecond)
	s.env = []string{"PHANTOM_DURATION=" + s.length.String()}
	return s
}

// countedStep returns the step of transactions or queries. The quick and the long-running mode run them for a time,
// unless their number is given.
func (o *options) countedStep(s step) step {
	given := o.queries
	if s.benchmark == transactions {
		given = o.transactions
	}
	switch plan := o.plan(); {
	case given > 0:
		s.work += time.Duration(given) * operationWork
	case o.mode == benchmode.Standard:
		s.work += 5_000 * operationWork
	case o.mode == benchmode.Stress:
		s.work += 50_000 * operationWork
	default:
		s = s.lasting(plan.duration / time.Duration(plan.samples))
	}
	return s
}
