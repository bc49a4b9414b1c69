package sqlgate

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/paired"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/drive/pgbench"
	"github.com/phantomdb/phantomdb/harness/internal/drive/trace"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
	"github.com/phantomdb/phantomdb/harness/internal/read/statementtimes"
	"github.com/phantomdb/phantomdb/harness/internal/study/statmix"
)

// A row compares a statement, a script as a whole, or the throughput of all clients.
type row struct {
	judgement
	Before cost `json:"before"`
	After  cost `json:"after"`
	// Change is that of the time. It is nil with too few pairs.
	Change *paired.Change `json:"change,omitempty"`
	// Plan has the lines of both plans, after "- ", "+ " or two blanks. It is empty if they are the same.
	Plan []string `json:"plan,omitempty"`
	Fix  string   `json:"fix,omitempty"`
	// Doubt says why it is not covered.
	Doubt string `json:"doubt,omitempty"`
	// HasOtherColumns says that its result has more columns, or other types.
	HasOtherColumns bool `json:"other_columns,omitempty"`
	hasFewerRows    bool // for the same values
}

const (
	// The first verdict has firstLook pairs. An interval needs minPairs in which the statement has run.
	firstLook, minPairs = 8, 4
	confidence          = 0.99
	// countFactor makes a count a regression, if it also rises by its least amount. One more index or foreign key adds fewer buffers.
	countFactor = 2
	// minWeight of its transaction's time must a statement add for its own time to count.
	minWeight = 0.1
	// A statement fails now if it does so minFailures times, and failureSlack more often than before.
	minFailures, failureSlack = 3, 0.02
)

// counts are the figures of a cost that decide by themselves.
var counts = []struct {
	name  string
	of    func(cost) float64
	least float64
}{
	{"rows read", func(c cost) float64 { return c.Read }, 100},
	{"buffers", func(c cost) float64 { return c.Buffers }, 30},
	{"rows written", func(c cost) float64 { return c.Written }, 0.9},
	{"round trips", func(c cost) float64 { return c.RoundTrips }, 3},
}

// worseCounts describes the counts that are higher in b than in a by a factor.
func worseCounts(a, b cost, factor float64) (list []string) {
	for _, c := range counts {
		if from, to := c.of(a), c.of(b); to >= factor*from && to-from >= c.least {
			list = append(list, fmt.Sprintf("%s %s → %s", c.name, formatCount(from), formatCount(to)))
		}
	}
	return list
}

func formatCount(v float64) string {
	if v < 9.95 {
		return strings.TrimSuffix(fmt.Sprintf("%.1f", v), ".0")
	}
	return textfmt.Thousands(math.Round(v))
}

// judgeCosts sets the verdict of a row from its counts, or else from its times. A slowdown of less than leastTime does not count.
func (r *row) judgeCosts(threshold float64, leastTime time.Duration) {
	var ratios []float64
	for i := range min(len(r.Before.times), len(r.After.times)) {
		if a, b := r.Before.times[i], r.After.times[i]; a > 0 && b > 0 {
			ratios = append(ratios, paired.LogRatio(a, b, 1))
		}
	}
	if len(ratios) >= minPairs {
		r.Change = new(paired.Mean(ratios, confidence))
	}
	c, worse := r.Change, worseCounts(r.Before, r.After, countFactor)
	matters := c != nil && time.Duration(c.Mean*float64(r.Before.Time)) >= leastTime
	switch {
	case len(worse) > 0 && (c == nil || c.High >= 0): // unless it is certainly faster, as a scan can be
		r.Verdict = verdict.Regress
		if c != nil && c.Low > 0 {
			worse = append(worse, "time "+paired.FormatChange(c.Mean))
		}
		r.add("%s", strings.Join(worse, ", "))
	case matters && c.Low > threshold:
		r.Verdict, r.IsByTime = verdict.Regress, true
		r.add("it is slower: %v", *c)
	case matters && c.Mean > threshold && c.Low > -threshold:
		r.Verdict, r.IsByTime, r.IsSuspect = verdict.Inconclusive, true, true
		r.add("it may be slower: %v", *c)
	case (c != nil && (1+c.High)*(1+threshold) < 1) || len(worseCounts(r.After, r.Before, countFactor)) > 0:
		r.Verdict = verdict.Improve
	case c == nil || c.High > threshold:
		r.IsByCounts = true
	}
}

