package bisect

import (
	"context"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/judge/bisectsearch"
	"github.com/phantomdb/phantomdb/harness/internal/judge/regression"
	"github.com/phantomdb/phantomdb/harness/internal/judge/threshold"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
	"github.com/phantomdb/phantomdb/harness/internal/study/experiment"
)

// bisectSchema is the version of bisect.json.
const bisectSchema = 1

// A bisectRecord is the result of a bisection, and the content of bisect.json.
type bisectRecord struct {
	Schema int `json:"schema"`
	// Status is the exit status of the command, and Sentence explains it. Stopped says why the search ended early.
	Status     int                 `json:"status"`
	Sentence   string              `json:"sentence"`
	Stopped    string              `json:"stopped,omitempty"`
	Good       string              `json:"good"`
	Bad        string              `json:"bad"`
	Commits    int                 `json:"commits"`
	Machine    string              `json:"machine,omitempty"`
	Elapsed    float64             `json:"elapsed_s"`
	Quantities []*bisectedQuantity `json:"quantities"`
	// Uncompared are the benchmarks of GOOD that could not be compared with BAD, each with the reason.
	Uncompared []string `json:"uncompared,omitempty"`
	Remarks    []string `json:"remarks,omitempty"`
	Command    string   `json:"command"`

	screened bool // the ends are built, and their pairs so far are judged
	compared int  // the number of quantities in these pairs
}

func (r *bisectRecord) writeJSON(w io.Writer) error { return cli.WriteJSON(w, r) }

// A bisectedQuantity is a unit of a benchmark that may have regressed, with what the search has found.
type bisectedQuantity struct {
	Package   string `json:"package"`
	Benchmark string `json:"benchmark"`
	Unit      string `json:"unit"`
	// Verdict and Whole compare the ends. Note says why that was not possible.
	Verdict verdict.Change `json:"verdict"`
	Whole   *bisectChange  `json:"whole,omitempty"`
	Note    string         `json:"note,omitempty"`
	// Steps are the confirmed changes, the worst first. Unexplained is the share of the whole that they do not add up to.
	Steps       []*bisectStep    `json:"steps,omitempty"`
	Unexplained regression.Share `json:"unexplained"`
	Left        []*bisectRange   `json:"left,omitempty"`
	Skipped     []skippedCommit  `json:"skipped,omitempty"`
	// Complete says that neither more time nor a higher limit of culprits would find more.
	Complete bool `json:"complete"`

	searched  bool
	options   bisectsearch.Options
	certainty float64 // by how much the first pairs show it to exceed its threshold
}

func (q *bisectedQuantity) gateCase() experiment.Case {
	return experiment.Case{Pkg: q.Package, Name: q.Benchmark}
}

// A bisectChange is the difference between two commits: see bisectsearch.Change.
type bisectChange struct {
	From   string           `json:"from"`
	To     string           `json:"to"`
	Base   float64          `json:"base"`
	Head   float64          `json:"head"`
	Effect regression.Share `json:"effect"`
	Low    regression.Share `json:"low"`
	High   regression.Share `json:"high"`
	Pairs  int              `json:"pairs"`
	Worse  bool             `json:"worse"`
	Share  regression.Share `json:"share"`
}

// A bisectStep is a confirmed change.
type bisectStep struct {
	bisectChange
	// Commits has the commit that made the change, or those that could not be told apart.
	Commits  []commitInfo `json:"commits"`
	MergedBy []string     `json:"merged_by,omitempty"`
	// Accepted is the reason of a Benchmark-Accept line of the commit.
	Accepted string `json:"accepted,omitempty"`
	stepCause
}

// A bisectRange is a range that differs, or may differ, and was not narrowed to a step.
type bisectRange struct {
	bisectChange
	Commits int    `json:"commits"`
	Why     string `json:"why"`
}

// A skippedCommit is a commit that could not be measured.
type skippedCommit struct {
	Hash string `json:"hash"`
	Why  string `json:"why"`
}

func changeOf(c bisectsearch.Change) bisectChange {
	from, to := c.Ends()
	return bisectChange{from, to, c.Base, c.Head, c.Effect, c.Low, c.High, c.Pairs, c.Worse, regression.Share(c.Share)}
}

