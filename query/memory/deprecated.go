package memory

import "github.com/phantomdb/phantomdb/query/internal/planner/plan"

// Way is ExecutionMode.
//
// Deprecated: Use ExecutionMode.
type Way = ExecutionMode

// Ways is ExecutionModes.
//
// Deprecated: Use ExecutionModes.
func Ways() []ExecutionMode { return ExecutionModes() }

// Spread is Distributed.
//
// Deprecated: Use Distributed.
func Spread(rows func(plan.Rel) float64) Answer { return Distributed(rows) }

// Tight is LowMemory.
//
// Deprecated: Use LowMemory.
func Tight(bytes int64, rows func(plan.Rel) float64) Answer { return LowMemory(bytes, rows) }

// Joined is DistributedWith.
//
// Deprecated: Use DistributedWith.
func Joined(j plan.JoinOptions, rows func(plan.Rel) float64) Answer { return DistributedWith(j, rows) }

// Mirrored is Columnar.
//
// Deprecated: Use Columnar.
func Mirrored(rows func(plan.Rel) float64, group int) Answer { return Columnar(rows, group) }

// Planned is RandomStatistics.
//
// Deprecated: Use RandomStatistics.
func Planned() Answer { return RandomStatistics() }
