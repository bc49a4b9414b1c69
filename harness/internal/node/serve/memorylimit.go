package serve

import (
	"context"
	"math"
	"runtime/debug"
	"slices"
)

// Resident memory is to stay within one and a half times --memory. Go's collector would let the heap grow to twice what is
// live, so serve gives it a limit: that bound, less what the Go runtime does not see.
const (
	// programBytes is for the mapped program and the C stacks of its threads.
	programBytes = 64 << 20
	// slackDivisor leaves a part of --memory to the C allocator's free lists, to the parser, and to the heap's overshoot of a
	// limit that is soft.
	slackDivisor = 4
	// cacheDivisor is the part of --memory for the row cache, and also that for Pebble's block cache and memtables. The former
	// is outside of the Go heap, and with cgo the latter are too.
	cacheDivisor = 8
)

// goMemoryLimit returns the limit of the Go runtime for a node with that much memory.
func goMemoryLimit(memoryBytes int64, cgo bool) int64 {
	limit := memoryBytes + min(memoryBytes/2, math.MaxInt64-memoryBytes) - memoryBytes/slackDivisor - memoryBytes/cacheDivisor - programBytes
	if cgo {
		limit -= memoryBytes / cacheDivisor
	}
	return limit
}

// ownsProcess is the context key of WithOwnProcess.
type ownsProcess struct{}

// WithOwnProcess returns a context in which a node has the process to itself, and may configure the Go runtime.
func WithOwnProcess(ctx context.Context) context.Context {
	return context.WithValue(ctx, ownsProcess{}, true)
}

// limitProcessMemory configures the C allocator, and Go's collector unless GOGC and GOMEMLIMIT do.
func limitProcessMemory(ctx context.Context, memoryBytes int64, getenv func(string) string) {
	if ctx.Value(ownsProcess{}) == nil {
		return
	}
	go trimMalloc(ctx, memoryBytes+memoryBytes/slackDivisor)
	if getenv("GOGC") == "" {
		paceCollector(ctx, garbageBytes(memoryBytes))
	}
	if tuneMalloc(); getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(goMemoryLimit(memoryBytes, !builtWith("CGO_ENABLED", "0")))
	}
}

// builtWith reports whether the program was built with a setting.
func builtWith(key, value string) bool {
	info, ok := debug.ReadBuildInfo()
	return ok && slices.Contains(info.Settings, debug.BuildSetting{Key: key, Value: value})
}
