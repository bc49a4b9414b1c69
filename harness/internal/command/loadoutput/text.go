package loadoutput

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/pace"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/drive/loadtest"
	"github.com/phantomdb/phantomdb/harness/internal/drive/serverusage"
	"github.com/phantomdb/phantomdb/harness/internal/judge/verdict"
	"github.com/phantomdb/phantomdb/harness/internal/study/loadresult"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// paints are the colours of the states.
var paints = map[verdict.Limit]cli.Paint{verdict.Pass: cli.Green, verdict.Miss: cli.Red, verdict.Undecided: cli.Yellow}

// writeText prints the results for people: the verdict, the table, and then paragraphs with details.
func writeText(r *loadresult.Result, c *cli.Console, showsStatements bool) {
	v, contents := r.Verdict(), r.Load.Contents
	if r.Load.Shape != loadresult.ReplayedLog {
		contents = textfmt.Plural(r.Load.Clients, "client") + ", " + contents
	}
	fmt.Fprintln(c.Out, c.Paint(paints[v.State], v.Headline))
	if cause := causeOfMiss(r, v); cause != "" {
		fmt.Fprintln(c.Out, cause)
	}
	fmt.Fprintf(c.Out, "\n%v, %s\n", r.Server, contents)
	if r.Load.Setup != "" {
		fmt.Fprintln(c.Out, r.Load.Setup)
	}
	if len(r.Measurements) > 0 {
		fmt.Fprintln(c.Out)
		loadTable(r).Write(c, c.Out)
	}
	if v.State != verdict.Pass { // else the headline has it
		paragraphs(c, r.TerminalRate().String())
	}
	writeGaps(r, c)
	writeFailures(r, c)
	writeNodeCPU(r, c)
	writeSpikes(r, c)
	for _, line := range r.Caveats {
		fmt.Fprintln(c.Out, line)
	}
	writeFaults(r, c)
	writeGrowth(r, c)
	writeChecks(r, c)
	writeProfile(r, c, showsStatements)
}

// causeOfMiss names the bottleneck of a run that has missed its load or a level, or returns "". No bottleneck explains a wrong result.
func causeOfMiss(r *loadresult.Result, v loadresult.Summary) string {
	if v.Status != cli.StatusMiss || len(r.CorrectnessErrors()) > 0 || len(r.Advice) == 0 {
		return ""
	}
	return "bottleneck: " + r.Advice[0].Summary
}

// paragraphs prints each text that is not empty after a blank line.
func paragraphs(c *cli.Console, texts ...string) {
	for _, text := range texts {
		if text != "" {
			fmt.Fprintf(c.Out, "\n%s\n", text)
		}
	}
}

// writeGaps prints what was not measured, or not exactly.
func writeGaps(r *loadresult.Result, c *cli.Console) {
	if r.Stopped == nil && slices.ContainsFunc(r.Measurements, func(run loadresult.Measurement) bool { return run.Result.Invalid != "" }) {
		paragraphs(c, LateGeneratorRemedy)
	}
	if paragraphs(c, lagNote(r), r.CurveGap()); r.Stopped != nil {
		paragraphs(c, c.Paint(cli.Red, "incomplete:")+" "+r.Stopped.Text)
	}
	if len(r.Skipped) > 0 {
		paragraphs(c, "not begun: "+strings.Join(r.Skipped, ", "))
	}
}

// writeFailures prints the dropped transactions, and the errors with examples.
func writeFailures(r *loadresult.Result, c *cli.Console) {
	for _, run := range r.Measurements {
		if n := run.Result.Dropped; n > 0 {
			paragraphs(c, r.RowName(run)+": "+DroppedText(n))
		}
	}
	for _, run := range r.Measurements {
		if len(run.Result.Errors) > 0 {
			paragraphs(c, r.RowName(run)+": failed: "+run.Result.Errors.String())
		}
	}
	for _, line := range loadresult.ExampleLines(r.AllErrors()) {
		fmt.Fprintf(c.Out, "  %s\n", line)
	}
}

// writeNodeCPU prints the CPU time of the nodes for each measurement at which it is known.
func writeNodeCPU(r *loadresult.Result, c *cli.Console) {
	for _, run := range r.Measurements {
		if all, busiest, ok := run.CPU.PerTransaction(run.Result); ok && run.CPU.Nodes > 1 && all > 0 {
			fmt.Fprintf(c.Out, "\n%s: CPU time per transaction is %s on %d nodes, and %s on the busiest (%.0f %%; an even share is %.0f %%)\n",
				r.RowName(run), measure.Human(all, "-ns"), run.CPU.Nodes, measure.Human(busiest, "-ns"), 100*busiest/all, 100/float64(run.CPU.Nodes))
		}
	}
}

