package stats

import "sync/atomic"

var (
	// PlanCacheMisses counts the statements that had to be planned.
	PlanCacheMisses atomic.Int64
	// MirrorScans counts the scans of columnar mirrors.
	MirrorScans atomic.Int64
	// MirrorRows counts the rows that these scans have read.
	MirrorRows atomic.Int64
)
