package loadsplit

import (
	"math/rand/v2"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
)

func collect(t *testing.T, s *Sampler) []Transaction {
	sample := s.Collect(MaxSampleBytes)
	require.LessOrEqual(t, len(sample.Records), MaxSampleBytes)
	list, err := sample.Transactions()
	require.NoError(t, err)
	return list
}

func TestSamplerIsOffUntilCollected(t *testing.T) {
	var s Sampler
	require.Nil(t, s.Begin())
	require.Empty(t, collect(t, &s))
	f := s.Begin()
	f.Write("ab")
	f.Read("aa", "b")
	f.Finish()
	list := collect(t, &s)
	require.Len(t, list, 1)
	require.Equal(t, []Access{{Start: "aa", End: "b"}, {Start: "ab", Write: true}}, list[0].Accesses)
	require.Equal(t, []float64{1, 1}, []float64{list[0].Weight, list[0].AccessWeight})
}

// The weights add up to the true counts, also for a client that alternates between two kinds of transaction, and for
// transactions with more keys than are kept.
func TestSampleIsUnbiased(t *testing.T) {
	const windows, count = 20, 20_000
	var s Sampler
	collect(t, &s)
	reads := map[string]float64{}
	for range windows {
		for i := range count {
			if f := s.Begin(); f != nil {
				for range 1 + i%2*99 {
					f.Read([]string{"short", "long"}[i%2], "")
				}
				f.Finish()
			}
		}
		for _, tx := range collect(t, &s) {
			reads[tx.Accesses[0].Start] += tx.AccessWeight * float64(len(tx.Accesses))
		}
	}
	require.InEpsilon(t, windows*count/2, reads["short"], 0.1)
	require.InEpsilon(t, windows*count/2*100, reads["long"], 0.1)
}

// A sample stays within its size under concurrent transactions, and grows again when the load falls.
func TestSampleFollowsTheRate(t *testing.T) {
	var s Sampler
	sampled := func(count int) int {
		var clients sync.WaitGroup
		for range 4 {
			clients.Go(func() {
				for range count / 4 {
					if f := s.Begin(); f != nil {
						f.Write("a key of a row in a table")
						f.Finish()
					}
				}
			})
		}
		clients.Wait()
		return len(collect(t, &s))
	}
	sampled(0)
	require.Greater(t, sampled(400_000), 300)
	sampled(4000)
	require.Greater(t, sampled(4000), 100)
}

func TestSamplingAllocatesNothing(t *testing.T) {
	var s Sampler
	s.Collect(MaxSampleBytes)
	require.Zero(t, testing.AllocsPerRun(10_000, func() {
		if f := s.Begin(); f != nil {
			f.Read("key", "")
			f.Finish()
		}
	}))
}

func TestMalformedSampleIsAnError(t *testing.T) {
	var s Sampler
	s.Collect(MaxSampleBytes)
	f := s.Begin()
	f.Read("key", "kez")
	f.Finish()
	good, r := s.Collect(MaxSampleBytes), rand.New(rand.NewPCG(harness.Seed(), 0))
	for n := 1; n < len(good.Records); n++ {
		_, err := (&Sample{Records: good.Records[:n]}).Transactions()
		require.Error(t, err)
	}
	for range 1000 {
		good.Records[recordHeaderBytes+r.IntN(len(good.Records)-recordHeaderBytes)] = byte(r.IntN(256))
		require.NotPanics(t, func() { _, _ = good.Transactions() })
	}
}

// BenchmarkSample asks what sampling costs a transaction of one row, at 100,000 transactions per window.
//
//	PHANTOM_MATRIX=full go test -run='^$' -bench=Sample ./cluster/internal/loadsplit
func BenchmarkSample(b *testing.B) {
	if !harness.Full() { // the quick mode has no room for another case
		b.SkipNow()
	}
	var s Sampler
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		if i%100_000 == 0 {
			s.Collect(MaxSampleBytes)
		}
		if f := s.Begin(); f != nil {
			f.Read("a key of a row in a table", "")
			f.Finish()
		}
	}
}

// The statements of forwarded transactions run at the leader, and so spread with its keys. Those of other transactions stay with their clients.
func TestSplitRelievesTheNodeThatRunsForwardedWork(t *testing.T) {
	reliefOfSplit := func(movable bool) float64 {
		var s Sampler
		s.Collect(MaxSampleBytes)
		for i := range 90 {
			f := s.Begin()
			if movable {
				f.MarkMovable()
			}
			for range 10 {
				f.Read(row("t", i), "")
			}
			f.Write(row("t", i))
			f.Finish()
		}
		sample := s.Collect(MaxSampleBytes)
		transactions, err := sample.Transactions()
		require.NoError(t, err)
		w := window{{Capacity: 1, Transactions: transactions}, {Capacity: 1}, {Capacity: 1}}
		return relief([]window{w}, []string{""}, []string{"", row("t", 30), row("t", 60)})
	}
	require.Greater(t, reliefOfSplit(true), 0.4)
	require.Less(t, reliefOfSplit(false), minRelief)
}