// writeSpikes prints the queue length and the recovery time of each spike.
func writeSpikes(r *loadresult.Result, c *cli.Console) {
	for _, run := range r.Measurements {
		e := run.Spike()
		if e == nil {
			continue
		}
		fmt.Fprintf(c.Out, "\n%s: the queue peaked at %d transactions. ", r.RowName(run), e.MaxQueued)
		switch {
		case e.TooShort:
			fmt.Fprintln(c.Out, "The run was", e.Diagnosis)
		case e.Diagnosis != "":
			fmt.Fprintln(c.Out, c.Paint(cli.Red, "It did not recover:"), e.Diagnosis)
		default:
			fmt.Fprintf(c.Out, "%v after the spike they were as fast as before: a median of %s\n", e.Recovery.Round(time.Second), loadtest.FormatDuration(e.Baseline))
		}
	}
}

const simulatedSyncsNote = "The nodes are started for faults and only simulate syncs: commits do not wait for the disk, and written bytes are not known."

// writeFaults prints the faults that were not injected, and a table of the others.
func writeFaults(r *loadresult.Result, c *cli.Console) {
	paragraphs(c, r.SkippedFaultsText())
	if t := r.Faults.Effects.Table(); t != nil {
		paragraphs(c, r.Faults.Effects.Caption()+"\n")
		if t.Write(c, c.Out); r.Load.SimulatesSyncs {
			paragraphs(c, simulatedSyncsNote)
		}
	}
}

// writeGrowth prints the sizes of the servers, and their leaks.
func writeGrowth(r *loadresult.Result, c *cli.Console) {
	for _, g := range r.Growth {
		paragraphs(c, g.Server+": "+g.Summary)
		for _, f := range g.Findings {
			paint := cli.Red
			if f.Reason == serverusage.CacheReason {
				paint = cli.Plain
			}
			fmt.Fprintf(c.Out, "%s %s\n", c.Paint(paint, f.Reason+":"), f.Text)
		}
	}
}

// writeChecks prints all wrong results, and the checks that held or had no answer.
func writeChecks(r *loadresult.Result, c *cli.Console) {
	for _, text := range r.CorrectnessErrors() {
		paragraphs(c, c.Paint(cli.Red, "wrong:")+" "+text)
	}
	holds := c.Paint(cli.Green, "holds:")
	if h := r.Faults.History; h.Transactions > 0 {
		fmt.Fprintf(c.Out, "\n%s %d transactions on lists, concurrent with the load, were %v, and no acknowledged write is lost\n", holds, h.Transactions, h.Level)
	}
	var held []string
	for _, check := range r.Checks {
		if check.Judgement().State == verdict.Pass {
			held = append(held, fmt.Sprintf("%s %s, compared %s", holds, check.Title(), textfmt.Plural(check.Evaluations, "time")))
		}
	}
	paragraphs(c, strings.Join(held, "\n"))
	paragraphs(c, append(r.Checks.Unevaluated(), checkLoadNote(r))...)
}

// checkLoadNote says that checks ran during the measurement, or returns "" if none did.
func checkLoadNote(r *loadresult.Result) string {
	if len(r.Checks) == 0 || r.Load.CheckEvery == 0 {
		return ""
	}
	return fmt.Sprintf("The load included the query of one check every %v. All checks also ran afterwards; with --check-every 0, only then.", r.Load.CheckEvery)
}

// LateGeneratorRemedy follows measurements that are invalid because the load generator was late.
const LateGeneratorRemedy = "If the generator is late, run it on a different machine from the server, or accept more of its delay with --lag, such as --lag 0.5."

// lagNote says how much of the latencies is the generator's own delay, if that is more than usual in a valid measurement.
func lagNote(r *loadresult.Result) string {
	most := 0.0
	for _, run := range r.Measurements {
		if x := run.Result; x.Lag != nil && x.HasFigures() {
			most = max(most, x.Lag.Mean()/x.Latency.Mean())
		}
	}
	if !(most > pace.LagShare) {
		return ""
	}
	return fmt.Sprintf("Up to %.0f %% of the mean latency is the delay of the load generator. --lag limits that share.", 100*most)
}

// DroppedText describes a number of dropped transactions.
func DroppedText(n int64) string {
	return fmt.Sprintf("dropped: %s still waiting for a client when the run ended", textfmt.Count(int(n), "transaction was", "transactions were"))
}
