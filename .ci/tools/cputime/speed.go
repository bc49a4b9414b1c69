//go:build unix

package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"runtime"
	"runtime/debug"
	"strings"
	"syscall"
	"time"
)

const (
	// nominalSeconds is the CPU time of the fixed work on a 2.0 GHz Xeon in its fastest hours, while the other core is busy.
	nominalSeconds = 0.1
	// sampleInterval keeps the samples below 2 % of two cores.
	sampleInterval = 5 * time.Second
	// margin is how many seconds before and after a step still count for it, so that a short step has several samples.
	margin = 20
)

// A timing is a sample of the fixed work.
type timing struct {
	at      float64 // Unix time
	seconds float64 // of CPU time
}

// sample prints a timing in each interval.
func sample(w io.Writer) error {
	runtime.GOMAXPROCS(1)   // idle processors would add their collector's work
	debug.SetGCPercent(100) // whatever GOGC is
	source := fixedSource()
	for ; ; time.Sleep(sampleInterval) {
		before := cpuTime()
		if err := typeCheck(source); err != nil {
			return err
		}
		if _, err := fmt.Fprintf(w, "%d %.4f\n", time.Now().Unix(), (cpuTime() - before).Seconds()); err != nil {
			return err
		}
	}
}

// fixedSource returns the input of the fixed work. Checking its types allocates and follows pointers, as compilers and most tests do.
func fixedSource() string {
	var source strings.Builder
	source.WriteString("package fixed\n")
	for i := range 1500 {
		fmt.Fprintf(&source, `type T%[1]d struct{ name string; next map[string]*T%[1]d }
			func (t *T%[1]d) count(names []string) (n int) {
				for i, name := range names {
					if next := t.next[name]; next != nil && next.name != name { n += next.count(names[i+1:]) + %[1]d }
				}
				return n
			}
			`, i)
	}
	return source.String()
}

func typeCheck(source string) error {
	set := token.NewFileSet()
	file, err := parser.ParseFile(set, "", source, parser.SkipObjectResolution)
	if err != nil {
		return err
	}
	_, err = new(types.Config).Check("fixed", set, []*ast.File{file}, &types.Info{Types: map[ast.Expr]types.TypeAndValue{}})
	return err
}

func cpuTime() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // it fails only for wrong arguments
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// slowdown returns the mean time of the fixed work between two Unix times, relative to its nominal time. It is 1 without a sample.
func slowdown(samples []timing, from, to float64) float64 {
	var sum, count float64
	for _, s := range samples {
		if from-margin <= s.at && s.at <= to+margin {
			sum += s.seconds
			count++
		}
	}
	if count == 0 {
		return 1
	}
	return sum / count / nominalSeconds
}
