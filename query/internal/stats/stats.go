package stats

import "sync/atomic"

var (
	// PlanCacheMisses counts the statements that had to be planned.
	PlanCacheMisses atomic.Int64
	// MirrorScans counts the scans of columnar mirrors, and MirrorRows the rows that they have read.
	MirrorScans, MirrorRows atomic.Int64
)
