package tune

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/paired"
	"github.com/phantomdb/phantomdb/harness/internal/command/sqlload"
	"github.com/phantomdb/phantomdb/harness/internal/drive/pgbench"
	"github.com/phantomdb/phantomdb/harness/internal/read/statementtimes"
)

// A change adds or drops indexes, renews statistics, or changes a shard key or a setting.
type change struct {
	Title string `json:"title"`
	// Apply and Undo are for the user's database.
	Apply string `json:"apply"`
	Undo  string `json:"undo"`

	do, revert     string // SQL for the copy; without revert only a restore undoes it
	setting, value string
}

// statementBreak separates statements that must not share a transaction. No SQL has it.
const statementBreak = "\x00"

// A configuration is a list of changes to the user's database.
type configuration []change

func (c configuration) with(more change) configuration { return append(slices.Clip(c), more) }

func (c configuration) String() string {
	var titles []string
	for _, one := range c {
		titles = append(titles, one.Title)
	}
	return strings.Join(titles, "; ")
}

// A lab measures configurations on a copy of the database.
type lab struct {
	copy     *tunedCopy
	trials   *sqlload.Trials
	journal  *journal
	progress *cli.Progress
	// deadline is the spent time by which the current step must end.
	deadline time.Duration
	// lastPair is how long the latest pair took, with its index builds and restarts.
	lastPair time.Duration

	applied      configuration // the changes that the copy's database has now
	isUsed       bool          // a run may have changed the data
	logPart      logPart
	statements   []statementtimes.Statement // the profile
	needsNewData bool                       // a comparison has begun
}

// A logPart is the start of a log that each run replays, and the time for it.
type logPart struct {
	Statements int
	Length     time.Duration
}

// apply brings the copy into a configuration. It first restores the data if they are used, and the run needs or begins with new ones, or
// if a change cannot be reverted.
func (l *lab) apply(ctx context.Context, wanted configuration) error {
	isStuck := slices.ContainsFunc(l.applied, func(c change) bool { return c.revert == "" && !slices.Contains(wanted, c) })
	if isStuck || l.isUsed && (l.needsNewData || l.trials.NeedsSameData()) {
		if err := l.copy.Restore(ctx); err != nil {
			return fmt.Errorf("restoring the copy: %w", err)
		}
		l.applied, l.isUsed = nil, false
	}
	l.needsNewData = false
	for _, c := range slices.Backward(slices.Clone(l.applied)) {
		if !slices.Contains(wanted, c) {
			if err := l.copy.alter(ctx, strings.Split(c.revert, statementBreak)...); err != nil {
				return err
			}
			l.applied = slices.DeleteFunc(l.applied, func(other change) bool { return other == c })
		}
	}
	for _, c := range wanted {
		if c.setting == "" && !slices.Contains(l.applied, c) {
			if err := l.copy.alter(ctx, strings.Split(c.do, statementBreak)...); err != nil {
				l.isUsed, l.needsNewData = true, true // it may be half done
				return err
			}
			l.applied = append(l.applied, c)
		}
	}
	return l.copy.set(ctx, wanted.settings())
}

// run measures the workload in a configuration. Each run has its own random numbers, or it would find its rows cached by the last.
func (l *lab) run(ctx context.Context, c configuration, clients int, seed uint64) (sqlload.Trial, error) {
	if err := l.apply(ctx, c); err != nil {
		return sqlload.Trial{}, err
	}
	if l.trials.IsLog() {
		l.isUsed = l.trials.NeedsSameData()
		return l.trials.RunLog(ctx, l.copy.config(), l.logPart.Statements, l.logPart.Length)
	}
	l.isUsed = l.statements == nil || slices.ContainsFunc(l.statements, mayWrite)
	return l.trials.RunScripts(ctx, l.copy.config(), clients, seed)
}

func mayWrite(s statementtimes.Statement) bool {
	return s.Example.SQL != "" && pgbench.MayWrite(s.Example.SQL)
}

func (l *lab) sampleOf(t sqlload.Trial) sample {
	s := sample{Rate: t.Rate, P99: t.P99, Done: t.Done, Failed: t.Failed, Statements: map[int]statementSum{}}
	for _, st := range t.Statements {
		if i := slices.IndexFunc(l.statements, func(known statementtimes.Statement) bool { return known.Key == st.Key }); i >= 0 {
			s.Statements[i] = statementSum{st.Count, st.Total}
		}
	}
	return s
}

// checkBudget returns errBudget unless there is time for another pair.
func (l *lab) checkBudget() error {
	if l.journal.spent()+max(l.lastPair, 2*l.trials.RunLength()) > l.deadline {
		return errBudget
	}
	return nil
}

// pair measures two configurations, or takes the result from the journal.
func (l *lab) pair(ctx context.Context, step string, number int, before, after configuration) (pair, error) {
	return remember(l.journal, fmt.Sprintf("%s %d: %v | %v", step, number, before, after), func() (p pair, err error) {
		if err := l.checkBudget(); err != nil {
			return p, err
		}
		l.progress.SetText(fmt.Sprintf("%s, pair %d,", step, number+1))
		begin := time.Now()
		l.copy.prepareComparison(before, after)
		for side := range paired.Order(number, 2) {
			c, to := before, &p.Before
			if side == 1 {
				c, to = after, &p.After
			}
			t, err := l.run(ctx, c, l.trials.Clients(), uint64(2*len(l.journal.Results)+side))
			if err != nil {
				return p, err
			}
			*to = l.sampleOf(t)
		}
		l.lastPair = time.Since(begin)
		return p, nil
	})
}

// pairs returns a source of pairs, the first of which has the data of the user's database.
func (l *lab) pairs(ctx context.Context, step string, before, after configuration) *paired.Sequence[pair] {
	l.needsNewData = true
	return &paired.Sequence[pair]{Measure: func(number int) (pair, error) { return l.pair(ctx, step, number, before, after) }}
}

// judge screens a change on top of others, and confirms it if it is promising.
func (l *lab) judge(ctx context.Context, base configuration, c change) (finding, error) {
	f := finding{change: c, Verdict: rejected, Reason: "no gain"}
	screening := l.pairs(ctx, "screening "+c.Title, base, base.with(c))
	isPromising, err := screen(screening)
	pairs := screening.Pairs
	if isPromising {
		fresh := l.pairs(ctx, "confirming "+c.Title, base, base.with(c))
		if f.Reason, err = confirm(fresh); err == nil {
			pairs = fresh.Pairs
		}
	}
	switch {
	case errors.Is(err, errBudget) && isPromising:
		f.Verdict, f.Reason = unmeasured, "promising, but the budget ended before it was confirmed"
	case errors.Is(err, errBudget):
		return finding{change: c, Verdict: unmeasured, Reason: errBudget.Error()}, nil
	case err != nil:
		return f, err
	case f.Reason == "":
		f.Verdict = confirmed
	}
	f.Measurement = l.summarize(pairs)
	return f, nil
}
