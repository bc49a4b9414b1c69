package budget

import (
	"runtime"
	"runtime/debug"
	"testing"

	"github.com/stretchr/testify/require"
)

var sink []byte

func allocate(n int) {
	for range n {
		sink = make([]byte, 64)
	}
}

func TestMeasureSeesOneAllocation(t *testing.T) {
	for _, n := range []int{0, 1, 1000, 1001} {
		require.Equal(t, Counts{Allocs: int64(n), Bytes: int64(64 * n)}, Measure(Operation{Run: func() { allocate(n) }}))
	}
}

func TestMeasureCountsOtherGoroutines(t *testing.T) {
	work, done := make(chan int), make(chan bool)
	defer close(work)
	go func() {
		for n := range work {
			allocate(n)
			done <- true
		}
	}()
	require.EqualValues(t, 3, Measure(Operation{Run: func() { work <- 3; <-done }})[Allocs])
}

func TestMeasureCountsOnlyRun(t *testing.T) {
	var calls int64
	other := func() { calls += 10; allocate(5) }
	got := Measure(Operation{
		Before: other, After: other, Runs: 3,
		Run:      func() { calls++; allocate(2) },
		Counters: map[string]func() int64{"calls": func() int64 { allocate(1); return calls }},
	})
	require.Equal(t, Counts{Allocs: 2, Bytes: 128, "calls": 1}, got)
	require.EqualValues(t, (warmUpRuns+3)*21, calls)
}

func TestMeasureOmitsNoise(t *testing.T) {
	allocations := []int{0, 50, 9, 3, 8, 4, 4, 9, 5, 7} // the first run is cheaper than all others
	writes := []int64{0, 50, 5, 4, 5, 9, 9, 9, 9, 9}    // one run has merged two writes
	run, total := 0, int64(0)
	got := Measure(Operation{
		Runs: 8, Counters: map[string]func() int64{"writes": func() int64 { return total }},
		Run: func() {
			allocate(allocations[run])
			total += writes[run]
			run++
		},
	})
	require.Equal(t, Counts{Allocs: 3, Bytes: 192, "writes": 5}, got)
}

func TestMeasurePausesCollectorAndRestoresIt(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(3))
	defer debug.SetGCPercent(debug.SetGCPercent(70))
	Measure(Operation{Run: func() {
		require.Equal(t, 1, runtime.GOMAXPROCS(0))
		require.Equal(t, -1, debug.SetGCPercent(-1))
	}})
	require.Equal(t, 3, runtime.GOMAXPROCS(0))
	require.Equal(t, 70, debug.SetGCPercent(70))
}

func TestMeasureRefusesInvalidOperations(t *testing.T) {
	run, counter := func() {}, func() int64 { return 0 }
	for want, op := range map[string]Operation{
		"budget: Operation.Run is nil":                                                {},
		"budget: Operation.Runs is -1, expected 0 or more":                            {Run: run, Runs: -1},
		"budget: Operation.Counters has allocs or bytes, which Measure counts itself": {Run: run, Counters: map[string]func() int64{Bytes: counter}},
	} {
		require.PanicsWithError(t, want, func() { Measure(op) })
	}
}

func TestDescribeBuild(t *testing.T) {
	settings := func(pairs ...string) (list []debug.BuildSetting) {
		for i := 0; i < len(pairs); i += 2 {
			list = append(list, debug.BuildSetting{Key: pairs[i], Value: pairs[i+1]})
		}
		return list
	}
	require.Equal(t, "go1.26 linux/amd64 cgo",
		describeBuild("go1.26.3", "linux/amd64", settings("-trimpath", "true", "CGO_ENABLED", "1", "CGO_CFLAGS", "-Og"), false))
	require.Equal(t, "go1.27 darwin/arm64 -gcflags=-N -l -race -cover",
		describeBuild("go1.27rc1 X:foo", "darwin/arm64", settings("-gcflags", "-N -l", "-race", "true", "CGO_ENABLED", "0"), true))
	require.Equal(t, "go1.26 linux/amd64", describeBuild("go1.26.1", "linux/amd64", settings("-tags", "pebblegozstd", "-gcflags", "all=-dwarf=false"), false))
	require.Equal(t, "go1.26 linux/amd64 -tags=pebblegozstd,x", describeBuild("go1.26.1", "linux/amd64", settings("-tags", "pebblegozstd,x"), false))
	require.Regexp(t, `^\S+ `+runtime.GOOS+"/"+runtime.GOARCH, currentBuild())
}
