package serverusage

import (
	"context"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/pprof/profile"
	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/artifact"
)

// growthAfter returns the report on a server after an hour. read returns its size after some seconds.
func growthAfter(t *testing.T, read func(seconds float64) map[string]float64) (out string) {
	return growthWithProfiles(t, read, nil)
}

func growthWithProfiles(t *testing.T, read func(seconds float64) map[string]float64, profiles func(seconds float64, name string) *profile.Profile) (out string) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		var g Growth
		begin := time.Now()
		s := g.addServer("db1", func(context.Context) map[string]float64 { return read(time.Since(begin).Seconds()) })
		if profiles != nil {
			s.profile = func(_ context.Context, name string) (*profile.Profile, error) {
				return profiles(time.Since(begin).Seconds(), name), nil
			}
		}
		g.SampleUntilDone(ctx, time.Hour)
		r := g.Reports(false)[0]
		out = "\n" + r.Server + ": " + r.Summary + "\n"
		for _, f := range r.Findings {
			out += f.Reason + ": " + f.Text + "\n"
		}
		require.Empty(t, g.Reports(true)[0].Findings, "queues grow under overload")
	})
	return out
}

// A leak is named, and a growing database has a day on which its disk is full.
func TestGrowth(t *testing.T) {
	out := growthAfter(t, func(at float64) map[string]float64 {
		return map[string]float64{memoryColumn: 1e9, goroutinesColumn: 50 + at/20, dataColumn: 1e9 + 1e5*at, freeColumn: 8.64e10 + 3.6e8 - 1e5*at}
	})
	require.Contains(t, out, "db1: 1 GB of memory, 230 goroutines, 1.36 GB of data at the end; with this load the data grows by 8.64 GB per day")
	require.Contains(t, out, "and the disk is full in 10 days (10 to 10)")
	require.Contains(t, out, "leak: goroutines changes by 180 per hour")
	require.NotContains(t, out, "rss")

	out = growthAfter(t, func(at float64) map[string]float64 { // with a wave of load
		return map[string]float64{dataColumn: 1e9 + 1e5*(at-600*math.Sin(2*math.Pi*at/3600)/2)}
	})
	require.Contains(t, out, "data grows by 8.64 GB per day (6.")

	out = growthAfter(t, func(at float64) map[string]float64 {
		if at > 1000 && at < 1100 { // it restarts
			return nil
		}
		return map[string]float64{dataColumn: 1e9}
	})
	require.Equal(t, "\ndb1: 1 GB of data at the end; the data shows no significant growth\n", out)
	require.Equal(t, "\ndb1: did not report its size\n", growthAfter(t, func(float64) map[string]float64 { return nil }))
}

// Memory outside the Go heap that grows by less than the data is no leak.
func TestFillingCachesAreNoLeak(t *testing.T) {
	for _, x := range []struct {
		data, heapGrowth float64
		want             string
	}{{126e6, 0, "caches: rss"}, {20e6, 0, "leak: rss"}, {126e6, 3e4, "leak: rss"}} {
		require.Contains(t, growthAfter(t, func(at float64) map[string]float64 {
			return map[string]float64{memoryColumn: 1e8 + 3e4*at, heapColumn: 5e7 + x.heapGrowth*at, dataColumn: x.data}
		}), x.want)
	}
}

// A node with little data and work fills its heap with garbage until the first collection.
func TestFirstGarbageIsNoLeak(t *testing.T) {
	for bytesPerSecond, fits := range map[float64]bool{1.6e6: true, 5e6: false} {
		uptime := &artifact.Series{Columns: []artifact.Column{{Name: memoryColumn}, {Name: dataColumn}}}
		for at := range 45 {
			uptime.Ends = append(uptime.Ends, float64(at))
			uptime.Columns[0].Values = append(uptime.Columns[0].Values, 8e7+bytesPerSecond*float64(at))
			uptime.Columns[1].Values = append(uptime.Columns[1].Values, 4e6)
		}
		require.Equal(t, fits, fitsIntoCaches(uptime), bytesPerSecond)
	}
}

// heapOf has two functions of a node, with the bytes that each holds.
func heapOf(kept, cached float64) *profile.Profile {
	p := &profile.Profile{SampleType: []*profile.ValueType{{Type: "inuse_space", Unit: "bytes"}}, PeriodType: &profile.ValueType{Type: "space", Unit: "bytes"}, Period: 512 << 10}
	for i, held := range []float64{kept, cached} {
		f := &profile.Function{ID: uint64(i + 1), Name: module + []string{"/txn.(*table).keep", "/query.(*cache).add"}[i]}
		l := &profile.Location{ID: uint64(i + 1), Line: []profile.Line{{Function: f}}}
		p.Function, p.Location = append(p.Function, f), append(p.Location, l)
		p.Sample = append(p.Sample, &profile.Sample{Location: []*profile.Location{l}, Value: []int64{int64(held)}})
	}
	return p
}

// A restart in the middle of a run hides no leak, and the functions whose memory has grown are named.
func TestLeakIsFoundDespiteRestart(t *testing.T) {
	const restart = 1000
	uptime := func(at float64) float64 {
		if at >= restart {
			return at - restart
		}
		return at
	}
	out := growthWithProfiles(t, func(at float64) map[string]float64 {
		return map[string]float64{goroutinesColumn: 50, heapColumn: 5e7 + 1e5*uptime(at), allocatedValue: 1e6 * (1 + uptime(at))}
	}, func(at float64, name string) *profile.Profile {
		if name != "heap" {
			return &profile.Profile{}
		}
		return heapOf(1e5*uptime(at), 5e7)
	})
	require.Contains(t, out, "leak: heap-live changes by 360000000 B per hour")
	require.Regexp(t, `mostly in txn\.\(\*table\)\.keep \(\+1[56][0-9] MB\)\n`, out)
	require.NotContains(t, out, "cache")
}