// judgeRows compares the sides: the statements of each script, that script, and at last the throughput.
func (g *gate) judgeRows() (rows []*row) {
	for _, m := range match(g.before.scripts, g.after.scripts, func(s trace.Script) string { return s.Name }) {
		own := g.judgeStatements(m[0], m[1])
		rows = append(rows, own...)
		if m[0] == nil || m[1] == nil || (g.hasSameScripts() && (len(m[1].Statements) < 2 || g.mix != nil)) || slices.ContainsFunc(own, explainsFailures) {
			continue
		}
		r := &row{judgement: judgement{Place: m[1].Name, Text: "(the whole script)", Verdict: verdict.Equivalent}, Before: g.before.costOfScript(m[0]), After: g.after.costOfScript(m[1])}
		if r.judgeCosts(g.threshold, 0); len(m[0].Runs) > 0 && len(m[1].Runs) == 0 {
			r.Verdict, r.Reasons = verdict.Regress, nil
			r.add("it fails now: %s", m[1].Error)
		}
		rows = append(rows, r)
	}
	rows = g.judgePrepared(append(rows, g.judgeUntraced()...))
	judgeWAL(rows)
	if !g.isTimed() {
		return rows
	}
	all := g.judgeThroughput(slices.ContainsFunc(rows, explainsFailures))
	if slices.ContainsFunc(rows, (*row).isCertain) { // further pairs would change nothing
		for _, r := range append(rows, all) {
			r.IsSuspect = r.IsSuspect && !r.IsByTime
			if r != all && r.IsByTime && len(r.Plan) == 0 { // between much slower statements it finds cold caches
				r.Verdict, r.Reasons = verdict.Inconclusive, nil
			}
		}
	}
	return append(rows, all)
}

// throughput is the place of the row for all clients.
const throughput = "throughput"

// judgeThroughput compares the runs with all clients. Unless a statement has regressed, it also compares their failures.
func (g *gate) judgeThroughput(isExplained bool) *row {
	r := &row{judgement: judgement{Place: throughput, Verdict: verdict.Equivalent}, Before: costOfRuns(g.before.together), After: costOfRuns(g.after.together)}
	r.Text = fmt.Sprintf("(time per transaction with %s)", textfmt.Plural(g.Trials.Clients(), "client"))
	before, _ := g.before.failureShare()
	switch after, text := g.after.failureShare(); {
	case !isExplained && after > min(1.5*before+failureSlack, 0.99):
		r.Verdict = verdict.Regress
		r.add("%.0f %% of the transactions fail now: %s", 100*after, text)
	case len(r.Before.times) < minPairs:
		r.Verdict, r.IsSuspect, r.IsByTime = verdict.Inconclusive, true, true
		r.add("times need %d pairs: raise --budget", minPairs)
	default:
		if r.judgeCosts(g.threshold, 0); r.IsByCounts { // it has none
			r.Verdict, r.IsByCounts = verdict.Inconclusive, false
		}
	}
	return r
}

// judgeUntraced returns the statements that fail now and that no trace has reached, such as those of a rare branch.
func (g *gate) judgeUntraced() (rows []*row) {
	for _, key := range g.after.untraced() {
		old := key
		for _, t := range g.before.together {
			for _, s := range t.Statements {
				if !g.hasSameScripts() && statementtimes.Normalize(s.Text) == statementtimes.Normalize(key.Text) {
					old = s.Key
				}
			}
		}
		r := &row{judgement: judgementOf(key)}
		if g.judgeFailures(r, &trace.Statement{Key: old}, &trace.Statement{Key: key}); isRegression(r) {
			rows = append(rows, r)
		}
	}
	return rows
}

func isRegression(r *row) bool { return r.Verdict == verdict.Regress && !r.isMild }

func explainsFailures(r *row) bool { return isRegression(r) || r.Verdict == notJudged }

// match pairs the elements of two lists by a key, and the others in their order if they are equally many. One without a partner has nil.
func match[T any](before, after []T, key func(T) string) (pairs [][2]*T) {
	isTaken := make([]bool, len(before))
	var open []int
	for i := range after {
		pair := [2]*T{nil, &after[i]}
		for j := range before {
			if pair[0] == nil && !isTaken[j] && key(before[j]) == key(after[i]) {
				pair[0], isTaken[j] = &before[j], true
			}
		}
		if pairs = append(pairs, pair); pair[0] == nil {
			open = append(open, i)
		}
	}
	for j := range before {
		switch {
		case isTaken[j]:
		case len(before) == len(after):
			pairs[open[0]][0], open = &before[j], open[1:]
		default:
			pairs = append(pairs, [2]*T{&before[j], nil})
		}
	}
	return pairs
}