// describe fills the lab's quantity with the result of its search, also after an interrupt.
func (l *bisectLab) describe(r *bisectsearch.Result) error {
	q := l.quantity
	q.Verdict, q.Unexplained, q.Complete = r.Verdict, regression.Share(r.Unexplained), r.Complete || q.Note != ""
	q.Steps, q.Left = nil, nil // of a search that was postponed
	if whole := changeOf(r.Whole); whole.Pairs > 0 {
		q.Whole = &whole
	}
	for _, c := range r.Steps {
		step, err := l.describeStep(c)
		if err != nil {
			return err
		}
		q.Steps = append(q.Steps, step)
	}
	for _, c := range r.Left {
		from, to := c.Ends()
		commits, err := l.countCommits(context.WithoutCancel(l.ctx), from, to)
		if err != nil {
			return err
		}
		q.Left = append(q.Left, &bisectRange{changeOf(c), commits, c.Why})
	}
	return nil
}

// describeStep adds the commits, the cause and the acceptance to a step.
func (l *bisectLab) describeStep(c bisectsearch.Change) (*bisectStep, error) {
	from, to := c.Ends()
	step := &bisectStep{bisectChange: changeOf(c), MergedBy: c.Merges, stepCause: l.causes[[2]string{from, to}]}
	q := l.ends.QuantityOf(&regression.Row{Package: l.quantity.Package, Benchmark: l.quantity.Benchmark, Unit: l.quantity.Unit})
	for i := 1; i < len(c.Path); i++ {
		commit, err := l.commitBetween(context.WithoutCancel(l.ctx), c.Path[i-1], c.Path[i])
		if err != nil {
			return nil, err
		}
		step.Commits = append(step.Commits, commit)
		for _, text := range commit.accepts {
			a := threshold.ParseAcceptance(text, l.ends.ModuleName(), []threshold.Quantity{q})
			if c.Worse && !commit.Lacking && a.Reason != "" && a.Matches(q) {
				step.Accepted = a.Reason
			}
		}
	}
	return step, nil
}

// isUnexplained reports whether a quantity has regressed by more than its accepted steps explain.
func (q *bisectedQuantity) isUnexplained() bool {
	if q.Verdict != verdict.Regress {
		return false
	}
	rest := math.Abs(float64(q.Whole.Effect)) * float64(q.Unexplained)
	return !q.Complete || !slices.ContainsFunc(q.Steps, func(s *bisectStep) bool { return s.Worse }) || rest > max(q.options.Threshold, 1e-6)
}

// conclude returns the exit status of a record, with an explanation.
func (r *bisectRecord) conclude() (status int, sentence string) {
	commits, ranges, accepted := map[string]bool{}, map[string]bool{}, map[string]bool{}
	unjudged, regressed := len(r.Uncompared) > 0, false
	for _, q := range r.Quantities {
		regressed = regressed || q.isUnexplained()
		unjudged = unjudged || q.Verdict == verdict.Inconclusive
		for _, s := range q.Steps {
			switch {
			case !s.Worse:
			case s.Accepted != "":
				accepted[s.To] = true
			case len(s.Commits) > 1:
				ranges[s.To] = true
			default:
				commits[s.Commits[0].Hash] = true
			}
		}
	}
	var named []string
	if len(commits) > 0 {
		named = append(named, textfmt.Plural(len(commits), "commit"))
	}
	if len(ranges) > 0 {
		named = append(named, textfmt.Plural(len(ranges), "range")+" of commits")
	}
	switch {
	case len(named) > 0 && unjudged:
		return cli.StatusMiss, strings.Join(named, " and ") + " made benchmarks worse, and not everything could be judged"
	case len(named) > 0:
		return cli.StatusMiss, strings.Join(named, " and ") + " made benchmarks worse"
	case !r.screened:
		return cli.StatusMissing, "the ends are not compared yet"
	case regressed:
		return cli.StatusMissing, "benchmarks regressed, and no commit could be named for that"
	case unjudged && len(accepted) > 0:
		return cli.StatusMissing, "no regression seen but what is accepted, and not everything could be judged"
	case unjudged:
		return cli.StatusMissing, "no regression seen, and not everything could be judged"
	case len(accepted) > 0:
		return cli.StatusOK, fmt.Sprintf("nothing regressed but what is accepted in %s", textfmt.Plural(len(accepted), "commit"))
	case r.compared == 0:
		return cli.StatusMissing, "nothing could be compared"
	}
	return cli.StatusOK, "nothing regressed"
}
