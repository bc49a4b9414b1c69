package budget_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/phantomdb/phantomdb/harness/budget"
)

// A directory finds names by a linear search, and counts its comparisons.
type directory struct {
	names       []string
	comparisons int64
	found       string
}

func newDirectory(size int) *directory {
	d := new(directory)
	for i := range size {
		d.names = append(d.names, fmt.Sprintf("name%04d", size-i))
	}
	return d
}

func (d *directory) find(name string) {
	for _, n := range d.names {
		if d.comparisons++; n == name {
			d.found = strings.Clone(n)
			return
		}
	}
}

func measureFind(size int) budget.Counts {
	d := newDirectory(size)
	return budget.Measure(budget.Operation{
		Run:      func() { d.find("name0001") },
		Counters: map[string]func() int64{"comparisons": func() int64 { return d.comparisons }},
	})
}

func ExampleMeasure() {
	counts := measureFind(100)
	fmt.Println(counts[budget.Allocs], "allocation,", counts["comparisons"], "comparisons")
	// Output: 1 allocation, 100 comparisons
}

// This test fails, because the comparisons grow with the directory.
func ExampleFile_CheckSizes() {
	_ = func(t *testing.T) { // func TestBudgets
		file := budget.Open(t, "testdata/budgets.txt")
		file.CheckSizes(t, "find", measureFind(100), measureFind(1000))
	}
}
