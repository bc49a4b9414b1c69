package gorunner

import (
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/judge/benchio"
)

// A Progress counts how many of the listed cases have been measured.
type Progress struct {
	*cli.Progress

	mu             sync.Mutex
	cases          []Case
	samplesPerCase int           // samples of each case
	estimate       time.Duration // estimated time of all samples
	current        int           // index of the running case
	doneOfCurrent  int           // finished samples of that case
	done           int           // finished samples of all cases
	doneEstimate   time.Duration // estimated time of the finished samples
	began          time.Time     // start of the first case
}

// Begin sets the cases to measure and the number of samples for each, and starts to show the progress line.
func (p *Progress) Begin(cases []Case, times int) {
	p.mu.Lock()
	p.cases, p.samplesPerCase, p.estimate, p.began = cases, times, EstimateTotal(cases, times), time.Now()
	p.mu.Unlock()
	p.Follow(p.line)
}

// countSample advances the progress by one result line. Additional lines of a mix do not count.
func (p *Progress) countSample(pkg, name string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	i := p.find(pkg, name)
	if i < 0 && p.isMixBreakdown(pkg, name) {
		return
	}
	p.done++
	if i < 0 {
		return
	}
	if p.doneOfCurrent++; i != p.current {
		p.current, p.doneOfCurrent = i, 1
	}
	p.doneEstimate = EstimateTotal(p.cases[:i], p.samplesPerCase) + EstimateTotal(p.cases[i:i+1], p.doneOfCurrent)
	if p.doneOfCurrent >= p.samplesPerCase && p.current+1 < len(p.cases) {
		p.current, p.doneOfCurrent = p.current+1, 0
	}
}

// find returns the index of a case, or -1. It starts at the current case and wraps around, because a name repeats if
// its case is measured with several numbers of processors.
func (p *Progress) find(pkg, name string) int {
	for k := range p.cases {
		i := (p.current + k) % len(p.cases)
		if b := p.cases[i]; (b.Pkg == pkg || b.Pkg == "") && SameCase(name, b.Name) {
			return i
		}
	}
	return -1
}

// isMixBreakdown reports whether name is that of a case followed by "/kind=". Such a line reports one kind of
// operation of a mixed workload, and belongs to the same sample as the line of its case.
func (p *Progress) isMixBreakdown(pkg, name string) bool {
	i := strings.LastIndex(name, "/kind=")
	return i > 0 && p.find(pkg, name[:i]) >= 0
}

// SameCase reports whether a printed name, which can end in the number of processors, is that of a case.
func SameCase(line, name string) bool {
	rest, ok := strings.CutPrefix(line, name)
	return ok && (rest == "" || rest[0] == '-' && strings.Trim(rest[1:], "0123456789") == "")
}

// Counts returns the number of finished samples, and of all.
func (p *Progress) Counts() (rows, all int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.done, max(len(p.cases)*p.samplesPerCase, p.done)
}

// line describes the progress: samples, elapsed and remaining time, and the current case.
func (p *Progress) line() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	all := max(len(p.cases)*p.samplesPerCase, p.done)
	elapsed := time.Since(p.began)
	// Correct the estimate by the ratio of the elapsed time to the estimated time of the finished samples.
	left := p.estimate - p.doneEstimate
	if p.doneEstimate > 0 {
		left = time.Duration(float64(left) * float64(elapsed) / float64(p.doneEstimate))
	}
	now := ""
	if p.current < len(p.cases) && p.done < all {
		now = "  " + shortCase(p.cases[p.current])
	}
	return fmt.Sprintf("[%d/%d] %s, about %s to go%s", min(p.done+1, all), all, cli.Clock(elapsed), cli.Clock(left), now)
}

// shortCase returns a case's short package name, and its name without the prefix Benchmark.
func shortCase(b Case) string {
	return benchio.ShortPackage(b.Pkg) + " " + strings.TrimPrefix(b.Name, "Benchmark")
}
