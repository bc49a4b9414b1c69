package bottleneck

import (
	"fmt"
	"slices"

	"github.com/phantomdb/phantomdb/harness/internal/base/errorkinds"
	"github.com/phantomdb/phantomdb/harness/internal/explain/accounting"
	"github.com/phantomdb/phantomdb/harness/internal/explain/diagnosis"
	"github.com/phantomdb/phantomdb/harness/internal/present/finding"
	"github.com/phantomdb/phantomdb/harness/internal/read/statementtimes"
)

// firstProblem returns a finding for the slowest statement that has a problem of a kind, if that matters. It is nil if there is none.
func (e *Evidence) firstProblem(kind diagnosis.Kind, matters func(*Plan, diagnosis.Problem) bool) (*finding.Finding, diagnosis.Problem) {
	for _, plan := range e.Plans {
		for _, p := range plan.Problems {
			if p.Kind != kind || matters != nil && !matters(&plan, p) {
				continue
			}
			f := &finding.Finding{Kind: string(kind), Evidence: []string{e.describe(&plan.Statement)}, Share: e.workShareOf(&plan.Statement, kind)}
			for _, clause := range p.Evidence {
				f.Evidence = append(f.Evidence, errorkinds.Printable(clause))
			}
			if p.Table = errorkinds.Printable(p.Table); len(p.Fixes) > 0 {
				f.Next, f.Test = errorkinds.Printable(p.Fixes[0].String()), finding.Test{Tune: true, Expect: "it measures the gain on a copy"}
			}
			return f, p
		}
	}
	return nil, diagnosis.Problem{}
}

// workShareOf returns the share of all time that a better plan for a statement could save: that of its work, without its commit and locks.
func (e *Evidence) workShareOf(s *statementtimes.Statement, problem diagnosis.Kind) float64 {
	if e.Account == nil {
		return e.shareOf(s)
	}
	work := []accounting.State{accounting.Running, accounting.CPUWait, accounting.StorageRead, accounting.Admission}
	if problem == diagnosis.ShardKey {
		work = append(work, accounting.OtherNodes)
	}
	name := e.statementNames().of(s.Example.SQL)
	own := accounting.Account{Parts: slices.DeleteFunc(slices.Clone(e.Account.Parts), func(p accounting.Part) bool { return p.Statement != name })}
	if len(own.Parts) == 0 { // no sample has met it
		return e.shareOf(s)
	}
	return e.shareOf(s) * own.ShareOf(work...)
}

func isLargeScan(p diagnosis.Problem) bool {
	return p.Kind == diagnosis.Scan && p.Read >= scanRows && p.Kept <= scanKeptShare*p.Read
}

func scan(e *Evidence) *finding.Finding {
	// A sort that spills is the larger part of a query that orders a whole table.
	f, p := e.firstProblem(diagnosis.Scan, func(plan *Plan, p diagnosis.Problem) bool {
		return isLargeScan(p) && !slices.ContainsFunc(plan.Problems, func(p diagnosis.Problem) bool { return p.Kind == diagnosis.Spill })
	})
	switch {
	case f == nil:
		return nil
	case len(p.Fixes) > 0:
		f.Next = "Add an " + f.Next + "."
	case p.Question != "":
		f.Next, f.Test = errorkinds.Printable(p.Question), finding.Test{Tune: true, Expect: "with the real values it measures an index on a copy"}
	case p.Kept < 0:
		f.Next, f.Test = "Add an index for the query inside it.", finding.Test{Tune: true, Expect: "it sees that query on a copy, and measures an index for it"}
	default:
		f.Next = "No further index can serve its conditions: change the statement."
		f.Test = finding.Test{Flags: append(closedLoop(1), "-r"), Expect: "it is slow with one client too"}
	}
	if f.Summary = "A statement scans " + p.Table + " to find few rows."; p.Kept < 0 && len(p.Fixes) == 0 {
		f.Summary = "A function or trigger scans " + p.Table + "."
	}
	return f
}

// staleStatistics leaves a table to scan if that lacks an index too: new statistics would not spare the scan.
func staleStatistics(e *Evidence) *finding.Finding {
	f, p := e.firstProblem(diagnosis.Statistics, func(plan *Plan, p diagnosis.Problem) bool {
		return !slices.ContainsFunc(plan.Problems, func(other diagnosis.Problem) bool { return isLargeScan(other) && other.Table == p.Table })
	})
	if f != nil {
		f.Summary, f.Next = "The plans for "+p.Table+" suggest stale statistics or dead rows.", "Run "+f.Next+"."
	}
	return f
}

func shardKey(e *Evidence) *finding.Finding {
	f, p := e.firstProblem(diagnosis.ShardKey, nil)
	if f != nil {
		f.Summary, f.Next = "A statement asks many buckets of "+p.Table+" for few rows.", "Choose another shard key: "+f.Next+"."
	}
	return f
}

var moreMemoryTest = finding.Test{Flags: []string{"-r"}, Expect: "after a restart with more memory the statements are faster"}

func spill(e *Evidence) *finding.Finding {
	f, p := e.firstProblem(diagnosis.Spill, nil)
	if f == nil {
		return nil
	}
	f.Summary, f.Next, f.Test = "A statement runs out of memory, and writes temporary files.", "Raise --memory of the nodes.", moreMemoryTest
	if e.IsPostgreSQL { // rows take about three times as much memory as disk
		f.Next = "Raise work_mem for its sessions."
		f.Test = finding.Test{Options: fmt.Sprintf("-c work_mem=%.0fMB", 3*p.SpilledBytes/(1<<20)+4), Flags: []string{"-r"}, Expect: "the statement is faster"}
	}
	return f
}