// judgeStatements compares the statements of two versions of a script, of which one may be nil.
func (g *gate) judgeStatements(before, after *trace.Script) (rows []*row) {
	before, after = cmp.Or(before, &trace.Script{}), cmp.Or(after, &trace.Script{})
	areSame, scriptTime := g.hasSameScripts(), g.before.costOfScript(before).Time
	key := func(s trace.Statement) string { return statementtimes.Normalize(s.Text) }
	if areSame {
		key = func(s trace.Statement) string { return fmt.Sprint(s.Line, s.Text) }
	}
	for _, m := range match(before.Statements, after.Statements, key) {
		old, now := m[0], m[1]
		if now == nil && (areSame || len(after.Runs) == 0 && after.Began > 0) { // the script has failed before it, or taken another branch
			continue
		}
		r := &row{judgement: judgementOf(cmp.Or(now, old).Key)}
		if g.mix != nil && r.File == statmix.File { // its lines depend on the samples
			r.Place = cmp.Or(after.Name, before.Name)
		}
		switch rows = append(rows, r); {
		case now == nil:
			r.Verdict, r.Before = verdict.Gone, g.before.costOf(old, len(old.Executions), 1)
			continue
		case old == nil:
			r.Verdict, r.After, old = verdict.New, g.after.costOf(now, len(now.Executions), 1), &trace.Statement{}
		default:
			// The same executions have the same values. In another version of a script a statement counts as often as it runs.
			n, times := min(len(old.Executions), len(now.Executions)), 1.0
			if !areSame {
				times = after.CallsPerRun(now) / before.CallsPerRun(old)
			}
			if times >= countFactor || times <= 1.0/countFactor {
				r.add("it runs %s times as often", textfmt.Digits(times, 2))
			} else { // its branches are random
				times = 1
			}
			r.Before, r.After = g.before.costOf(old, cmp.Or(n, len(old.Executions)), 1), g.after.costOf(now, n, times)
			r.judgeCosts(g.threshold, time.Duration(minWeight*float64(scriptTime)/before.CallsPerRun(old)))
			g.excuseBackfill(r, old, now)
			g.judgeRowCounts(r, after, old, now)
		}
		g.judgeFailures(r, old, now)
		if g.mix != nil && areSame && isHelper(before, old) { // only its failure matters, after which the recorded one does not run
			hasFailed := now.Failed > old.Failed
			*r = row{judgement: judgement{Place: r.Place, Text: r.Text}}
			r.leaveOpen("this statement prepares its rows, and fails now: " + now.Error)
			rows = slices.DeleteFunc(rows, func(x *row) bool { return x == r && !hasFailed })
			continue
		}
		g.explain(r, old, now)
	}
	return slices.DeleteFunc(rows, isPlainCommit)
}

// isPlainCommit reports whether a row is a COMMIT without deferred work or failures. Its time is that of the disk, and counts in its script.
func isPlainCommit(r *row) bool {
	parts := pgbench.Split(r.Text)
	return len(parts) == 1 && (parts[0].ControlsTransaction() || strings.HasPrefix(r.Text, "set constraints")) && r.Before.Work == r.After.Work && r.After.Work == trace.Work{} && (r.IsByTime || !isRegression(r))
}

// reachesOut matches the errors of a statement whose connection from the copy is cut.
var reachesOut = regexp.MustCompile(`SQLSTATE 0800[16]|has no handler|user mapping not found`)

// judgeFailures replaces the verdict of a statement that fails now, or that has never succeeded on either side.
func (g *gate) judgeFailures(r *row, old, now *trace.Statement) {
	runsBefore, failedBefore, _ := g.before.failures(old)
	runs, failed, text := g.after.failures(now)
	share, shareBefore := float64(failed)/float64(max(runs, 1)), float64(failedBefore)/float64(max(runsBefore, 1))
	switch {
	case failed == runs && failedBefore == runsBefore && runsBefore > 0:
		r.Verdict, r.Reasons = verdict.Invalid, nil
		r.add("it fails on both sides: %s", text)
	case failed > 0 && g.source != nil && reachesOut.MatchString(text):
		r.Reasons = nil
		r.leaveOpen("it needs another server, which a copy cannot reach")
	case failed >= min(minFailures, runs) && share > min(1.5*shareBefore+failureSlack, 0.99):
		r.Reasons = nil
		if failed == runs {
			r.After, r.Change = cost{}, nil
			r.regress("it fails now: %s", text)
		} else {
			r.regress("%.0f %% of its executions fail now: %s", 100*share, text)
		}
	}
}
