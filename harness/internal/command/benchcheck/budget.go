package main

import (
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/read/results"
)

const module = "github.com/phantomdb/phantomdb"

// The budget of the quick mode, which a newcomer waits for. quickTotal is on two cores and without compiling.
const (
	quickCases  = 200
	quickLength = 250 * time.Millisecond
	quickTotal  = 5 * time.Minute
	// quickFactor is how far a case goes beyond its length: package testing
	// aims a fifth beyond it, and the warm-up takes a twentieth.
	quickFactor = 1.25
)

// A share is the time budget of the cases of a layer.
type share struct {
	layer string
	share time.Duration
}

// shares divides the time of the cases among the layers; the root measures all of
// them together. Booting counts only in the total, which is measured.
var shares = []share{
	{"consensus", time.Minute}, {"cluster", 30 * time.Second}, {"txn", time.Minute}, {"query", time.Minute},
	{"", 20 * time.Second}, {"harness", 20 * time.Second},
}

// checkTotal prints to w how long the packages of a run of the quick mode took, and returns a problem if that exceeds quickTotal. A
// run in which other programs disturbed most cases has no verdict.
func checkTotal(file string, w io.Writer) (problems []string, err error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	var total time.Duration
	cases, busy := 0, 0
	for line := range strings.Lines(string(text)) {
		switch f := strings.Fields(line); {
		case len(f) >= 3 && f[0] == "ok":
			d, err := time.ParseDuration(f[2])
			if err != nil {
				return nil, fmt.Errorf("%s: %q: expected a package and its time: %w", file, strings.TrimSpace(line), err)
			}
			total += d
		case slices.Contains(f, "ns/op"):
			if cases++; slices.Contains(f, "other-cpu") {
				busy++
			}
		}
	}
	fmt.Fprintf(w, "quick mode: %v of %v; other programs were busy during %d of %d cases\n", total.Round(time.Second), quickTotal, busy, cases)
	if total > quickTotal && 2*busy <= cases {
		problems = append(problems, fmt.Sprintf("quick mode: %v: expected at most %v", total.Round(time.Second), quickTotal))
	}
	return problems, nil
}

// checkCases prints the number of cases in a run to w, and returns the limits that their lengths in the quick mode exceed.
func checkCases(file string, w io.Writer) (problems []string) {
	took := map[string]time.Duration{}
	cases := casesOf(file)
	for c := range cases {
		pkg, _, _ := strings.Cut(c, " ")
		took[layerOf(pkg)] += time.Duration(quickFactor * float64(quickLength))
	}
	for layer := range took {
		if !slices.ContainsFunc(shares, func(s share) bool { return s.layer == layer }) {
			problems = append(problems, fmt.Sprintf("quick mode: the cases of %s have no share of the time: expected one in shares", layer))
		}
	}
	slices.Sort(problems)
	for _, s := range shares {
		if took[s.layer] > s.share {
			problems = append(problems, fmt.Sprintf("quick mode: the cases of %s take %v: expected at most %v", layerName(s.layer), took[s.layer].Round(time.Second), s.share))
		}
	}
	if len(cases) > quickCases {
		problems = append(problems, fmt.Sprintf("quick mode: %d cases: expected at most %d", len(cases), quickCases))
	}
	fmt.Fprintf(w, "quick mode: %d cases of %d\n", len(cases), quickCases)
	return problems
}

// casesOf returns the cases of a run as "package name". The line of one kind of
// operation is of the case whose mix it belongs to.
func casesOf(file string) map[string]bool {
	lines := map[string]bool{}
	for _, row := range results.ReadFiles(file).Rows() {
		lines[row.Package+" "+row.Name] = true
	}
	cases := map[string]bool{}
	for line := range lines {
		if i := strings.LastIndex(line, "/kind="); i < 0 || !lines[line[:i]] {
			cases[line] = true
		}
	}
	return cases
}

func layerName(layer string) string {
	if layer == "" {
		return "the root package"
	}
	return layer
}

// layerOf is the first folder of a package in this module.
func layerOf(pkg string) string {
	layer, _, _ := strings.Cut(strings.TrimPrefix(strings.TrimPrefix(pkg, module), "/"), "/")
	return layer
}
