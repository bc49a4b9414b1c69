package gorunner

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
)

// The estimate learns from what the cases took: these say 2 s and take 1 s.
func TestEstimateLearns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var cases []Case
		for i := range 10 {
			cases = append(cases, Case{"p", fmt.Sprintf("BenchmarkA/k=%d", i), "2s"})
		}
		p := &Progress{Progress: &cli.Progress{}}
		p.Begin(cases, 1)
		require.Contains(t, p.line(), "[1/10] 0s, about 27s to go")
		for i := range 5 {
			time.Sleep(time.Second) // the length of a sample
			p.countSample("p", fmt.Sprintf("BenchmarkA/k=%d-2", i))
		}
		require.Equal(t, "[6/10] 5s, about 5s to go  p A/k=5", p.line())
		p.countSample("p", "BenchmarkUnknown-2")
		require.Equal(t, "[7/10] 5s, about 5s to go  p A/k=5", p.line())
		p.countSample("p", "BenchmarkA/k=9-2")
		require.Contains(t, p.line(), "[8/10] 5s, about 0s to go")
	})
}

// The lines of a mix's kinds are of the sample that is counted already; a case
// with such a name of its own is one.
func TestKindsAreNoSamples(t *testing.T) {
	p := &Progress{Progress: &cli.Progress{}}
	p.Begin([]Case{{"p", "BenchmarkMix/clients=2", "2s"}, {"p", "BenchmarkOne/kind=get", "2s"}}, 2)
	for range 2 {
		for _, name := range []string{"BenchmarkMix/clients=2", "BenchmarkMix/clients=2/kind=get", "BenchmarkMix/clients=2/kind=put-8x-2"} {
			p.countSample("p", name)
		}
	}
	for range 2 {
		p.countSample("p", "BenchmarkOne/kind=get-2")
	}
	rows, all := p.Counts()
	require.Equal(t, []int{4, 4}, []int{rows, all})
	p.countSample("p", "BenchmarkUnknown/kind=get")
	p.countSample("q", "BenchmarkMix/clients=2/kind=get")
	rows, _ = p.Counts()
	require.Equal(t, 6, rows, "of no case that is known")
}
